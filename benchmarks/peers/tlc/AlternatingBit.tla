--------------------------- MODULE AlternatingBit ---------------------------
(* The alternating bit protocol over fair-loss FIFO links. *)
EXTENDS Naturals, Sequences

CONSTANT ROOM

VARIABLES sending, awaited, there, back

vars == <<sending, awaited, there, back>>

Init == sending = 0 /\ awaited = 0 /\ there = <<>> /\ back = <<>>

Without(link, i) == SubSeq(link, 1, i - 1) \o SubSeq(link, i + 1, Len(link))

Send ==
  /\ Len(there) < ROOM
  /\ there' = Append(there, sending)
  /\ UNCHANGED <<sending, awaited, back>>

Receive ==
  /\ there /= <<>>
  /\ Len(back) < ROOM
  /\ awaited' = 1 - Head(there)
  /\ back' = Append(back, Head(there))
  /\ there' = Tail(there)
  /\ UNCHANGED sending

Hear ==
  /\ back /= <<>>
  /\ sending' = 1 - Head(back)
  /\ back' = Tail(back)
  /\ UNCHANGED <<awaited, there>>

LoseMessage ==
  /\ \E i \in 1..Len(there) : there' = Without(there, i)
  /\ UNCHANGED <<sending, awaited, back>>

LoseAnswer ==
  /\ \E i \in 1..Len(back) : back' = Without(back, i)
  /\ UNCHANGED <<sending, awaited, there>>

Next == Send \/ Receive \/ Hear \/ LoseMessage \/ LoseAnswer

Spec == Init /\ [][Next]_vars /\ WF_vars(Send) /\ SF_vars(Receive) /\ SF_vars(Hear)

GoesOn == []<>(awaited = 0) /\ []<>(awaited = 1)
=============================================================================
