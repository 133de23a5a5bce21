"""Searches on a Ray cluster of two hosts.  `test_ray.py` runs this file in a network namespace.

The tests share one connection, and the last one destroys the second host.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import socket
import subprocess
import sys
import tempfile
from contextlib import ExitStack, nullcontext
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from campaigns.compare_engines import compare_all
from support.engines import load_program, native_options
from support.fuzzing import fuzz_spec_count
from support.network_namespace import Host, isolated_host
from support.oracles.sharded_comparison import compare_sharded

from modelcheck.cli.main import run
from modelcheck.engines.options import Options
from modelcheck.engines.sharded import coordinator
from modelcheck.engines.sharded.messages import NodeConfig
from modelcheck.engines.sharded.node import Node
from modelcheck.engines.sharded.ray import ray_cluster
from modelcheck.limits import Limits
from modelcheck.results.verdict import Inconclusive, Reason
from modelcheck.runner.drivers.native import explore
from modelcheck.source.diagnostic import ConfigError

SPECS = Path(__file__).parents[2] / "specs"
MANUAL = SPECS.parent / "docs" / "how-to" / "scale.md"
TOKEN_CHARS = 64
HEAD, SECOND = "10.0.0.1", "10.0.0.2"
ADDRESS = f"{HEAD}:6379"
ON_RAY = replace(native_options(is_symmetric=False), cluster=ADDRESS)
COUNTS = (1568, 8258)
"""The distinct and generated states of two-phase commit with four managers, as TLC counts them."""


@pytest.fixture(scope="module")
def unshared_folder(tmp_path_factory):
    return tmp_path_factory.mktemp("unshared")


def follow_manual(steps, host, address, folder):
    """Run shell `steps` as a new user of `host`, with files in `folder`; return their output."""
    settings = {"HOME": str(folder), "RAY_TMPDIR": str(folder), "HOST_ADDRESS": address}
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("RAY_")}
    ray = shlex.join([sys.executable, str(Path(__file__).with_name("ray_command.py"))])
    command = host.command("sh", "-ec", f'ray() {{ {ray} "$@"; }}\n{steps}')
    with tempfile.TemporaryFile("w+") as output:  # The daemons would keep a pipe open.
        done = subprocess.run(command, stdout=output, env=inherited | settings, check=False)
        output.seek(0)
        text = output.read()
    assert done.returncode == 0, text
    return text


@pytest.fixture(scope="module")
def second_host(unshared_folder):
    """Follow the manual here, and on a host that sees neither the specs nor one folder."""
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "not in a network namespace"
    section = MANUAL.read_text(encoding="utf-8").partition("## An existing cluster")[2]
    head_steps, other_steps = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp")))
        first, second = Host(os.getpid()), stack.enter_context(isolated_host())
        stack.callback(first.kill_processes, spared=first.processes())
        first.connect(HEAD, second, SECOND)
        for each in (SPECS, unshared_folder, scratch):
            second.hide(each)
        token = follow_manual(head_steps, first, HEAD, scratch)[:TOKEN_CHARS]
        follow_manual(other_steps.replace("=TOKEN", f"={token}"), second, SECOND, scratch)
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        patch.setenv("RAY_AUTH_MODE", "token")
        patch.setenv("RAY_AUTH_TOKEN", token)
        yield second
        assert first.unroutable_attempts() == second.unroutable_attempts() == 0


@pytest.fixture(scope="module")
def connection(second_host):  # noqa: ARG001  # the cluster must be up
    with ray_cluster.open_cluster(ADDRESS) as cluster:
        yield cluster


@pytest.fixture
def cluster(connection, monkeypatch):
    """Make every search use the shared connection, as if it were new."""
    monkeypatch.setattr(ray_cluster, "open_cluster", lambda *_: nullcontext(connection))
    monkeypatch.setattr(connection, "_has_started", False)
    return connection


def two_phase_commit():
    return load_program(SPECS / "two_phase_commit.py", "TwoPhaseCommit", ResourceManager="4")


def in_mid_level(cluster, monkeypatch, action):
    """Run `action` once, when a level has been expanded but its successors not yet delivered."""
    call, pending = cluster.call, [action]

    def call_then_act(method, *arguments):
        results = call(method, *arguments)
        if method is Node.expand and arguments[0] == 6 and pending:
            pending.pop()()
        return results

    monkeypatch.setattr(cluster, "call", call_then_act)


@pytest.mark.usefixtures("second_host")
def test_a_wrong_token_is_refused(monkeypatch):
    monkeypatch.setenv("RAY_AUTH_TOKEN", "0" * 64)
    with ray_cluster.open_cluster(ADDRESS) as cluster, pytest.raises(ConfigError, match="token"):
        cluster.start(NodeConfig())


def test_a_folder_that_a_node_cannot_see_is_refused(cluster, unshared_folder):
    with pytest.raises(ConfigError, match=f"node {SECOND} .* not on shared storage"):
        cluster.start(NodeConfig(unshared_folder))
    assert not list(unshared_folder.iterdir())


def test_nodes_with_another_version_are_refused(cluster, monkeypatch):
    versions = ray_cluster.installed_versions() | {"modelcheck": "0.0.1"}
    monkeypatch.setattr(ray_cluster, "installed_versions", lambda: versions)
    with pytest.raises(ConfigError, match=rf"modelcheck is \S+ on node {HEAD}, but 0.0.1 here"):
        cluster.start(NodeConfig())


def test_an_exception_on_a_node_is_raised_and_is_not_a_lost_node(cluster):
    cluster.start(NodeConfig())
    with pytest.raises(TypeError) as raised:
        cluster.call(Node.rewind, "too", "many")
    assert "On a node" in raised.value.__notes__[0]


@pytest.mark.usefixtures("cluster")
def test_generated_specs_have_the_same_answer_in_memory_and_on_ray():
    count = fuzz_spec_count(4)
    tally = compare_all(33, count, partial(compare_sharded, cluster=ADDRESS))
    assert not tally["different"]
    assert tally["equal"] >= 0.7 * count


@pytest.mark.usefixtures("cluster")
def test_a_search_resumes_on_more_nodes(tmp_path):
    program, native = two_phase_commit(), replace(ON_RAY, store=tmp_path)
    explore(program, Options(limits=Limits(depth=5)), replace(native, cluster=None))
    result = explore(program, Options(), native)
    assert result.sharding.nodes == 2
    assert 0 < result.sharding.resumed.distinct < COUNTS[0]
    assert (result.statistics.distinct, result.statistics.generated) == COUNTS


@pytest.mark.usefixtures("cluster")
def test_the_cross_check_looks_up_its_states_on_the_nodes(capsys):
    options = "-p", "ResourceManager=4", "--cluster", ADDRESS, "--json"
    assert run(["check", str(SPECS / "two_phase_commit.py"), *options]) == 0
    cross_check = json.loads(capsys.readouterr().out)["cross_check"]
    assert cross_check["looked_up"] > 0
    assert cross_check["disagreement"] is None


def test_without_a_store_a_lost_node_is_inconclusive(cluster, second_host, monkeypatch):
    def kill_actor():
        [actor] = (p for p in second_host.processes() if p.name().startswith("ray::NodeActor"))
        actor.kill()

    in_mid_level(cluster, monkeypatch, kill_actor)
    result = explore(two_phase_commit(), Options(), ON_RAY)
    assert {each.verdict for each in result.properties} == {Inconclusive(Reason.NODE_LOST)}
    assert SECOND in result.note


def test_with_a_store_the_search_survives_a_lost_host(cluster, second_host, monkeypatch, tmp_path):
    program = two_phase_commit()
    expected = explore(program, Options(), replace(ON_RAY, cluster=None, store=tmp_path / "whole"))
    monkeypatch.setattr(coordinator, "CHECKPOINT_INTERVAL_S", 0)
    in_mid_level(cluster, monkeypatch, second_host.kill_processes)
    result = explore(program, Options(), replace(ON_RAY, store=tmp_path / "interrupted"))
    assert (result.sharding.lost_nodes, result.sharding.nodes) == (1, 1)
    assert (result.statistics.distinct, result.statistics.generated) == COUNTS
    assert result == expected
