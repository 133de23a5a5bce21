"""Export a single trace as ITF, Mermaid or DOT.

These are for other tools; the text of a trace in a report comes from `report/traces/`.

A result without a trace produces a placeholder that says why.

After a complete check, `dot` has the state graph instead, if that has at most 2,000 nodes. With
several specs, there is one trace for each: a line in ITF, a graph in DOT, and a diagram in a
Markdown file in Mermaid.

In Mermaid, an arrow is drawn at the receiving step, and labelled with the sending step. The cycle
of a lasso is a `loop` in Mermaid, and a back edge in DOT.
"""
