"""The untrusted searches of `mc prove --find`: they propose lemmas, and decide no verdict.

A mistake here can cost time or a proof, but cannot make a false claim hold.  `commands/prove/` adds
the proposed lemmas to the spec and proves them like any claim, and `prove/verdicts.py` replays
every counterexample.  `--recheck` does not import this package.

    clause_search/      the general search: clauses that separate samples from counterexamples
    lists/              templates for prefixes, positions and sums of lengths
    ic3/                IC3, for one size, for liveness, and as the last resort for every size
    spacer/             Horn clauses, for counter systems and symbolic constants

    all_sizes_search    the order of the searches for sorts of every size
    lemma_trials        Houdini on a set of candidates, for every size
    state_sampling      the random walks of `lists/` and `ic3/`
    search_errors       turns a crash of a search into a note
    failed_inference    a counterexample to induction for the report, if all searches fail

The same `--seed` gives the same lemmas, unless a limit on time ends a search.  Only the lemmas that
the proof needs are printed.  A user's lemma that is refuted is still reported, and an unproved one
that no claim needs is named in a note.

`docs/reference/proofs.md` lists what no search finds.  Keep that list current.
"""
