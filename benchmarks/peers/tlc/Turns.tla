-------------------------------- MODULE Turns -------------------------------
(* A starvation-free lock.  It is free if `holder` is 0. *)
EXTENDS Naturals

CONSTANT N

Client == 1..N

VARIABLES waiting, holder

vars == <<waiting, holder>>

Init == waiting = {} /\ holder = 0

Ask(c) ==
  /\ c \notin waiting
  /\ holder /= c
  /\ waiting' = waiting \union {c}
  /\ UNCHANGED holder

Take(c) ==
  /\ holder = 0
  /\ c \in waiting
  /\ waiting' = waiting \ {c}
  /\ holder' = c

GiveBack ==
  /\ holder /= 0
  /\ holder' = 0
  /\ UNCHANGED waiting

Next == GiveBack \/ \E c \in Client : Ask(c) \/ Take(c)

Spec ==
  /\ Init
  /\ [][Next]_vars
  /\ WF_vars(GiveBack)
  /\ \A c \in Client : SF_vars(Take(c))

Served == \A c \in Client : (c \in waiting) ~> (holder = c)
=============================================================================
