/** A child never combines a spec and files of different commits, even after it has reapplied its active Render. */
import assert from "node:assert/strict";
import { API_VERSION, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";

const files = (version: string) => ({
  "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
  "web/templates/map.yaml": configMap("web", { files: version, spec: "{{ .Values.version }}" }, NS),
  "hub/web.yaml": JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "web" },
    spec: {
      cluster: { name: "c1" },
      source: { git: { repository: "apps", path: "web" } },
      render: { helm: { values: { version } } },
    },
  }),
});

Deno.test("a child keeps its Render while its parent is rolled back, and continues with the next commit", async () => {
  await using system = await startVirtualSystem({ clusters: ["c1"] });
  const convoy = async (...args: string[]) => {
    const { code, err } = await runConvoy(system.ready.kubeconfig!, ...args);
    assert.equal(code, 0, err);
  };
  const key = { namespace: NS, name: "web" };
  const target = await system.cluster().client();
  const readData = async () => Object(await target.get(CONFIG_MAPS, key)).data;
  await system.repository.commit(files("v1"));
  await system.addRepository();
  await convoy("bootstrap", "--git", system.repository.url, "--path", "hub");
  await system.repository.commit(files("v2"));
  await convoy("sync", "fleet", "--wait");

  await convoy("rollback", "fleet");
  await eventually(async () => (await system.client.get<Release>(RELEASES, key)).status!.appliedGeneration === 3);
  await runConvoy(system.ready.kubeconfig!, "sync", "web", "--wait", "--timeout", "20");
  assert.deepEqual(await readData(), { files: "v2", spec: "v2" });

  await system.repository.commit(files("v3"));
  await convoy("unpin", "fleet");
  await convoy("sync", "fleet", "--wait");
  assert.deepEqual(await readData(), { files: "v3", spec: "v3" });
});
