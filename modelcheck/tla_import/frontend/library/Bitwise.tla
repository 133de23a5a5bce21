---- MODULE Bitwise ----
LOCAL INSTANCE Naturals

\* Outside these ranges, TLC's results come from Java's 32-bit integers.
shiftR(n, places) == CASE n >= 0 /\ places \in 0..31 -> n \div 2 ^ places
Not(n) == CASE n >= 0 -> 2 ^ (CHOOSE width \in 0..31 : n < 2 ^ width) - 1 - n
====
