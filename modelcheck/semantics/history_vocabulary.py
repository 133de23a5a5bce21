"""The fields of a history that are outside the vocabulary of lemmas."""

from typing import Final

PROOF_ONLY_FIELDS: Final = ("delivery_pairs", "redelivery_pairs", "conflicting_pairs")
"""The fields that only the relational form has, so that a lemma must not name them."""
