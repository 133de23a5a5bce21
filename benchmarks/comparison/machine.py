"""Describe the benchmark machine: hardware, software and load."""

from __future__ import annotations

import os
import platform
from pathlib import Path

import psutil

_GIB = 1 << 30


def describe_machine() -> str:
    """Return the core count, CPU, memory, OS, Python version and current load average."""
    memory = psutil.virtual_memory().total / _GIB
    load = os.getloadavg()[0]
    return (
        f"{os.cpu_count()} cores ({_cpu_model()}), {memory:.0f} GiB of memory,"
        f" {platform.system()}, CPython {platform.python_version()};"
        f" load before the first run: {load:.1f}"
    )


def _cpu_model() -> str:
    """Return the CPU model, or the architecture if the model is unavailable."""
    try:
        lines = Path("/proc/cpuinfo").read_text(encoding="utf-8").splitlines()
    except OSError:
        return platform.machine()
    names = [line.partition(":")[2].strip() for line in lines if line.startswith("model name")]
    return names[0] if names else platform.machine()
