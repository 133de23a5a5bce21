------------------------------ MODULE Decided -------------------------------
(* Two-phase commit with a liveness claim: all learn of a decision to commit.  *)
(* Committed is a stable state, so one claim over all resource managers is     *)
(* equivalent to one claim for each, and TLC checks it in half the time.       *)
EXTENDS TwoPhaseCommit

FairSpec == Spec /\ \A r \in RM : WF_vars(RMReceiveCommit(r))

CommittedEverywhere == (tm = "committed") ~> (\A r \in RM : rm[r] = "committed")
=============================================================================
