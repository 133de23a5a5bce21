---- MODULE TLC ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Naturals
LOCAL INSTANCE Sequences

Permutations(S) == {f \in [S -> S] : {f[x] : x \in S} = S}
SortSeq(s, before(_, _)) ==
  LET insert(sorted, new) ==
        Append(SelectSeq(sorted, LAMBDA x : ~before(new, x)), new)
          \o SelectSeq(sorted, LAMBDA x : before(new, x))
  IN Fold(insert, <<>>, s)
====
