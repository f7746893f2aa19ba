/** Values and variables from ConfigMaps and Secrets, in Convoy's API server and on the target cluster. */
import assert from "node:assert/strict";
import { API_VERSION, GRANTS, SECRETS } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

function put(client: KubeClient, resource: Resource, name: string, data: Record<string, string>): Promise<unknown> {
  const content = resource === SECRETS ? { stringData: data } : { data };
  const object = { apiVersion: "v1", kind: resource.kind, metadata: { namespace: NS, name }, ...content };
  return client.apply(resource, object, { fieldManager: "test" });
}

Deno.test("a change of a referenced object rolls out without a sync, and a target's Secret stays masked", async () => {
  await using system = await startVirtualSystem();
  using cleanup = new DisposableStack();
  const hub = system.client;
  const target = cleanup.adopt(await system.cluster().client(), (client) => client.close());
  const untilLive = (expected: string) =>
    eventually(async () => {
      const live = await ignoreNotFound(target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name: "web" }));
      return (live?.data as { all: string } | undefined)?.all === expected;
    }, { timeout: 50_000, every: 20, on: expected });
  await system.repository.commit({
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/templates/a.yaml": configMap(
      "web",
      { all: "{{ .Values.color }} {{ .Values.db.password }} ${ZONE:=none}" },
      NS,
    ),
  });
  await put(hub, CONFIG_MAPS, "values", { "values.yaml": "color: red" });
  await put(target, SECRETS, "db", { password: "first-password" });
  await system.addRepository();
  const valuesFrom = [
    { kind: "ConfigMap", name: "values" },
    { kind: "Secret", name: "db", clusterNamespace: NS, key: "password", targetPath: "db.password" },
  ];
  const substitute = { variablesFrom: [{ kind: "ConfigMap", name: "zone", clusterNamespace: NS, optional: true }] };
  await system.addRelease("web", { spec: { interval: "1h", render: { helm: { valuesFrom }, substitute } } });
  await system.untilRolledOut("web");
  await untilLive("red first-password none");

  await put(hub, CONFIG_MAPS, "values", { "values.yaml": "{color: red, unused: 1}" });
  await put(target, CONFIG_MAPS, "zone", { ZONE: "eu" });
  await untilLive("red first-password eu");
  await put(hub, CONFIG_MAPS, "values", { "values.yaml": "color: blue" });
  await untilLive("blue first-password eu");
  await target.delete(CONFIG_MAPS, { namespace: NS, name: "zone" });
  await untilLive("blue first-password none");
  await put(target, SECRETS, "db", { password: "second-password" });
  await untilLive("blue second-password none");
  const release = await system.until(
    "web",
    ({ status }) => status?.renderRef === status?.renders?.[4]?.renderRef,
    "applied",
  );
  assert.equal(release.status!.history!.length, 5, "the unused value starts no rollout");

  const diff = await runConvoy(system.ready.kubeconfig!, "diff", "web", "--from", "previous");
  assert.equal(diff.code, 1, diff.err);
  const events = await hub.raw({ method: "GET", path: `/api/v1/namespaces/${NS}/events` });
  assert.doesNotMatch(JSON.stringify([diff, release, events]), /(first|second)-password/);

  // An optional object that the Release may not read is not absent.
  await system.apply(GRANTS, {
    apiVersion: API_VERSION,
    kind: "Grant",
    metadata: { namespace: NS, name: "own" },
    spec: { namespaces: [NS], clusters: { names: ["c1"] }, targetNamespaces: [NS] },
  });
  substitute.variablesFrom[0]!.clusterNamespace = "kube-system";
  await system.addRelease("web", { spec: { render: { helm: { valuesFrom }, substitute } } });
  const denied = /Cannot read ConfigMap kube-system\/zone on Cluster c1: Grant default\/own does not allow namespace/;
  await system.until("web", (r) => denied.test(condition(r, "Applied")?.message ?? ""), "the denial");
});
