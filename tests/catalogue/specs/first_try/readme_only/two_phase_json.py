from modelcheck import Spec, action, final, invariant, oneof, require

SHARDS = ["users", "orders", "stock"]


class TwoPhase(Spec):
    coordinator = {"phase": "init", "votes": {}}
    shards = {s: "working" for s in SHARDS}
    messages = []

    def broadcast(self, kind):
        for s in SHARDS:
            self.messages.append({"type": kind, "to": s})

    @action
    def begin(self):
        require(self.coordinator["phase"] == "init")
        self.coordinator["phase"] = "voting"
        self.broadcast("prepare")

    @action
    def receive(self, msg):
        require(msg in self.messages)
        self.messages.remove(msg)
        if msg["type"] == "prepare":
            ok = oneof([True, False])
            self.shards[msg["to"]] = "prepared" if ok else "abort"
            self.messages.append({"type": "vote", "to": "tm", "from": msg["to"], "ok": ok})
        elif msg["type"] == "vote":
            votes = self.coordinator["votes"]
            votes[msg["from"]] = msg["ok"]
            if len(votes) == len(SHARDS):
                decision = "commit" if all(votes.values()) else "abort"
                self.coordinator["phase"] = decision
                self.broadcast(decision)
        else:
            self.shards[msg["to"]] = msg["type"]

    @invariant
    def atomic(self):
        return not {"commit", "abort"} <= set(self.shards.values())

    @final
    def decided(self):
        return all(v in ("commit", "abort") for v in self.shards.values())
