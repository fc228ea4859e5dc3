"""A Ray that vidgen starts contacts nobody. No process is started here, and stubs stand in for Ray's network calls."""

from unittest.mock import Mock

import pytest

from tests.jobs_task import clips_of, job_of
from vidgen.app.jobs import batch
from vidgen.app.jobs.cluster import on_ray
from vidgen.errors import ConfigError

ray = pytest.importorskip("ray")


class StartedError(Exception):
    """Ends a batch once its head is up."""


@pytest.fixture
def network(monkeypatch, tmp_path):
    """The calls that a head would make. `ray.init` takes only those steps of a start that can lead to one."""
    from ray._common.usage import usage_lib
    from ray._private import node, services
    from ray._private.accelerators import tpu

    def serve_api(*_, **__):
        usage_lib.get_cluster_config_to_report(str(tmp_path / "absent.yaml"))
        return "", None

    def init(**_):
        head = Mock(_gcs_address=None, _gcs_client=None, all_processes={})
        head.get_log_file_names.return_value = None, None
        head.start_api_server = lambda **options: node.Node.start_api_server(head, **options)
        node.Node.start_head_processes(head)
        tpu.TPUAcceleratorManager.get_current_node_tpu_name()
        services.get_node_ip_address()
        raise StartedError

    stub = Mock()
    monkeypatch.setattr("requests.get", stub.get)
    monkeypatch.setattr(services, "node_ip_address_from_perspective", stub.find_route)
    monkeypatch.setattr(services, "start_api_server", serve_api)
    monkeypatch.setattr(ray, "init", init)
    return stub


def test_the_stub_notices_a_head_that_is_not_confined(network):
    with pytest.raises(StartedError):
        ray.init()
    assert network.get.called


@pytest.mark.parametrize("address", [None, "", "local"])
def test_the_head_of_a_batch_asks_nobody(network, tmp_path, address):
    with pytest.raises(StartedError):
        batch.run(job_of(tmp_path), clips_of(tmp_path, {"x": b"1"}), engine=on_ray(address))
    assert network.mock_calls == []


def test_a_ray_that_cannot_be_confined_is_not_started(network, tmp_path, monkeypatch):
    monkeypatch.delattr("ray._private.node.Node.start_api_server")
    with pytest.raises(ConfigError, match="cannot be kept from contacting"):
        batch.run(job_of(tmp_path), clips_of(tmp_path, {"x": b"1"}), engine=on_ray())


@pytest.mark.parametrize("version", ["2.50.0", "2.62.0", "2.610.0"])
def test_a_ray_whose_start_has_not_been_read_is_not_started(network, tmp_path, monkeypatch, version):
    monkeypatch.setattr("vidgen.app.jobs.local_ray.metadata", Mock(version=lambda _: version))
    with pytest.raises(ConfigError, match="may contact other machines"):
        batch.run(job_of(tmp_path), clips_of(tmp_path, {"x": b"1"}), engine=on_ray())
