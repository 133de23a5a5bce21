---- MODULE Relation ----
LOCAL INSTANCE Primitives

IsReflexive(R, S) == \A a \in S : R[a, a]
IsIrreflexive(R, S) == ~\E a \in S : R[a, a]
IsSymmetric(R, S) == \A a, b \in S : R[a, b] => R[b, a]
IsAsymmetric(R, S) == ~\E a, b \in S : R[a, b] /\ R[b, a]
IsAntiSymmetric(R, S) == ~\E a, b \in S : a # b /\ R[a, b] /\ R[b, a]
IsTransitive(R, S) == ~\E a, b, c \in S : R[a, b] /\ R[b, c] /\ ~R[a, c]
\* Warshall's algorithm.
TransitiveClosure(R, S) ==
  Fold(LAMBDA C, via : [a, b \in S |-> C[a, b] \/ (C[a, via] /\ C[via, b])],
       [a, b \in S |-> R[a, b]], InAnyOrder(S))
ReflexiveTransitiveClosure(R, S) == TransitiveClosure([a, b \in S |-> a = b \/ R[a, b]], S)
IsConnected(R, S) == LET C == ReflexiveTransitiveClosure(R, S) IN \A a, b \in S : C[a, b]
====
