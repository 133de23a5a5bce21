"""No spec of the corpus loses its tier.  The specs are only lowered."""

import pytest
from obstacles import CORPUS, Tier, lower_file

COMPILED = {"bookkeeper", "celo", "dask", "etcd", "h2", "lettuce", "patroni", "pulsar", "zookeeper"}
PRESUMED = {"elasticsearch", "paho", "rabbitmq", "riak", "valkey"}


@pytest.mark.thorough
@pytest.mark.parametrize("path", sorted(CORPUS.glob("*.py")), ids=lambda path: path.stem)
def test_a_spec_has_at_least_its_recorded_tier(path):
    recorded = dict.fromkeys(COMPILED, Tier.COMPILED) | dict.fromkeys(PRESUMED, Tier.PRESUMED)
    lowered = lower_file(path)
    assert lowered.tier <= recorded.get(path.stem.partition("_")[0], Tier.PYTHON)
    assert "MC298" not in {obstacle.code for obstacle in lowered.obstacles}
