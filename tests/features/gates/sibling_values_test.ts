/** Tests a Release whose variables another Release applies from the same repository. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { CONFIG_MAPS, NS } from "../../random/crash/objects.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap } from "../../harness/manifests.ts";
import { files, MINUTE, SPEC } from "../../harness/simulated_release.ts";

Deno.test("a slow render does not combine the files of one commit with the values of the next", async () => {
  await using simulation = await Simulation.start();
  const { artifacts, targetClient } = simulation;
  const push = async (version: string) => {
    await simulation.push({
      ...files({ web: configMap("web", { versions: `${version} \${VERSION}` }) }),
      "inputs/values.yaml": configMap("values", { VERSION: version }, NS),
    });
    await simulation.runFor(5000);
    // The hub's Secrets and ConfigMaps are those of this cluster, as in aggregated mode.
    const { metadata: { name, labels, annotations }, data } = await targetClient.get<Unstructured>(CONFIG_MAPS, {
      namespace: NS,
      name: "values",
    });
    const metadata = { namespace: NS, name, labels, annotations };
    await simulation.apply(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata, data });
  };
  await simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { namespace: NS, name: "inputs" },
    spec: { ...SPEC, source: { git: { repository: "apps", path: "inputs" } } },
  });
  await push("v1");
  const variablesFrom = [{ kind: "ConfigMap", name: "values" }];
  await simulation.applyRelease({ ...SPEC, render: { substitute: { variablesFrom } } });
  await simulation.runUntilIdle(MINUTE);

  const deployed = new Set<string>();
  const handle = simulation.cluster.handle.bind(simulation.cluster);
  simulation.cluster.handle = async (request) => {
    const response = await handle(request);
    if (request.method !== "PATCH" || !request.path.includes("/configmaps/web")) return response;
    const { data } = await targetClient.get<Unstructured>(CONFIG_MAPS, { namespace: "apps", name: "web" });
    deployed.add(Object(data).versions);
    return response;
  };
  const download = Promise.withResolvers<void>();
  const listFiles = artifacts.files.bind(artifacts);
  artifacts.files = async (artifact, path) =>
    (await listFiles(artifact, path)).map((file) => ({
      ...file,
      read: () => file.path === "shop/web.yaml" ? download.promise.then(file.read) : file.read(),
    }));
  await push("v2");
  await push("v3");
  download.resolve();
  await simulation.runUntilIdle(MINUTE);
  assert.deepEqual([...deployed], ["v3 v3"]);
});
