"""The report as one self-contained HTML page.

`spec_view` converts an `Outcome` to the frozen, HTML-free data of `view_model`. `render` fills the
templates, escaping all text, and inlines `page.css` and `page.js`. The page is readable without the
script, which only selects a step and shows its state.
"""
