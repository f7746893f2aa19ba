import assert from "node:assert/strict";
import { API_VERSION, type Cluster, CLUSTERS, GROUP } from "../../../shared/api/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createKubeClient } from "../../../shared/kube/client/mod.ts";
import { createApiHandler, inProcessTransport } from "../../generic/mod.ts";
import { servedKinds } from "../../served_kinds.ts";
import { MemoryStorage } from "../../storage/mod.ts";
import { openAdmission } from "./mod.ts";

interface Limit {
  qps?: number | null;
  burst?: number | null;
}
type Verb = "replace" | "apply" | "patch";

const FORMER = { qps: 50, burst: 100 };
const CASES: [stored: Limit, verb: Verb, sent: Limit, result: Limit, warning?: RegExp][] = [
  [FORMER, "replace", {}, FORMER, /were preserved: .*"qps":null,"burst":null/],
  [FORMER, "apply", {}, FORMER, /were preserved/],
  [FORMER, "patch", {}, FORMER],
  [FORMER, "replace", { qps: 200 }, { qps: 200, burst: 100 }],
  [{ qps: 50, burst: 5 }, "replace", { burst: 5 }, { qps: 50, burst: 5 }],
  [FORMER, "patch", { qps: null, burst: null }, {}],
  [FORMER, "patch", { qps: null }, { burst: 100 }, /spec.burst still limits requests to 50 per second/],
  [{ qps: 20, burst: 100 }, "replace", {}, {}],
  [{ qps: 50 }, "apply", {}, {}],
  [{}, "replace", {}, {}],
  [{}, "apply", { qps: 5 }, { qps: 5 }],
];

for (const [stored, verb, sent, result, warning] of CASES) {
  const [before, body, after] = [stored, sent, result].map((limit) => JSON.stringify(limit));
  Deno.test(`a Cluster with ${before} has ${after} after the ${verb} of ${body}`, async () => {
    const storage = new MemoryStorage();
    const key = { namespace: "team", name: "prod" };
    const base = { kubeconfigSecretRef: { name: "prod", key: "kubeconfig" }, inCluster: false, suspend: false };
    const build = (limit: Limit, metadata = {}) =>
      ({
        apiVersion: API_VERSION,
        kind: "Cluster",
        metadata: { ...key, ...metadata },
        spec: { ...base, ...limit },
      }) as Cluster;
    // The applier owns the limit, as after a change from client-side to server-side apply.
    const fieldsV1 = { "f:spec": Object.fromEntries(Object.keys(stored).map((field) => [`f:${field}`, {}])) };
    const owner = { manager: "kubectl", operation: "Apply", apiVersion: API_VERSION, fieldsType: "FieldsV1", fieldsV1 };
    const metadata = { uid: "1", generation: 1, creationTimestamp: "2026-01-01T00:00:00Z", managedFields: [owner] };
    await storage.create(`/${GROUP}/clusters/team/prod`, JSON.stringify(build(stored, metadata)));
    const { admit, close } = await openAdmission({ storage, clock: systemClock, logger: silentLogger });
    const api = createApiHandler({ kinds: servedKinds(), storage, checkNamespaces: false, admit });
    const client = createKubeClient(inProcessTransport(api, { name: "admin", groups: [] }));
    const warnings: string[] = [];
    const options = { fieldManager: "kubectl", onWarning: (text: string) => warnings.push(text) };
    const { resourceVersion } = (await client.get(CLUSTERS, key)).metadata;

    const cluster = verb === "replace"
      ? await client.update(CLUSTERS, build(sent, { resourceVersion }), options)
      : await client.patch<Cluster>(
        CLUSTERS,
        key,
        { type: verb === "apply" ? verb : "merge", body: build(sent) },
        options,
      );
    assert.deepEqual(cluster.spec, build(result).spec);
    assert.equal(cluster.metadata.generation, before === after ? 1 : 2);
    assert.match(warnings.filter((text) => text.includes("spec.burst")).join(), warning ?? /^$/);
    await api.close();
    await close();
  });
}
