"""Its manifest has no counts, so only the summary page has those of the tier."""

from ballot import Ballot


class Brief(Ballot):
    """The same protocol."""
