"""Uses an API server through the Python client; prints one JSON line for each check."""
import json

from kubernetes import client, config, dynamic, watch
from kubernetes.client.rest import ApiException

NS = "python"
GROUP, VERSION, PLURAL = "convoy.kumodo.io", "v1alpha1", "releases"


def release(name, **spec):
    return {
        "apiVersion": f"{GROUP}/{VERSION}",
        "kind": "Release",
        "metadata": {"name": name, "namespace": NS},
        "spec": {"cluster": {"name": "north"}, "source": {"git": {"repository": "shop", "path": "web"}}, **spec},
    }


def fails(code, call, *args, **kwargs):
    try:
        call(*args, **kwargs)
    except ApiException as error:
        assert error.status == code, f"want {code}, got {error.status}: {error.body}"
        return json.loads(error.body)
    raise AssertionError(f"want {code}, but the call succeeded")


config.load_kube_config()
core, custom = client.CoreV1Api(), client.CustomObjectsApi()
dyn = dynamic.DynamicClient(client.ApiClient())
releases = dyn.resources.get(api_version=f"{GROUP}/{VERSION}", kind="Release")


def dynamic_writes():
    created = dyn.create(releases, release("dyn"), namespace=NS)
    assert created.metadata.uid
    assert "dyn" in [item.metadata.name for item in dyn.get(releases, namespace=NS).items]
    stale = created.to_dict()
    dyn.patch(releases, {"spec": {"interval": "1m"}}, name="dyn", namespace=NS, content_type="application/merge-patch+json")
    stale["spec"]["interval"] = "2m"
    status = fails(409, dyn.replace, releases, stale, namespace=NS)
    assert status["reason"] == "Conflict", status
    assert dyn.get(releases, name="dyn", namespace=NS).spec.interval == "1m"
    dyn.delete(releases, name="dyn", namespace=NS)
    fails(404, dyn.get, releases, name="dyn", namespace=NS)


def dynamic_apply():
    dyn.server_side_apply(releases, release("ssa", interval="1m"), namespace=NS, field_manager="one")
    fails(409, dyn.server_side_apply, releases, release("ssa", interval="2m"), namespace=NS, field_manager="two")
    got = dyn.server_side_apply(
        releases, release("ssa", interval="2m"), namespace=NS, field_manager="two", force_conflicts=True
    )
    assert got.spec.interval == "2m"


def watch_in_order():
    version = core.list_namespaced_config_map(NS).metadata.resource_version
    body = client.V1ConfigMap(metadata=client.V1ObjectMeta(name="seen"), data={"a": "1"})
    core.create_namespaced_config_map(NS, body)
    core.patch_namespaced_config_map("seen", NS, {"data": {"a": "2"}})
    core.delete_namespaced_config_map("seen", NS)
    seen = []
    stream = watch.Watch().stream(
        core.list_namespaced_config_map, NS, resource_version=version, field_selector="metadata.name=seen", timeout_seconds=60
    )
    for event in stream:
        seen.append((event["type"], event["object"].data["a"]))
        if len(seen) == 3:
            break
    assert seen == [("ADDED", "1"), ("MODIFIED", "2"), ("DELETED", "2")], seen


def custom_objects():
    custom.create_namespaced_custom_object(GROUP, VERSION, NS, PLURAL, release("typed"))
    listed = custom.list_namespaced_custom_object(GROUP, VERSION, NS, PLURAL, field_selector="metadata.name=typed")
    assert [item["metadata"]["name"] for item in listed["items"]] == ["typed"], listed
    custom.delete_namespaced_custom_object(GROUP, VERSION, NS, PLURAL, "typed")
    status = fails(404, custom.get_namespaced_custom_object, GROUP, VERSION, NS, PLURAL, "typed")
    assert status["reason"] == "NotFound", status


def core_conflict():
    body = client.V1ConfigMap(metadata=client.V1ObjectMeta(name="typed"), data={"a": "1"})
    created = core.create_namespaced_config_map(NS, body)
    core.patch_namespaced_config_map("typed", NS, {"data": {"a": "2"}})
    created.data["a"] = "3"
    fails(409, core.replace_namespaced_config_map, "typed", NS, created)
    fails(409, core.create_namespaced_config_map, NS, body)


CHECKS = {
    "dynamic client: create, list, merge patch, update conflict, delete": dynamic_writes,
    "dynamic client: server-side apply": dynamic_apply,
    "watch delivers events in order": watch_in_order,
    "CustomObjectsApi": custom_objects,
    "CoreV1Api: conflicts": core_conflict,
}

core.create_namespace(client.V1Namespace(metadata=client.V1ObjectMeta(name=NS)))
for name, run in CHECKS.items():
    line = {"check": name, "ok": True}
    try:
        run()
    except Exception as error:  # Report the failure and continue with the other checks.
        line.update(ok=False, error=f"{type(error).__name__}: {error}")
    print(json.dumps(line))
