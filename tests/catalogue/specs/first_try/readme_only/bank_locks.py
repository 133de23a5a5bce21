from modelcheck import *

TRANSFERS = {
    "t1": {"src": "alice", "dst": "bob", "amount": 3},
    "t2": {"src": "bob", "dst": "carol", "amount": 6},
    "t3": {"src": "carol", "dst": "alice", "amount": 2},
    "t4": {"src": "alice", "dst": "carol", "amount": 4},
}


class Bank(Spec):
    balance = {"alice": 5, "bob": 5, "carol": 5}
    locks = {"alice": None, "bob": None, "carol": None}
    finished = set()

    def mine(self, t):
        return [acct for acct, owner in self.locks.items() if owner == t]

    @action
    def lock_next(self, t):
        require(t in TRANSFERS and t not in self.finished)
        n = len(self.mine(t))
        require(n < 2)
        acct = TRANSFERS[t]["src" if n == 0 else "dst"]
        require(self.locks[acct] is None)
        self.locks[acct] = t

    @action
    def move(self, t):
        require(t in TRANSFERS and len(self.mine(t)) == 2)
        tx = TRANSFERS[t]
        if self.balance[tx["src"]] >= tx["amount"]:
            self.balance[tx["src"]] -= tx["amount"]
            self.balance[tx["dst"]] += tx["amount"]
        for acct in self.mine(t):
            self.locks[acct] = None
        self.finished.add(t)

    @invariant
    def conserved(self):
        return sum(self.balance.values()) == 15 and min(self.balance.values()) >= 0

    @final
    def all_done(self):
        return self.finished == set(TRANSFERS)
