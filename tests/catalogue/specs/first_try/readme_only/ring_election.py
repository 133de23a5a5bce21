from collections import namedtuple

from modelcheck import Spec, action, final, invariant, require

Msg = namedtuple("Msg", "kind uid")
UIDS = [7, 3, 9, 5]


def right_of(i):
    return (i + 1) % len(UIDS)


class ChangRoberts(Spec):
    inbox = [[] for _ in UIDS]
    participant = [False for _ in UIDS]
    leader = [None for _ in UIDS]

    def send(self, i, msg):
        self.inbox[right_of(i)].append(msg)

    @action(by="i")
    def wake(self, i):
        require(i in range(len(UIDS)))
        require(not self.participant[i] and self.leader[i] is None)
        self.participant[i] = True
        self.send(i, Msg("elect", UIDS[i]))

    @action(by="i")
    def step(self, i):
        require(i in range(len(UIDS)))
        require(self.inbox[i])
        msg = self.inbox[i].pop(0)
        me = UIDS[i]
        if msg.kind == "won":
            self.leader[i] = msg.uid
            if msg.uid != me:
                self.send(i, msg)
        elif msg.uid == me:
            self.send(i, msg._replace(kind="won"))
        elif msg.uid > me or not self.participant[i]:
            self.participant[i] = True
            self.send(i, Msg(kind="elect", uid=max(me, msg.uid)))

    @invariant
    def highest_wins(self):
        return set(self.leader) <= {None, max(UIDS)}

    @final
    def everyone_knows(self):
        return None not in self.leader
