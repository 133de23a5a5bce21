---- MODULE TLC ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Naturals
LOCAL INSTANCE Sequences

Permutations(S) == {f \in [S -> S] : {f[x] : x \in S} = S}
\* Insertion sort from the right, as in TLC: that decides the result unless the order is total.
SortSeq(s, before(_, _)) ==
  LET insert(sorted, new) ==
        LET n == Len(sorted)
            passed == CHOOSE k \in 0..n : k = n \/ ~before(new, sorted[n - k])
        IN Append(SubSeq(sorted, 1, n - passed), new) \o SubSeq(sorted, n - passed + 1, n)
  IN Fold(insert, <<>>, s)
====
