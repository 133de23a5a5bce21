---- MODULE SequencesExt ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Integers
LOCAL INSTANCE Folds
LOCAL INSTANCE Functions
LOCAL INSTANCE Sequences
LOCAL INSTANCE FiniteSets
LOCAL INSTANCE FiniteSetsExt
LOCAL INSTANCE TLC

ToSet(s) == {s[i] : i \in DOMAIN s}
SetToSortSeq(S, before(_, _)) ==
  LET s == SortSeq(InAnyOrder(S), before)
      isTotal == \A j \in 1..Len(s) : \A i \in 1..j - 1 : before(s[i], s[j]) /\ ~before(s[j], s[i])
  IN IF isTotal THEN s ELSE SortSeq(Listed(S), before)
SetToSeqs(S) == Fold(LAMBDA all, step : UNION {{Append(s, x) : x \in S \ ToSet(s)} : s \in all},
                     {<<>>}, Listed(1..Cardinality(S)))
SetToAllKPermutations(S) == UNION {SetToSeqs(part) : part \in SUBSET S}
TupleOf(S, n) == [1..n -> S]
SeqOf(S, n) == UNION {[1..size -> S] : size \in 0..n}
BoundedSeq(S, n) == SeqOf(S, n)
Contains(s, x) == \E i \in DOMAIN s : s[i] = x
Cons(x, s) == <<x>> \o s
Snoc(x, s) == Append(s, x)
Front(s) == SubSeq(s, 1, Len(s) - 1)
Last(s) == s[Len(s)]
Reverse(s) == Fold(LAMBDA result, x : <<x>> \o result, <<>>, s)
Remove(s, x) == SelectSeq(s, LAMBDA other : other # x)
ReplaceAll(s, old, new) ==
  Fold(LAMBDA result, x : Append(result, IF x = old THEN new ELSE x), <<>>, s)
InsertAt(s, i, x) == Append(SubSeq(s, 1, i - 1), x) \o SubSeq(s, i, Len(s))
ReplaceAt(s, i, x) == [s EXCEPT ![i] = x]
RemoveAt(s, i) == SubSeq(s, 1, i - 1) \o SubSeq(s, i + 1, Len(s))
SelectInSeq(s, test(_)) ==
  LET found == {i \in 1..Len(s) : test(s[i])} IN IF found = {} THEN 0 ELSE Min(found)
SelectLastInSeq(s, test(_)) == Max({0} \cup {i \in 1..Len(s) : test(s[i])})
RemoveFirstMatch(s, test(_)) == LET i == SelectInSeq(s, test) IN IF i = 0 THEN s ELSE RemoveAt(s, i)
RemoveFirst(s, x) == RemoveFirstMatch(s, LAMBDA other : other = x)
IsPrefix(s, t) == Len(s) <= Len(t) /\ s = SubSeq(t, 1, Len(s))
IsStrictPrefix(s, t) == Len(s) < Len(t) /\ IsPrefix(s, t)
IsSuffix(s, t) == Len(s) <= Len(t) /\ s = SubSeq(t, Len(t) - Len(s) + 1, Len(t))
IsStrictSuffix(s, t) == Len(s) < Len(t) /\ IsSuffix(s, t)
Prefixes(s) == {SubSeq(s, 1, n) : n \in 0..Len(s)}
Suffixes(s) == {SubSeq(s, n + 1, Len(s)) : n \in 0..Len(s)}
SubSeqs(s) == UNION {Prefixes(t) : t \in Suffixes(s)}
CommonPrefixes(S) == {p \in UNION {Prefixes(s) : s \in S} : \A s \in S : IsPrefix(p, s)}
LongestCommonPrefix(S) ==
  LET common == CommonPrefixes(S) IN CHOOSE p \in common : \A q \in common : Len(q) <= Len(p)
SeqMod(a, b) == ((a - 1) % b) + 1
FoldSeq(op(_, _), base, s) == Fold(LAMBDA result, x : op(x, result), base, s)
FoldRight(op(_, _), s, base) == Fold(LAMBDA result, x : op(x, result), base, Reverse(s))
FoldLeftDomain(op(_, _), base, s) == Fold(op, base, Listed(DOMAIN s))
FoldRightDomain(op(_, _), s, base) == FoldRight(op, Listed(DOMAIN s), base)
FlattenSeq(parts) == Fold(LAMBDA result, part : result \o part, <<>>, parts)
Zip(s, t) == [i \in 1..Min({Len(s), Len(t)}) |-> <<s[i], t[i]>>]
====
