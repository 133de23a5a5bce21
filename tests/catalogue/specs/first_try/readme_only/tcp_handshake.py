from modelcheck import Spec, action, final, invariant, require

PEER = {"client": "server", "server": "client"}

# (state, event) -> (next state, segment to send)
TABLE = {
    ("CLOSED", "open"): ("SYN_SENT", "SYN"),
    ("CLOSED", "SYN"): ("SYN_RCVD", "SYN+ACK"),
    ("SYN_SENT", "SYN"): ("SYN_RCVD", "ACK"),
    ("SYN_SENT", "SYN+ACK"): ("ESTABLISHED", "ACK"),
    ("SYN_RCVD", "ACK"): ("ESTABLISHED", None),
    ("ESTABLISHED", "close"): ("FIN_WAIT_1", "FIN"),
    ("ESTABLISHED", "FIN"): ("CLOSE_WAIT", "ACK"),
    ("FIN_WAIT_1", "ACK"): ("FIN_WAIT_2", None),
    ("FIN_WAIT_1", "FIN"): ("LAST_ACK", "ACK"),
    ("FIN_WAIT_2", "FIN"): ("DONE", "ACK"),
    ("CLOSE_WAIT", "close"): ("LAST_ACK", "FIN"),
    ("LAST_ACK", "ACK"): ("DONE", None),
}


class Tcp(Spec):
    """No retransmission, so one lost segment hangs the connection."""

    def __init__(self):
        self.state = {host: "CLOSED" for host in PEER}
        self.inbox = {host: [] for host in PEER}
        self.lost = 0

    def fire(self, host, event):
        entry = TABLE.get((self.state[host], event))
        if entry is None:
            return False
        self.state[host], reply = entry
        if reply:
            self.inbox[PEER[host]].append(reply)
        return True

    @action(by="host")
    def syscall(self, host: str, name: str):
        require(host in PEER and name in ["open", "close"])
        require(self.fire(host, name))

    @action(by="host")
    def segment(self, host: str):
        require(host in PEER and self.inbox[host] != [])
        self.fire(host, self.inbox[host].pop(0))

    @action
    def drop(self, host: str):
        require(host in PEER and self.inbox[host] and not self.lost)
        del self.inbox[host][0]
        self.lost += 1

    @invariant
    def no_half_open(self):
        a, b = self.state.values()
        return {a, b} != {"ESTABLISHED", "CLOSED"}

    @final
    def closed(self):
        return all(s == "DONE" for s in self.state.values())
