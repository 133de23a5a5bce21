---- MODULE Bags ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Naturals
LOCAL INSTANCE TLC

EmptyBag == [x \in {} |-> 0]
IsABag(bag) == \A x \in DOMAIN bag : bag[x] > 0
BagToSet(bag) == DOMAIN bag
SetToBag(S) == [x \in S |-> 1]
BagIn(x, bag) == x \in DOMAIN bag
CopiesIn(x, bag) == IF x \in DOMAIN bag THEN bag[x] ELSE 0
a (+) b == [x \in DOMAIN a \cup DOMAIN b |-> CopiesIn(x, a) + CopiesIn(x, b)]
a (-) b == [x \in {y \in DOMAIN a : a[y] > CopiesIn(y, b)} |-> a[x] - CopiesIn(x, b)]
a \sqsubseteq b == \A x \in DOMAIN a : a[x] <= CopiesIn(x, b)
BagUnion(bags) == Fold(LAMBDA all, bag : all (+) bag, EmptyBag, Listed(bags))
BagCardinality(bag) == Fold(LAMBDA total, x : total + bag[x], 0, Listed(DOMAIN bag))
BagOfAll(F(_), bag) == Fold(LAMBDA all, x : all (+) (F(x) :> bag[x]), EmptyBag, Listed(DOMAIN bag))
SubBag(bag) ==
  Fold(LAMBDA bags, x : bags \cup {(x :> n) @@ b : b \in bags, n \in 1..bag[x]},
       {EmptyBag}, Listed(DOMAIN bag))
====
