import assert from "node:assert/strict";
import { computeStatus } from "../../../controllers/cluster/status.ts";
import { API_VERSION, type Cluster, CLUSTERS, GROUP, IN_CLUSTER_APPROVED_BY } from "../../../shared/api/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createKubeClient } from "../../../shared/kube/client/mod.ts";
import { createApiHandler, inProcessTransport } from "../../generic/mod.ts";
import { servedKinds } from "../../served_kinds.ts";
import { MemoryStorage } from "../../storage/mod.ts";
import { openAdmission } from "./mod.ts";

Deno.test("a stored inCluster Cluster stays writable, with warnings until a permitted user approves it", async () => {
  const storage = new MemoryStorage();
  const key = { namespace: "team", name: "local" };
  const metadata = { ...key, uid: crypto.randomUUID(), generation: 1, creationTimestamp: "2026-01-01T00:00:00Z" };
  const stored = { apiVersion: API_VERSION, kind: "Cluster", metadata, spec: { inCluster: true } };
  await storage.create(`/${GROUP}/clusters/team/local`, JSON.stringify(stored));
  const admission = await openAdmission({
    storage,
    clock: systemClock,
    logger: silentLogger,
    authorizer: { authorize: async ({ name }, { verb }) => ({ allowed: verb !== "use" || name === "admin" }) },
  });
  const api = createApiHandler({ kinds: servedKinds(), storage, checkNamespaces: false, admit: admission.admit });
  const patch = async (name: string, body: object) => {
    const warnings: string[] = [];
    const client = createKubeClient(inProcessTransport(api, { name, groups: [] }));
    const cluster = await client.patch<Cluster>(CLUSTERS, key, { type: "merge", body }, {
      onWarning: (w) => warnings.push(w),
    });
    const conditions = computeStatus(cluster, { releases: 0 }, 0).conditions?.map(({ type }) => type);
    return [cluster.metadata.annotations?.[IN_CLUSTER_APPROVED_BY], warnings.length, conditions];
  };
  const approval = { metadata: { annotations: { [IN_CLUSTER_APPROVED_BY]: "yes" } } };
  assert.deepEqual(await patch("dev", { spec: { qps: 5 } }), [undefined, 1, ["InClusterUnapproved"]]);
  await assert.rejects(patch("dev", approval), { code: 403 });
  assert.deepEqual(await patch("admin", approval), ["admin", 0, []]);
  await api.close();
  await admission.close();
});
