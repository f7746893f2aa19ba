/** Checks the status size and the caching of a ReleaseSet with 1,000 clusters. */
import assert from "node:assert/strict";
import { type Cluster, type Release, RELEASE_SET, type ReleaseSet, SET_REVISION } from "../../shared/api/mod.ts";
import { planRollout } from "./plan/plan.ts";
import { nextStatus } from "./status.ts";
import { observeMembers } from "./observe/members.ts";
import { groupByCluster } from "./observe/cluster_state.ts";
import { type DesiredRelease, ResolvedReleaseSet } from "../common/release_set/mod.ts";

const NOW = Date.UTC(2026, 0, 1);
const TIME = "2025-12-31T00:00:00Z";
const condition = (type: string, status: string, message = "") => ({
  type,
  status,
  reason: "Test",
  message,
  observedGeneration: 1,
  lastTransitionTime: TIME,
});

const set = {
  metadata: { name: "web", namespace: "default", generation: 1 },
  spec: {
    clusters: { selector: { matchLabels: { env: "prod" } } },
    template: {
      spec: {
        source: { git: { repository: "apps", path: "web" } },
        render: { helm: { values: { a: [1, 2, { b: "c" }] } } },
      },
    },
    overrides: [{ clusters: { selector: { matchLabels: { env: "prod" } } }, spec: { timeout: "7m" } }],
    strategy: {
      maxUnavailable: "25%",
      onFailure: "Continue",
      unreachableTimeout: "10m",
      steps: Array.from({ length: 20 }, (_, i) => ({ name: `step-${i}`, upTo: `${5 * (i + 1)}%`, approval: "None" })),
    },
    onUnmatch: "Keep",
  },
} as unknown as ReleaseSet;

Deno.test("ReleaseSet: the status stays small with 1,000 clusters, and unchanged clusters are not recomputed", () => {
  const clusters = Array.from({ length: 1000 }, (_, i) =>
    ({
      metadata: { name: `cluster-${String(i).padStart(4, "0")}`, namespace: "default", labels: { env: "prod" } },
      spec: {},
      status: { conditions: [condition("Reachable", "True")] },
    }) as unknown as Cluster);
  const desired = new ResolvedReleaseSet(set, new Map());
  const resolve = () => desired.resolve(clusters) as DesiredRelease[];
  const releases = resolve().map(({ cluster, content }, i) => {
    assert.ok("digest" in content, JSON.stringify(content));
    const conditionStatus = i % 2 ? "True" : "False";
    return {
      metadata: {
        name: `web-${cluster.metadata.name}`,
        namespace: "default",
        generation: 1,
        labels: { [RELEASE_SET]: "web" },
        annotations: { [SET_REVISION]: content.digest },
      },
      spec: structuredClone(content.spec),
      status: {
        conditions: ["Applied", "RolloutSucceeded", "Healthy"].map((t) =>
          condition(t, conditionStatus, "why ".repeat(500))
        ),
      },
    } as unknown as Release;
  });
  const computeStatus = () => {
    const members = groupByCluster(
      observeMembers({
        checkGrant: () => undefined,
        set,
        desired: resolve(),
        pins: new Map(),
        releases,
        release: () => undefined,
        written: new Map(),
        rejected: new Map(),
        now: NOW,
      }).members,
    );
    const input = { members, now: NOW, startedAt: NOW, done: [], approved: 0, suspended: false, opensAt: NOW };
    const plan = planRollout({ ...input, strategy: set.spec.strategy });
    return nextStatus(set, {
      revision: desired.revision,
      sources: [],
      startedAt: NOW,
      members,
      plan,
      removal: { delete: [] },
      now: NOW,
    });
  };
  const status = computeStatus();
  assert.deepEqual([status.clusters?.total, status.clusters?.failed, status.clusters?.succeeded], [1000, 500, 500]);
  assert.equal(status.problems?.length, 20);
  assert.ok(JSON.stringify(status).length < 20_000, `${JSON.stringify(status).length} characters`);
  // Unchanged Clusters reuse their cached desired state.
  const before = resolve();
  assert.deepEqual(computeStatus(), status);
  assert.ok(resolve().every((release, i) => release === before[i]));
});
