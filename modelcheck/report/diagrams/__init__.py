"""Infer the actors and messages of a trace, for sequence diagrams.

Specs model messages in many ways: links, sets that are consumed or only grow, and counted fields.
Inference gives each of them a diagram without annotations.  `attribution.py` compares consecutive
states, and follows each element from the step that adds it to the step that takes it.  It gives
each step to the node whose address or state is involved.  For a compiled spec, `read_sets.py` also
records what each step tests, selects or counts.  Conventional names, such as `dst` and `drop`, are
evidence too.

All of it is inferred from one trace, and none of it affects a verdict. The node of a step is:

- the one that `by=` declares, or the instance of the `@process` that it resumes;
- if it takes a message with a field such as `dst`, `to` or `receiver`, that recipient;
- if it takes another message, the node whose entry it changes, or to which the inbox or link leads;
- otherwise its first parameter of a sort, its thread, the node whose entry it changes, or the `src`
  of what it sends.

A *thread* is an integer, a string or an enum member with a lane of its own. A parameter is one if:

- `by=` names it;
- it is the first, and it or its enum has a conventional name, such as `t`, `pid`, `who` or
  `worker`;
- it is the first of several actions and indexes a field, unless it is named like data, such as
  `key`, `value`, `item` or `slot`.

Parameters with different names, such as `reader` and `writer`, have separate lanes unless they
index the same field.

Where the evidence is unclear, there is no arrow, and the step has no lane.  A lane can change as a
trace grows.

Rejected: `sends` and `receives` annotations are exact, but a forgotten one silently drops an arrow.
Looking only at removed elements draws nothing for Paxos or Bracha's broadcast, and draws a
discarded message as delivered.
"""
