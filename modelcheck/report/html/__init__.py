"""The report as one self-contained HTML page.

`spec_view` converts an `Outcome` to the frozen, HTML-free data of `view_model`. `render` fills the
templates, escaping all text, and inlines the style and the scripts. The page is readable without
them: they only select a step and show its state. `trace.html` and `trace.js` draw any trace.

The page shows a counterexample for each violated claim or, if there are none, a witness for each
cover. `run.html#WithoutTieBreak.total_order/8` links to a claim at a step.
"""
