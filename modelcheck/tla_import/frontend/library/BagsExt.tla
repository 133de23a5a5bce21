---- MODULE BagsExt ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Naturals
LOCAL INSTANCE Bags

BagAdd(bag, x) == bag (+) SetToBag({x})
BagRemove(bag, x) == bag (-) SetToBag({x})
BagRemoveAll(bag, x) == [other \in DOMAIN bag \ {x} |-> bag[other]]
SumBag(bag) == Fold(LAMBDA total, x : total + x * bag[x], 0, Listed(DOMAIN bag))
ProductBag(bag) == Fold(LAMBDA total, x : total * x ^ bag[x], 1, Listed(DOMAIN bag))
====
