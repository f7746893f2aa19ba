/** Grants on simulated clusters. `tests/external/kube/security` checks their limits on a real one. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  GRANTS,
  HELM_REGISTRIES,
  type HelmRegistry,
  NAMESPACES,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { ignoreNotFound, type Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("a shared registry fetches only for granted namespaces, and deleting a team's namespace uninstalls", async () => {
  await using charts = await ChartRepository.start();
  await using system = await startVirtualSystem();
  for (const name of ["web", "private"]) {
    await charts.add(name, "1.0.0", { "templates/a.yaml": configMap(name, {}, NS) });
  }
  const apply = (resource: Resource, namespace: string, name: string, spec: object) =>
    system.apply(resource, { apiVersion: API_VERSION, kind: resource.kind, metadata: { namespace, name }, spec });
  const until = (namespace: string, name: string, type: string, status: string, reason: string) =>
    eventually(
      async () => hasCondition(await system.client.get<Release>(RELEASES, { namespace, name }), type, status, reason),
      {
        timeout: 60_000,
        on: `${reason} of ${namespace}/${name}`,
      },
    );
  const source = (name: string) => ({ namespace: NS, chart: { registry: "charts", name, version: "1.x" } });
  for (const name of ["team", "other"]) {
    await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
  }
  await apply(HELM_REGISTRIES, NS, "charts", { url: charts.url });
  await apply(RELEASES, "other", "private", { cluster: { namespace: NS, name: "c1" }, source: source("private") });
  await apply(RELEASE_SETS, "team", "web", {
    clusters: { namespace: NS, selector: {} },
    template: { spec: { source: source("web") } },
  });
  await until("other", "private", "Applied", "False", "NotGranted");
  await apply(GRANTS, NS, "team", {
    namespaces: ["team"],
    clusters: { selector: {} },
    targetNamespaces: [NS],
    sources: [{ kind: "HelmRegistry", name: "charts" }],
    sourceURLs: [`${charts.url}/web`],
  });
  await until("team", "web-c1", "RolloutSucceeded", "True", "Succeeded");
  const { status } = await system.client.get<HelmRegistry>(HELM_REGISTRIES, { namespace: NS, name: "charts" });
  assert.deepEqual(status?.artifacts?.map((a) => `${a.name} ${a.reference.split("@")[0]}`), ["web 1.0.0", "web 1.x"]);

  await assert.rejects(
    apply(RELEASES, "other", "private", { cluster: { name: "c1" }, source: source("private") }),
    /the cluster of a Release cannot change/,
  );
  await assert.rejects(
    apply(RELEASE_SETS, "team", "web", { clusters: { selector: {} }, template: { spec: { source: source("web") } } }),
    /spec.clusters.namespace.*cannot change/,
  );

  await system.client.delete(NAMESPACES, { name: "team" });
  await eventually(async () => !await ignoreNotFound(system.client.get(NAMESPACES, { name: "team" })), {
    timeout: 60_000,
  });
  const target = await system.cluster().client();
  assert.equal(
    await ignoreNotFound(target.get(CONFIG_MAPS, { namespace: NS, name: "web" })).finally(target.close),
    undefined,
  );
});

Deno.test("a set reports a revoked Grant, and deletes nothing", async () => {
  await using system = await startVirtualSystem();
  const apply = (resource: Resource, namespace: string, name: string, spec: object) =>
    system.apply(resource, { apiVersion: API_VERSION, kind: resource.kind, metadata: { namespace, name }, spec });
  const readRelease = () => system.client.get<Release>(RELEASES, { namespace: "team", name: "web-c1" });
  await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  await system.repository.commit({ "web/a.yaml": configMap("a", {}, NS) });
  await system.addRepository();
  await apply(GRANTS, NS, "team", {
    namespaces: ["team"],
    clusters: { selector: {} },
    targetNamespaces: [NS],
    sources: [{ kind: "GitRepository", name: "apps" }],
  });
  await apply(RELEASE_SETS, "team", "web", {
    clusters: { namespace: NS, selector: {} },
    template: { spec: { source: { namespace: NS, git: { repository: "apps", path: "web" } } } },
    onUnmatch: "Delete",
    maxDelete: "100%",
    deletionDelay: "1s",
  });
  await eventually(async () => hasCondition(await readRelease(), "RolloutSucceeded", "True"), { timeout: 60_000 });
  await system.repository.commit({ "web/b.yaml": configMap("b", {}, "other") });
  await eventually(async () => hasCondition(await readRelease(), "Applied", "False", "NotGranted"), {
    timeout: 60_000,
  });

  await system.client.delete(GRANTS, { namespace: NS, name: "team" });
  await eventually(async () => {
    const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: "team", name: "web" });
    assert.deepEqual([status?.problems?.map((p) => `${p.cluster} ${p.reason}`), status?.unmatched], [
      ["c1 NotGranted"],
      undefined,
    ]);
    return true;
  }, { timeout: 60_000 });
  assert.equal((await readRelease()).metadata.deletionTimestamp, undefined);
});
