"""Describe the benchmark machine: hardware and software."""

from __future__ import annotations

import os
import platform
from pathlib import Path

import psutil

_GIB = 1 << 30


def describe_machine() -> str:
    """Return the core count, CPU, memory, OS and Python version."""
    memory = psutil.virtual_memory().total / _GIB
    return (
        f"{os.cpu_count()} cores ({_cpu_model()}), {memory:.0f} GiB of memory,"
        f" {platform.system()}, CPython {platform.python_version()}"
    )


def _cpu_model() -> str:
    """Return the CPU model, or the architecture if the model is unavailable."""
    try:
        lines = Path("/proc/cpuinfo").read_text(encoding="utf-8").splitlines()
    except OSError:
        return platform.machine()
    names = [line.partition(":")[2].strip() for line in lines if line.startswith("model name")]
    return names[0] if names else platform.machine()
