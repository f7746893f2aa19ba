/** Tests `convoy sync` and `convoy wait` for a registry chart whose values another Release generates from Git. */
import assert from "node:assert/strict";
import { API_VERSION, HELM_REGISTRIES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { CHART, generate } from "../../harness/fixtures/generated_values.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("sync fetches the generator's commit, and sync and wait succeed only with its values", async () => {
  await using charts = await ChartRepository.start();
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  const convoy = async (...args: string[]): Promise<string> => {
    const { code, err } = await runConvoy(system.ready.kubeconfig!, ...args, "--timeout", "40");
    assert.equal(code, 0, err);
    return Object((await target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name: "web" })).data).value;
  };
  await charts.add("web", "1.0.0", { "templates/web.yaml": CHART["web/templates/web.yaml"] });
  await system.apply(HELM_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "HelmRegistry",
    metadata: { namespace: NS, name: "charts" },
    spec: { url: charts.url },
  });
  await system.repository.commit(generate("one"));
  await system.addRepository({ interval: "1h" });
  await system.addRelease("apps", { path: "apps" });
  const valuesFrom = [{ kind: "ConfigMap", name: "values", clusterNamespace: NS, generatedBy: "apps" }];
  const source = { chart: { registry: "charts", name: "web", version: "1.x" } };
  await system.addRelease("web", { spec: { source, render: { targetNamespace: NS, helm: { valuesFrom } } } });
  assert.equal(await convoy("wait", "web"), "one");

  await system.repository.commit(generate("two"));
  assert.equal(await convoy("sync", "web", "--wait"), "two");

  await system.repository.commit(generate("three"));
  await convoy("sync", "gitrepo/apps", "--wait");
  assert.equal(await convoy("wait", "web"), "three");

  await system.repository.commit({ "README.md": "No value changes." });
  assert.equal(await convoy("sync", "web", "--wait"), "three");

  assert.equal(await convoy("wait", "web", "--revision", await system.repository.head()), "three");
  await system.repository.commit(generate("four"));
  await convoy("sync", "gitrepo/apps", "--wait");
  assert.equal(await convoy("wait", "web", "--revision", "1.0.0"), "four");
});
