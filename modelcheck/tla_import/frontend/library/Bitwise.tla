---- MODULE Bitwise ----
LOCAL INSTANCE Naturals

shiftR(n, places) == n \div 2 ^ places
====
