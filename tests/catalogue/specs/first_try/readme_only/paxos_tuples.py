from modelcheck import Spec, action, final, invariant, require

ACCEPTORS = {1, 2, 3}
PROPOSALS = {1: "x", 2: "y"}  # ballot -> preferred value
QUORUM = len(ACCEPTORS) // 2 + 1


class Paxos(Spec):
    promised = {a: 0 for a in ACCEPTORS}
    accepted = {a: None for a in ACCEPTORS}
    sent = set()

    @action
    def prepare(self, ballot):
        require(ballot in PROPOSALS)
        self.sent.add(("prepare", ballot))

    @action
    def on_message(self, a, m):
        require(a in ACCEPTORS)
        require(m in self.sent)
        match m:
            case ("prepare", b) if b > self.promised[a]:
                self.promised[a] = b
                self.sent.add(("promise", b, a, self.accepted[a]))
            case ("accept", b, v) if b >= self.promised[a]:
                self.promised[a] = b
                self.accepted[a] = (b, v)
                self.sent.add(("accepted", b, a, v))

    @action
    def propose(self, ballot):
        require(ballot in PROPOSALS)
        require(not any(m[:2] == ("accept", ballot) for m in self.sent))
        promises = [m for m in self.sent if m[0] == "promise" and m[1] == ballot]
        require(len(promises) >= QUORUM)
        prior = [m[3] for m in promises if m[3] is not None]
        value = max(prior)[1] if prior else PROPOSALS[ballot]
        self.sent.add(("accept", ballot, value))

    def chosen(self):
        votes = {}
        for kind, *rest in self.sent:
            if kind == "accepted":
                b, a, v = rest
                votes.setdefault((b, v), set()).add(a)
        return {v for (b, v), who in votes.items() if len(who) >= QUORUM}

    @invariant
    def agreement(self):
        return len(self.chosen()) <= 1
