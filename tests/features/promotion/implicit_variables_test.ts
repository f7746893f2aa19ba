import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("expressions that read the cluster need no variables, unless the stored set has literal text", async () => {
  await using system = await startVirtualSystem();
  await system.repository.commit({ "web/map.yaml": configMap("web", {}, NS) });
  await system.addRepository();
  const metadata = { namespace: NS, name: "web" };
  const deploy = async (text: string) => {
    const release = { source: { git: { repository: "apps", path: "web" } }, render: { commonAnnotations: { text } } };
    const spec = { clusters: { names: ["c1"] }, template: { spec: release } };
    await system.apply(RELEASE_SETS, { apiVersion: API_VERSION, kind: "ReleaseSet", metadata, spec });
    const { code, err } = await runConvoy(system.ready.kubeconfig!, "wait", "releaseset/web");
    assert.equal(code, 0, err);
    const client = await system.cluster().client();
    const live = await client.get<Unstructured>(CONFIG_MAPS, metadata).finally(() => client.close());
    return live.metadata.annotations?.text;
  };
  for (const text of ["${{ cluster.name }} ${{ matrix.cluster.name }}", "${{ cluster.name }}", "plain"]) {
    assert.equal(await deploy(text), text);
  }
  assert.equal(await deploy("${{ cluster.name }}"), "c1");
  assert.equal(await deploy("on ${{ cluster.name }}"), "on c1");
});
