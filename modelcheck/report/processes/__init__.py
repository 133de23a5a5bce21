"""Infer the actors and messages of a trace, for sequence diagrams.

Specs model messages in many ways: links, sets that are consumed or only grow, and counted fields.
Inference gives each of them a diagram without annotations.  `attribution.py` compares consecutive
states, and follows each element from the step that adds it to the step that takes it.  It gives
each step to the node whose address or state is involved.  For a compiled spec, `read_sets.py` also
records what each step tests, selects or counts.  Conventional names, such as `dst` and `drop`, are
evidence too.

Where the evidence is unclear, there is no arrow, and the step has no lane.  A lane can change as a
trace grows.

Rejected: `sends` and `receives` annotations are exact, but a forgotten one silently drops an arrow.
Looking only at removed elements draws nothing for Paxos or Bracha's broadcast, and draws a
discarded message as delivered.
"""
