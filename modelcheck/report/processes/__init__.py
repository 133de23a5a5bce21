"""Infer the actors and messages of a trace, for sequence diagrams.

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
"""
