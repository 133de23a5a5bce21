"""One run in a form that other programs read or draw.

    Outcome -- chosen --> Chosen -- itf, mermaid, dot --> the text of a file

What has no run has a file as well: it says why.
"""
