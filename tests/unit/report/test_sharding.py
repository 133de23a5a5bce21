"""What progress lines and reports say about a store and a cluster."""

from __future__ import annotations

import io
from dataclasses import replace

import pytest

from modelcheck.report.notes import sharding_rows
from modelcheck.report.progress import ProgressLine
from modelcheck.results.verdict import Method, Reason, Result, Sharding, Statistics
from modelcheck.source.quoting import format_size

COUNTS = Statistics(1200, 4000, 5)
OUT_OF_MEMORY = Result(Method.EXHAUSTIVE, COUNTS, False, Reason.MEMORY, (), (), (), (), "native")


def test_a_log_gets_a_plain_line_every_30_seconds_of_each_search() -> None:
    stream = io.StringIO()
    line = ProgressLine(stream)
    for seconds in (0, 29, 30, 31, 59, 65, 89, 2, 30):
        line.show_sharded_search(
            distinct=1200,
            generated=2_500_000 * seconds,
            depth=5,
            seconds=seconds,
            memory_bytes=3 << 29,
            disk_bytes=20 << 20,
            checkpoint_age_s=7.2,
        )
    text = (
        "1,200 states, 2.5M generated/s, depth 5, 1.5 GiB memory, 20 MiB disk, checkpoint 7 s ago"
    )
    assert stream.getvalue() == "".join(f"progress: {text}, {s} s\n" for s in (30, 65, 30))


@pytest.mark.parametrize(
    ("size", "text"), [(0, "0 B"), (1023, "1023 B"), (1024, "1.0 KiB"), (2**50, "1024 TiB")]
)
def test_a_size_has_a_binary_unit(size: int, text: str) -> None:
    assert format_size(size) == text


def test_a_store_is_suggested_only_where_it_would_help() -> None:
    def is_suggested(result: Result) -> bool:
        return "--store" in dict(sharding_rows(result)).get("help", "")

    assert is_suggested(OUT_OF_MEMORY)
    assert is_suggested(replace(OUT_OF_MEMORY, stopped=Reason.NODE_LOST, sharding=Sharding()))
    assert not is_suggested(replace(OUT_OF_MEMORY, engine="python"))
    assert not is_suggested(replace(OUT_OF_MEMORY, method=Method.SIMULATION))
    assert not is_suggested(replace(OUT_OF_MEMORY, stopped=Reason.TIME))
    assert not is_suggested(replace(OUT_OF_MEMORY, sharding=Sharding("s")))


def test_a_stopped_search_says_how_to_continue() -> None:
    sharding = Sharding("s", 3, Statistics(1, 1, 0), COUNTS, disk_bytes=2048, lost_nodes=1)
    assert [*sharding_rows(replace(OUT_OF_MEMORY, stopped=Reason.TIME, sharding=sharding))] == [
        ("store", "s (2.0 KiB)"),
        ("resumed", "at depth 0, with 1 state"),
        ("checkpoint", "at depth 5, with 1,200 states; run the same command to continue"),
        ("cluster", "3 nodes, 1 lost"),
    ]
