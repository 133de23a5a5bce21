------------------------ MODULE EagerReliableBroadcast ------------------------
(*****************************************************************************)
(* Either all correct processes deliver the message, or none does.           *)
(*****************************************************************************)
EXTENDS Integers, FiniteSets, TLC

CONSTANTS
    Process,  \* A process; those other than the sender are interchangeable.
    F,
    SENDER,
    None      \* no value

Range(f) == {f[x] : x \in DOMAIN f}

\* The functions that take each f[x] from the set S[x].  TLC would enumerate
\* a bare UNION with repetitions.
Product(S) ==
    {f \in [DOMAIN S -> {y : y \in UNION Range(S)}] :
        \A x \in DOMAIN S : f[x] \in S[x]}

\* The broadcast message.
Message == {"M"}

VARIABLES broadcasted, delivered, links_net, faults_crashed, history_sent,
          history_delivered, history_created_at, history_duplicated_at

vars ==
    <<broadcasted, delivered, links_net, faults_crashed, history_sent,
      history_delivered, history_created_at, history_duplicated_at>>

TypeOK ==
    /\ broadcasted \in BOOLEAN
    /\ delivered \subseteq Process
    /\ links_net \in [Process -> [Process -> SUBSET Message]]
    /\ faults_crashed \subseteq Process
    /\ history_sent \in [Process -> SUBSET Message]
    /\ history_delivered \in [Process -> SUBSET Message]
    /\ history_created_at \subseteq Process
    /\ history_duplicated_at \subseteq Process

\* Connect the processes, and say what the protocol guarantees.
Init ==
    /\ broadcasted = FALSE
    /\ delivered = {}
    /\ links_net = [p \in Process |-> [q \in Process |-> {}]]
    /\ faults_crashed = {}
    /\ history_sent = [p \in Process |-> {}]
    /\ history_delivered = [p \in Process |-> {}]
    /\ history_created_at = {}
    /\ history_duplicated_at = {}

\* Return whether a process has not crashed.
faults_is_up(process) == process \notin faults_crashed

history__was_broadcast(message) ==
    \E p \in Process : message \in history_sent[p]

\* The sender sends the message to every process, including itself.
broadcast ==
    /\ ~broadcasted
    /\ faults_is_up(SENDER)
    /\ LET test == history__was_broadcast("M")
       IN  /\ Assert(~test,
                     "this message was already broadcast: give each message its own identity")
           /\ broadcasted' = TRUE
           /\ links_net' = [links_net EXCEPT
                             ![SENDER] = [q \in Process |-> @[q] \union {"M"}]]
           /\ history_sent' = [history_sent EXCEPT
                                ![SENDER] =
                                    IF ~test THEN @ \union {"M"} ELSE None]
    /\ UNCHANGED <<delivered, faults_crashed, history_delivered,
                   history_created_at, history_duplicated_at>>

\* A process stops.
faults_crash(process) ==
    /\ process \notin faults_crashed
    /\ Cardinality(faults_crashed) < F
    /\ \E links_net_source \in Product([q \in Process |->
                                            SUBSET links_net[process][q]]) :
           /\ links_net' = [links_net EXCEPT ![process] = links_net_source]
           /\ faults_crashed' = faults_crashed \union {process}
    /\ UNCHANGED <<broadcasted, delivered, history_sent, history_delivered,
                   history_created_at, history_duplicated_at>>

\* A message arrives.
links_receive(target, source, message) ==
    /\ message \in links_net[source][target]
    /\ faults_is_up(target)
    /\ IF target \in delivered
       THEN /\ links_net' =
                   [links_net EXCEPT ![source][target] = @ \ {message}]
            /\ UNCHANGED <<delivered, history_delivered, history_created_at,
                           history_duplicated_at>>
       ELSE LET links_net_2 ==
                    [links_net[source] EXCEPT ![target] = @ \ {message}]
            IN  /\ delivered' = delivered \union {target}
                /\ links_net' = [links_net EXCEPT
                                  ![source] = links_net_2,
                                  ![target] = [q \in Process |->
                                                   @[q] \union {message}]]
                /\ history_delivered' =
                       [history_delivered EXCEPT ![target] = @ \union {"M"}]
                /\ history_created_at' = IF history__was_broadcast("M")
                                         THEN history_created_at
                                         ELSE history_created_at
                                              \union {target}
                /\ history_duplicated_at' =
                       IF "M" \in history_delivered[target]
                       THEN history_duplicated_at \union {target}
                       ELSE history_duplicated_at
    /\ UNCHANGED <<broadcasted, faults_crashed, history_sent>>

Next ==
    \/ broadcast
    \/ \E target, source \in Process, message \in Message :
           links_receive(target, source, message)
    \/ \E process \in Process : faults_crash(process)

Fairness ==
    \A target, source \in Process, message \in Message :
        WF_vars(links_receive(target, source, message))

Spec == Init /\ [][Next]_vars /\ Fairness

-------------------------------------------------------------------------------

\* Return the processes to which some message is in transit.
links_pending == {q \in Process : \E p \in Process : links_net[p][q] # {}}

\* Quiescence: no message is in transit to a correct process.
quiet == links_pending \subseteq faults_crashed

\* At least one process is correct.
somebody_stays_up == Cardinality(Process) > F
ASSUME somebody_stays_up

\* A crashed process neither delivers nor sends.
silent_after_a_crash ==
    [][\A p \in Process :
           p \in faults_crashed
           => /\ history_delivered'[p] = history_delivered[p]
              /\ \A q \in Process :
                     links_net'[p][q] \subseteq links_net[p][q]]_vars

\* Every process delivers.
all_deliver == delivered = Process

\* The sender crashes after broadcasting, and another process still delivers.
sender_crashed_midway ==
    \E p \in Process :
        quiet /\ SENDER \in faults_crashed /\ p # SENDER /\ p \in delivered

\* The message is broadcast but never delivered.
delivered_by_nobody_after_broadcast == quiet /\ broadcasted /\ delivered = {}

\* No message is in transit before the broadcast.
no_copy_before_the_broadcast ==
    \A p, q \in Process : broadcasted \/ "M" \notin links_net[p][q]

\* After broadcasting, a correct sender has delivered or its own copy is in
\* transit.
sender_hears_itself ==
    broadcasted
    => \/ SENDER \in faults_crashed
       \/ SENDER \in delivered
       \/ "M" \in links_net[SENDER][SENDER]

\* If a correct process has delivered, all others have too or its relay is in
\* transit.
delivered_and_relayed ==
    \A p, q \in Process :
        p \in delivered
        => p \in faults_crashed \/ q \in delivered \/ "M" \in links_net[p][q]

\* Return whether `process` has delivered `message`.
\*
\* Needs any promise but `no_creation`.
history_has_delivered(process, message) ==
    message \in history_delivered[process]

\* Return whether `process` has broadcast `message`.
\*
\* Needs a FIFO order, `causal_order`, `validity` or `validity_when_quiet`.
history_was_broadcast_by(process, message) == message \in history_sent[process]

\* The history has recorded exactly the broadcast and the deliveries so far.
recorded_only_if_sent ==
    \A p \in Process :
        /\ history_was_broadcast_by(p, "M") = (p = SENDER /\ broadcasted)
        /\ history_has_delivered(p, "M") = (p \in delivered)

\* A process delivers only messages that were broadcast.
history_no_creation ==
    \A process \in Process : process \notin history_created_at

\* A process delivers a message at most once.
history_no_duplication ==
    \A process \in Process : process \notin history_duplicated_at

\* Return whether `process` has delivered those of `messages` that it must.
history__has_all(process, messages) ==
    \A m \in messages : m \in history_delivered[process]

history__has_submitted(process) == TRUE

\* When all is quiet, every correct process has delivered what a correct one
\* broadcast.
history_validity_when_quiet ==
    \A sender, process \in Process :
        quiet /\ faults_is_up(process)
        => /\ faults_is_up(sender)
              => history__has_all(process, history_sent[sender])
           /\ history__has_submitted(process)

\* When all is quiet, every correct process has delivered what a correct one
\* delivered.
history_agreement_when_quiet ==
    \A process, other \in Process :
        quiet /\ faults_is_up(process) /\ faults_is_up(other)
        => history__has_all(other, history_delivered[process])

\* Some process broadcasts a message.
history_some_broadcast == \E p \in Process : history_sent[p] # {}

\* Some process delivers a message; for FIFO or causal order, one that was
\* broadcast.
history_some_delivery == \E p \in Process : history_delivered[p] # {}

\* A run ends only where that is fine.
NoDeadlock == quiet \/ ENABLED Next

\* Every correct process eventually delivers what a correct process broadcasts.
history_validity ==
    \A sender, process \in Process :
        [](faults_is_up(sender) /\ faults_is_up(process))
        => []<>(history_sent[sender] \subseteq history_delivered[process])

\* Every correct process eventually delivers what a correct process delivers.
history_agreement ==
    \A process, other \in Process :
        [](faults_is_up(process) /\ faults_is_up(other))
        => []<>(history_delivered[process] \subseteq history_delivered[other])

\* Elements that no claim distinguishes: TLC visits one state for each of their
\* orbits.
Symmetry == {p \in Permutations(Process) : p[SENDER] = SENDER}

===============================================================================
Written by `mc export`, which replaces this file.
