/** Plans new chart versions, merges them, and compares the plan with the result. @module */
import assert from "node:assert/strict";
import { API_VERSION, appliedRender, HELM_REGISTRIES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { mergeChange, planChange } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const child = (name: string, source: object): string =>
  JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name, namespace: NS },
    spec: { cluster: { name: "c1" }, source },
  });

/** `db` is a chart from a registry, and `web` is a chart in Git with a dependency. */
const createFiles = (repository: string, version: string): Record<string, string> => ({
  "hub/db.yaml": child("db", { chart: { registry: "charts", name: "db", version } }),
  "hub/web.yaml": child("web", { git: { repository: "apps", path: "web" } }),
  "web/Chart.yaml": JSON.stringify({
    apiVersion: "v2",
    name: "web",
    version: "1.0.0",
    dependencies: [{ name: "cache", repository, version }],
  }),
});

async function readVersions(system: System): Promise<string[]> {
  const client = await system.cluster().client();
  const { items } = await client.list<Unstructured>(CONFIG_MAPS, { namespace: NS }).finally(() => client.close());
  return items.flatMap(({ data }) => Object(data).version ?? []);
}

Deno.test("a plan shows new chart versions in a child Release and in Chart.yaml, but none from a new address", async () => {
  await using charts = await ChartRepository.start();
  await using other = await ChartRepository.start();
  await using system = await startVirtualSystem();
  for (const name of ["db", "cache"]) {
    for (const version of ["1.0.0", "2.0.0"]) {
      await charts.add(name, version, { "templates/a.yaml": configMap(name, { version }, NS) });
    }
  }
  const metadata = { name: "charts", namespace: NS };
  await system.apply(HELM_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "HelmRegistry",
    metadata,
    spec: { url: charts.url },
  });
  await system.repository.commit(createFiles(charts.url, "1.0.0"));
  await system.addRepository();
  const args = ["bootstrap", "--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS];
  const { code, err } = await runConvoy(system.ready.kubeconfig!, ...args);
  assert.equal(code, 0, err);
  for (const name of ["fleet", "db", "web"]) await system.untilRolledOut(name);

  const moved = await planChange(system, createFiles(other.url, "1.0.0"));
  assert.equal(moved.result, "Incomplete");
  assert.match(moved.notChecked.find(({ subject }) => subject?.name === "web")!.message, /does not contact/);
  assert.deepEqual(other.authorizations, []);

  const { result, notChecked, releases, diffs } = await planChange(system, createFiles(charts.url, "2.0.0"));
  assert.deepEqual([result, notChecked, releases.map(({ name }) => name).sort()], ["Changed", [], [
    "db",
    "fleet",
    "web",
  ]]);
  assert.deepEqual(await readVersions(system), ["1.0.0", "1.0.0"]);

  await mergeChange(system);
  await system.addRepository({}, "fleet");
  for (const { name, diff, renderRef } of releases) {
    assert.match(diffs[diff!]!.text, /^-.*version: 1\.0\.0\n\+.*version: 2\.0\.0/m);
    assert.ok(renderRef);
    await system.until(name, ({ status = {} }) => appliedRender(status)?.renderRef === renderRef, "the planned Render");
  }
  assert.deepEqual(await readVersions(system), ["2.0.0", "2.0.0"]);
});
