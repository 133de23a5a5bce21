"""Proofs of temporal claims for sorts of every size.  Start with `rule`.

rule             trusted: the queries from which a temporal claim follows
conditions       trusted: what the claim demands of states and steps
enabledness      trusted: when a fair action can change the state
loop_iterations  trusted: the iterations after which a `while` goes on
measures         trusted: the well-founded orders of which a ranking consists
field_measures   trusted: the measures of each type of field
ranking_search   untrusted: finds a ranking
diagnosis        untrusted: the words and examples for the report
"""
