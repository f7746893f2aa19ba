/** Releases on several clusters share the run of an engine, unless their chart generates values. */
import assert from "node:assert/strict";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { CONFIG_MAPS, startSystem } from "../../harness/system.ts";

const CLUSTERS = ["c1", "c2", "c3"];
const configMap = (name: string, value: string) =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata: {value: "${value}"}\n`;

// A restart would reset the metric.
Deno.test("a kustomization is built once for all clusters, and each gets its own password", {
  ignore: !!RESTART_MODE,
}, async () => {
  await using system = await startSystem({ clusters: CLUSTERS });
  await system.repository.commit({
    "web/kustomization.yaml": "resources: [a.yaml]\n",
    "web/a.yaml": configMap("web", "same"),
    "db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}\n",
    "db/templates/a.yaml": configMap("db", "{{ randAlphaNum 20 }}"),
  });
  await system.addRepository();
  const deploy = async (path: string, spec: object = {}) => {
    for (const cluster of CLUSTERS) await system.addRelease(`${path}-${cluster}`, { cluster, path, spec });
    return new Set(
      await Promise.all(CLUSTERS.map(async (cluster) => {
        await system.untilRolledOut(`${path}-${cluster}`);
        const client = await system.cluster(cluster).client();
        const live = await client.get(CONFIG_MAPS, { namespace: "default", name: path });
        return (live as { data?: { value: string } }).data!.value;
      })),
    );
  };
  assert.deepEqual([...await deploy("web")], ["same"]);
  assert.equal((await deploy("db", { render: { helm: { releaseName: "db" } } })).size, CLUSTERS.length);
  const metrics = await (await fetch(`http://${system.ready.metrics}/metrics`)).text();
  assert.match(metrics, /^convoy_render_engine_runs_total\{engine="kustomize"\} 1$/m);
});
