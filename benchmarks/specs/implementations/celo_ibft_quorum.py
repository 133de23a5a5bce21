"""One round of Istanbul BFT with a Byzantine proposer (celo-org/celo-blockchain#253).

The quorum size is 2f + 1, which is safe only for exactly 3f + 1 validators. With five validators,
two quorums of three can share just the faulty one, so an equivocating proposer can have two blocks
committed at the same height. The fix uses a quorum of ceil(2n / 3).

A validator reads votes in batches that are large enough for a quorum. Round changes are omitted.
"""

import math
from collections import defaultdict
from dataclasses import dataclass
from enum import IntEnum, StrEnum
from itertools import combinations

from modelcheck import Spec, action, invariant, oneof, require

N = 5
PROPOSER = 0
HONEST = range(1, N)
BLOCKS = ("0xaa", "0xbb")


class Code(StrEnum):
    PREPREPARE = "preprepare"
    PREPARE = "prepare"
    COMMIT = "commit"


class Phase(IntEnum):
    ACCEPT_REQUEST = 0
    PREPREPARED = 1
    PREPARED = 2
    COMMITTED = 3


@dataclass(frozen=True, order=True)
class Message:
    code: Code
    signer: int
    digest: str


class InvalidMessage(ValueError):
    pass


class ValidatorSet:
    def __init__(self, addresses):
        self._addresses = tuple(addresses)

    def __len__(self):
        return len(self._addresses)

    def __contains__(self, address):
        return address in self._addresses

    @property
    def proposer(self) -> int:
        return self._addresses[0]

    def max_faulty(self) -> int:
        return math.ceil(len(self) / 3) - 1

    def quorum(self) -> int:
        return 2 * self.max_faulty() + 1


class TwoThirdsValidatorSet(ValidatorSet):
    def quorum(self) -> int:
        return math.ceil(2 * len(self) / 3)


class Core:
    def __init__(self, address: int, validators: ValidatorSet):
        self.address = address
        self.validators = validators
        self.phase = Phase.ACCEPT_REQUEST
        self.proposal: str | None = None
        self.votes: dict[Code, set[int]] = defaultdict(set)
        self.chain: list[str] = []

    def handle(self, msg: Message) -> Message | None:
        """Return the message to broadcast, if any, or raise InvalidMessage."""
        if msg.signer not in self.validators:
            raise InvalidMessage("unknown signer")
        handlers = {
            Code.PREPREPARE: self._handle_preprepare,
            Code.PREPARE: self._handle_prepare,
            Code.COMMIT: self._handle_commit,
        }
        return handlers[msg.code](msg)

    def _sign(self, code: Code) -> Message:
        assert self.proposal is not None
        return Message(code, self.address, self.proposal)

    def _completes_quorum(self, msg: Message) -> bool:
        if msg.digest != self.proposal:
            raise InvalidMessage("digest does not match the proposal")
        signers = self.votes[msg.code]
        signers.add(msg.signer)
        return len(signers) >= self.validators.quorum()

    def _enter(self, phase: Phase) -> None:
        self.phase = phase
        self.votes.clear()

    def _handle_preprepare(self, msg: Message) -> Message | None:
        if msg.signer != self.validators.proposer:
            raise InvalidMessage("signer is not the proposer")
        if self.phase > Phase.ACCEPT_REQUEST:
            return None
        self.proposal = msg.digest
        self._enter(Phase.PREPREPARED)
        return self._sign(Code.PREPARE)

    def _handle_prepare(self, msg: Message) -> Message | None:
        if self.phase == Phase.PREPREPARED and self._completes_quorum(msg):
            self._enter(Phase.PREPARED)
            return self._sign(Code.COMMIT)
        return None

    def _handle_commit(self, msg: Message) -> None:
        if self.phase == Phase.PREPARED and self._completes_quorum(msg):
            self._enter(Phase.COMMITTED)
            self.chain.append(msg.digest)


class Istanbul(Spec):
    cores: dict[int, Core] = {i: Core(i, ValidatorSet(range(N))) for i in HONEST}
    # The faulty proposer signs every message for both blocks.
    pool: frozenset[Message] = frozenset(
        Message(code, PROPOSER, block) for code in Code for block in BLOCKS
    )

    @action
    def receive_batch(self, address: int, code: Code):
        require(address in HONEST)
        digest = oneof(BLOCKS)
        batch = sorted(m for m in self.pool if (m.code, m.digest) == (code, digest))
        require(code == Code.PREPREPARE or len(batch) >= self.cores[address].validators.quorum())
        for msg in batch:
            try:
                reply = self.cores[address].handle(msg)
            except InvalidMessage:
                continue
            if reply:
                self.pool |= {reply}

    @invariant
    def no_fork(self):
        return all(
            left == right
            for a, b in combinations(self.cores.values(), 2)
            for left, right in zip(a.chain, b.chain)
        )

    @invariant
    def honest_validators_do_not_equivocate(self):
        return all(len({m.digest for m in self.pool if m.signer == i}) <= 1 for i in HONEST)


class IstanbulFixed(Istanbul):
    cores: dict[int, Core] = {i: Core(i, TwoThirdsValidatorSet(range(N))) for i in HONEST}
