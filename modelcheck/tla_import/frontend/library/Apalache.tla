---- MODULE Apalache ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Naturals
LOCAL INSTANCE Sequences

a := b == a = b
ApaFoldSet(op(_, _), base, S) == Fold(op, base, Listed(S))
ApaFoldSeqLeft(op(_, _), base, s) == Fold(op, base, s)
MkSeq(n, item(_)) == Fold(LAMBDA s, i : Append(s, item(i)), <<>>, Listed(1..n))
SetAsFun(pairs) == [key \in {p[1] : p \in pairs} |-> (CHOOSE p \in pairs : p[1] = key)[2]]
Skolem(x) == x
Expand(x) == x
ConstCardinality(x) == x
====
