/** Tests promotion from a canary whose Pods run on a real kubelet. Production is simulated. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { DEPLOYMENTS, NS, startSystem } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import { PodCluster, podClusterSkipReason } from "../../support/node/pod_cluster.ts";

const KEY = { namespace: NS, name: "web" };
const IMAGE = "localhost/pod-evidence:1";
const STAYS_UP = "trap 'exit 0' TERM; sleep 999999999 & wait";
const skipReason = podClusterSkipReason();

function app(version: string, script: string, fields: object = {}): Record<string, string> {
  const template = {
    metadata: { labels: { app: "web", version } },
    spec: {
      terminationGracePeriodSeconds: 1,
      containers: [{ name: "app", image: IMAGE, command: ["/bin/sh", "-c", script], ...fields }],
    },
  };
  const spec = { selector: { matchLabels: { app: "web" } }, template };
  const metadata = { ...KEY, labels: { version } };
  return { "web/app.yaml": JSON.stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata, spec }) };
}

const readVersion = async (client: KubeClient) => (await client.get(DEPLOYMENTS, KEY)).metadata.labels?.["version"];
const until = <T>(on: string, check: () => Promise<T>) => eventually(check, { timeout: 180_000, every: 250, on });

Deno.test(
  `promotion relies on real Pods${skipReason ? ` (skipped: ${skipReason})` : ""}`,
  { ignore: !!skipReason },
  async (t) => {
    await using canary = await PodCluster.start();
    await canary.loadBusyboxImage(IMAGE);
    await using system = await startSystem({ clusters: ["prod"], hasRealSettling: true });
    using stack = new DisposableStack();
    const prod = stack.adopt(await system.cluster("prod").client(), (client) => client.close());
    await system.addCluster("canary", await Deno.readTextFile(canary.node.kubeconfig));
    const applySet = (step: object) =>
      system.apply(RELEASE_SETS, {
        apiVersion: API_VERSION,
        kind: "ReleaseSet",
        metadata: KEY,
        spec: {
          clusters: { names: ["canary", "prod"] },
          template: { spec: { source: { git: { repository: "apps", path: "web" } } } },
          strategy: { onFailure: "Rollback", steps: [{ clusters: { names: ["canary"] }, ...step }, { soak: "1s" }] },
        },
      });
    const readSteps = async () => (await system.client.get<ReleaseSet>(RELEASE_SETS, KEY)).status?.steps ?? [];
    await system.repository.commit(app("1", STAYS_UP));
    await system.addRepository();
    await applySet({ soak: "1s" });
    await until("the installation", async () => (await readSteps())[1]?.state === "Done");

    await t.step("a version that crashes after eight seconds never reaches production", async () => {
      await applySet({});
      await system.repository.commit(app("2", "sleep 8; exit 1"));
      await until(
        "the rollback",
        async () => (await readSteps())[0]?.state === "RolledBack" && await readVersion(canary.client) === "1",
      );
      assert.equal((await prod.get(DEPLOYMENTS, KEY)).metadata.generation, 1);
      const crashed = (await system.release("web-canary")).status!.history![1]!;
      assert.equal(crashed.result, "Failed");
      assert.match(crashed.message!, /crashed with exit code 1/);
    });

    await t.step("a good version passes its soak while the canary is scaled", async () => {
      await applySet({ soak: "40s" });
      const readinessProbe = {
        exec: { command: ["/bin/sh", "-c", "true"] },
        initialDelaySeconds: 4,
        periodSeconds: 2,
        timeoutSeconds: 30,
      };
      await system.repository.commit(app("3", STAYS_UP, { readinessProbe }));
      await until(
        "the soak",
        async () => await readVersion(canary.client) === "3" && (await readSteps())[0]?.state === "Soaking",
      );
      const starts = new Set<string>();
      await until("the promotion", async () => {
        const soak = (await readSteps())[0]?.soak;
        if (soak) {
          starts.add(soak.startedAt);
          const replicas = [2, 3, 1, 2][Math.floor(soak.seconds / 10)] ?? 2;
          await canary.client.patch(DEPLOYMENTS, KEY, { type: "merge", body: { spec: { replicas } } });
        }
        return await readVersion(prod) === "3";
      });
      assert.equal(starts.size, 1, "the soak was restarted");
    });
  },
);
