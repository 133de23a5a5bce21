"""Maps the events that `group.py` logs to the actions of `specs/isis.py`."""

from isis import Agreement, Isis, Message, Priority, Proposal, Receiver

from modelcheck.logs import Log, Step, step

log = Log(Isis)


@log.event
def multicast(id: Message) -> Step[Isis]:
    return step(Isis.multicast, id)


@log.event
def propose(who: Receiver, id: Message, seq: int) -> Step[Isis]:
    return step(Isis.propose, who, id).gives(lambda s: s.largest_proposed[who], seq)


@log.event
def collect(id: Message, seq: int, proposer: Receiver) -> Step[Isis]:
    return step(Isis.collect, id, Proposal(id, Priority(seq, proposer)))


@log.event
def learn(
    who: Receiver, id: Message, seq: int, proposer: Receiver, delivered: list[Message]
) -> Step[Isis]:
    news = Agreement(id, who, Priority(seq, proposer))
    return step(Isis.learn, who, news).appends(lambda s: s.log[who], delivered)
