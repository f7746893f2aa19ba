/** Passes every state of a Release to every reader, so that the readers differ only where they are meant to. */
import assert from "node:assert/strict";
import { kindDefinitions } from "../../apiserver/convoy/kinds.ts";
import type { StaleHistory } from "../../apiserver/middleware/stale_history.ts";
import { withStaleColumns } from "../../apiserver/middleware/stale_results.ts";
import { createTableFormat } from "../../apiserver/ui/app/fleet/model.ts";
import { buildReleaseReport, formatReleaseReport } from "../../cli/explain/release_report.ts";
import { allConditionsTrue } from "../../cli/demo/live_table.ts";
import { readSources } from "../../cli/wait/sources.ts";
import { exportReleaseConditions } from "../../controllers/common/mod.ts";
import { evaluateRolloutWait } from "../../shared/relations/mod.ts";
import { readMemberState } from "../../shared/releaseset/members/member_state.ts";
import { API_VERSION, type Release, releaseSpec, RESTORED } from "../../shared/api/mod.ts";
import {
  APPLIED_REASONS,
  describeNotReady,
  readReleaseState,
  readStaleness,
  showConditions,
  summarizeRelease,
} from "../../shared/api/state/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { createMetrics } from "../../shared/base/runtime/mod.ts";
import { assess } from "../../shared/cluster/health/mod.ts";
import type { Informer } from "../../shared/kube/client/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import { readFirstStatus } from "./commit_status.ts";

const OLD = `main@sha1:${"a".repeat(40)}`;
const NEW = `main@sha1:${"b".repeat(40)}`;
const TIME = "2026-01-01T00:00:00Z";
const NEXT = { renderRef: "r2", revision: NEW };

/** How a Release differs from one that has rolled out OLD at generation 2. */
interface Changes {
  /** `STATUS REASON`, optionally followed by an `observedGeneration`. An empty text omits the condition. */
  conditions?: Record<string, string>;
  metadata?: object;
  spec?: object;
  status?: object;
  /** The revision that the source has fetched. */
  fetched?: string;
  isHealthStale?: boolean;
}

function createRelease({ conditions, metadata, spec, status }: Changes): Release {
  const texts = {
    Applied: "True Applied",
    InSync: "True InSync",
    Healthy: "True Healthy",
    RolloutSucceeded: "True Succeeded",
    ...conditions,
  };
  return {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "web", namespace: "default", generation: 2, creationTimestamp: TIME, ...metadata },
    spec: releaseSpec.parse({ cluster: { name: "c1" }, source: { git: { repository: "apps", path: "web" } }, ...spec }),
    status: {
      observedGeneration: 2,
      conditions: Object.entries(texts).filter(([, text]) => text).map(([type, text]) => {
        const [status, reason, generation = 2] = text.split(" ");
        return { type, status, reason, message: "why", observedGeneration: +generation, lastTransitionTime: TIME };
      }),
      attemptedRevision: OLD,
      source: { revision: OLD },
      renderRef: "r1",
      renders: [{ renderRef: "r1", revision: OLD }],
      history: [{ renderRef: "r1", revision: OLD, result: "Succeeded" }],
      waves: [{ wave: 0, objects: 1, applied: 1, healthy: 1 }],
      ...status,
    },
  } as Release;
}

function createHeartbeats({ isHealthStale }: Changes): HeartbeatMonitor {
  const describeStale = (loop: string) => isHealthStale && loop === "health" ? "no heartbeat" : undefined;
  return { describeStale, onChange: () => () => {} } as unknown as HeartbeatMonitor;
}

function buildReport(release: Release, heartbeats = createHeartbeats({})): ReturnType<typeof buildReleaseReport> {
  const state = readReleaseState(release, readStaleness((loop) => heartbeats.describeStale(loop)));
  const details = { release, state, conditions: showConditions(state), inventory: undefined, objects: [], hooks: [] };
  return buildReleaseReport(details, undefined, () => "");
}

/** Returns the state words of `convoy status`, the API server's table, the Fleet page and the metrics. */
async function readOverviews(release: Release, heartbeats: HeartbeatMonitor): Promise<string[]> {
  const report = buildReport(release, heartbeats);
  const history = heartbeats as unknown as StaleHistory;
  const kind = withStaleColumns(kindDefinitions().find(({ kind }) => kind === "Release")!, history);
  const columns = kind.versions[0]!.columns!;
  const cells = columns.map(({ cell }) => cell?.(release as unknown as JsonObject, 0) ?? null);
  const [row] = createTableFormat().decode({ columnDefinitions: columns, rows: [{ cells, object: release }] });
  const metrics = createMetrics();
  exportReleaseConditions(metrics, { list: () => [release] } as unknown as Informer<Release>, heartbeats);
  const series = (await metrics.text()).matchAll(/^convoy_release_state\{.*state="(\w+)"\} 1$/gm);
  return [
    [...new Set([report.state, ...report.flags])].join(),
    String(cells[columns.findIndex(({ name }) => name === "State")]),
    row!.words.join(),
    [...series].map((match) => match[1]).join(),
  ];
}

/** Returns the results of `dependsOn`, a ReleaseSet, a commit status, `convoy wait` and the health rule. */
async function readDecisions(release: Release, heartbeats: HeartbeatMonitor, revision: string): Promise<string> {
  const state = readReleaseState(release, readStaleness((loop) => heartbeats.describeStale(loop)));
  const reached = (["RolledOut", "Applied"] as const).find((until) => !describeNotReady(state, until));
  const member = readMemberState(release);
  const isRolledOut = member.rolledOutAt !== undefined && !member.isUnconfirmed;
  const repository = { metadata: { namespace: "default", name: "apps" }, spec: {}, status: { artifact: { revision } } };
  const update = await readFirstStatus([release], { get: () => repository as never }, heartbeats);
  const source = await readSources({ get: async () => repository } as never, release);
  return [
    reached ?? "waits",
    member.isHeld ? "Held" : member.health + (isRolledOut ? "+" : ""),
    update?.commit.state ?? "none",
    Object.keys(evaluateRolloutWait(release, source, {}))[0],
    assess(release, { now: Date.parse(TIME) + 3_600_000 }).state,
  ].join(" ");
}

const EMPTY = { spec: { allowEmpty: true }, status: { waves: [] } };
const OBSERVED = { Applied: "Unknown ObserveOnly", RolloutSucceeded: "Unknown ObserveOnly" };
const resultsFor = (renderRef: string): object => ({ checkedRenderRef: renderRef, assessedRenderRef: renderRef });
const pending = (conditions: Record<string, string>, status: object = {}): Changes => ({
  conditions,
  status: { attemptedRevision: NEW, ...status },
  fetched: NEW,
});

/**
 * The overview, and then: the milestone reached for `dependsOn`, the health in a ReleaseSet (`+` if it counts as rolled
 * out), the commit status, `convoy wait`, and the health rule.
 */
const STATES: Record<string, [Changes, string, string]> = {
  "ready": [{}, "Ready", "RolledOut Succeeded+ Success done Healthy"],
  "empty, not assessed": [
    { ...EMPTY, conditions: { InSync: "", Healthy: "" } },
    "Ready",
    "RolledOut Succeeded+ Success done Healthy",
  ],
  "empty, with nothing to assess": [
    { ...EMPTY, conditions: { InSync: "Unknown NotChecked", Healthy: "Unknown NotAssessed" } },
    "Ready",
    "RolledOut Succeeded+ Success done Healthy",
  ],
  "scaled to zero": [
    { spec: { desiredState: "Suspended" } },
    "Paused,Stopped",
    "Applied Held Pending failed Suspended",
  ],
  "scaled to zero, with a Render that waits for a sync": [
    {
      ...pending({ Applied: "Unknown WaitingForSync", RolloutSucceeded: "Unknown WaitingForSync" }, { next: NEXT }),
      spec: { desiredState: "Suspended", syncPolicy: "Manual" },
    },
    "Waiting,Stopped,Behind",
    "waits Held Pending pending Suspended",
  ],
  "new spec not reconciled": [
    { metadata: { generation: 3 } },
    "Stale",
    "waits Progressing Pending pending Progressing",
  ],
  "new spec not assessed": [
    { conditions: { Healthy: "True Healthy 1" } },
    "Stale",
    "Applied Progressing+ Pending done Progressing",
  ],
  "health not reported": [{ conditions: { Healthy: "" } }, "Waiting", "Applied Progressing+ Pending done Progressing"],
  "Healthy describes the previous Render": [
    { status: { waves: [{ wave: 0, objects: 2, applied: 2, healthy: 1 }] } },
    "Waiting",
    "Applied Progressing+ Pending done Progressing",
  ],
  // A ReleaseSet checks the heartbeats in its planner, and a health rule sees only the object.
  "health loop down": [{ isHealthStale: true }, "Stale", "Applied Succeeded+ Pending done Healthy"],
  "cluster unreachable": [
    { conditions: { Applied: "Unknown ClusterUnreachable", Healthy: "Unknown ClusterUnreachable" } },
    "Failing",
    "waits Progressing+ Pending pending Progressing",
  ],
  "cluster unreachable after a commit that failed to render": [
    pending({ Applied: "Unknown ClusterUnreachable" }),
    "Failing",
    "waits Progressing Pending pending Progressing",
  ],
  "drifted": [
    { conditions: { InSync: "False Drifted" } },
    "Drifted",
    "RolledOut Succeeded+ Success done Healthy",
  ],
  "degraded after the rollout": [
    { conditions: { Healthy: "False Degraded" } },
    "Failing",
    "Applied Failed+ Failure done Degraded",
  ],
  "rolling out": [
    { conditions: { RolloutSucceeded: "Unknown Progressing" } },
    "Waiting",
    "Applied Progressing Pending pending Progressing",
  ],
  "rollout failed": [
    { conditions: { RolloutSucceeded: "False TimedOut" } },
    "Failing",
    "Applied Failed Failure failed Degraded",
  ],
  "new commit fails to render": [
    pending({ Applied: "False RenderFailed" }),
    "Failing,Behind",
    "waits Failed Failure failed Degraded",
  ],
  "new spec fails to render": [
    { conditions: { Applied: "False RenderFailed" } },
    "Failing",
    "waits Failed Failure failed Degraded",
  ],
  "new commit waits for a dependency": [
    pending({ Applied: "Unknown WaitingForDependency" }, { next: NEXT }),
    "Waiting,Behind",
    "waits Progressing Pending pending Progressing",
  ],
  "new commit waits for a sync": [
    pending({ Applied: "Unknown WaitingForSync", RolloutSucceeded: "Unknown WaitingForSync" }, { next: NEXT }),
    "Waiting,Behind",
    "waits Progressing Pending pending Suspended",
  ],
  "paused behind its source": [
    { conditions: { Applied: "Unknown Suspended" }, spec: { suspend: true }, status: { next: NEXT }, fetched: NEW },
    "Paused,Behind",
    "waits Held Pending failed Suspended",
  ],
  "pinned behind its source": [
    { spec: { pin: { revision: OLD } }, status: { pin: { revision: OLD }, next: NEXT }, fetched: NEW },
    "Ready,Pinned,Behind",
    "RolledOut Held Pending done Healthy",
  ],
  "mutated": [
    { status: { mutations: [{ name: "fix", objects: 1 }] } },
    "Ready,Mutated",
    "RolledOut Succeeded+ Success done Healthy",
  ],
  "retired": [
    { conditions: { Applied: "Unknown Retired" }, spec: { desiredState: "Retired" } },
    "Paused,Retired",
    "waits Held none failed Suspended",
  ],
  "observed and matching": [
    { conditions: OBSERVED, spec: { observeOnly: true } },
    "Ready,Observed,Matching",
    "RolledOut None none failed Healthy",
  ],
  "observed, with results for the previous commit": [
    { conditions: OBSERVED, spec: { observeOnly: true }, status: { next: NEXT, ...resultsFor("r1") } },
    "Waiting,Observed",
    "waits None none failed Progressing",
  ],
  "observed, with results for the newest commit": [
    { conditions: OBSERVED, spec: { observeOnly: true }, status: { next: NEXT, ...resultsFor("r2") } },
    "Ready,Observed,Matching",
    "RolledOut None none failed Healthy",
  ],
  "rolled out, with results for the previous Render": [
    { conditions: { InSync: "False Drifted" }, status: resultsFor("r0") },
    "Waiting",
    "Applied Progressing+ Pending done Progressing",
  ],
  "observed and differing": [
    { conditions: { ...OBSERVED, InSync: "False Drifted" }, spec: { observeOnly: true } },
    "Differing,Observed",
    "RolledOut None none failed Healthy",
  ],
  "observed and not compared": [
    { conditions: { ...OBSERVED, InSync: "", Healthy: "" }, spec: { observeOnly: true } },
    "Waiting,Observed",
    "waits None none failed Progressing",
  ],
  "restored from a backup": [
    { metadata: { annotations: { [RESTORED]: '{"revision":1}' } } },
    "Stale",
    "waits Progressing Pending pending Progressing",
  ],
};

const UNRENDERED = { Applied: "False RenderFailed" };
const CRASH = { Healthy: "False Degraded" };
const OBSERVED_APPLICATIONS: [conditions: Record<string, string>, degraded: number, state: string, cause: string][] = [
  [CRASH, 1, "Failing,Observed,Matching", "Degraded"],
  [{ ...CRASH, InSync: "False Drifted" }, 0, "Failing,Observed,Differing", "Degraded"],
  [{ InSync: "False ManifestRejected" }, 0, "Failing,Observed,Differing", "ManifestRejected"],
  [{ Applied: "Unknown ClusterUnreachable" }, 0, "Failing,Observed", "ClusterUnreachable"],
  [UNRENDERED, 0, "Uncompared,Observed", "RenderFailed"],
  [{ Applied: "False ClusterNotFound" }, 0, "Uncompared,Observed", "ClusterNotFound"],
  [{ InSync: "Unknown CheckFailed" }, 0, "Uncompared,Observed", "CheckFailed"],
  [{ ...CRASH, Applied: "False SourceFailed" }, 1, "Failing,Observed", "Degraded"],
  // If the render fails, a degraded object does not make the Release `Failing`. Argo CD or Flux may have deployed a
  // commit that renames the objects, so the degraded object may be obsolete.
  [{ ...CRASH, ...UNRENDERED }, 0, "Uncompared,Observed", "RenderFailed"],
];

Deno.test("an error of Convoy is no failure of an application that another tool deploys, and hides none", async () => {
  const convertedFrom = { tool: "Flux", kind: "HelmRelease", namespace: "shop", name: "web" };
  for (const [conditions, degraded, state, cause] of OBSERVED_APPLICATIONS) {
    const release = createRelease({
      conditions: { ...OBSERVED, ...conditions },
      spec: { observeOnly: true, convertedFrom },
      status: { healthSummary: { degraded } },
    });
    assert.deepEqual(await readOverviews(release, createHeartbeats({})), Array(4).fill(state));
    assert.equal(summarizeRelease(readReleaseState(release)).cause!.reason, cause);
  }
});

for (const [name, [changes, overview, decisions]] of Object.entries(STATES)) {
  Deno.test(`every reader agrees on a Release: ${name}`, async () => {
    const release = createRelease(changes);
    const heartbeats = createHeartbeats(changes);
    assert.deepEqual(await readOverviews(release, heartbeats), Array(4).fill(overview));
    assert.equal(await readDecisions(release, heartbeats, changes.fetched ?? OLD), decisions);
    if (!changes.isHealthStale) assert.equal(allConditionsTrue(release), overview.startsWith("Ready"));
  });
}

Deno.test("no reader takes the results of the previous Render for a success while Applied is not True", async () => {
  for (const [reason, { status }] of Object.entries(APPLIED_REASONS)) {
    if (status === "True") continue;
    const release = createRelease(pending({ Applied: `${status} ${reason}` }));
    const decisions = await readDecisions(release, createHeartbeats({}), NEW);
    assert.doesNotMatch(decisions, /RolledOut|Applied|Succeeded|\+|Success|done|Healthy/, `${reason}: ${decisions}`);
    assert.notEqual(buildReport(release).state, "Ready", reason);
  }
});

Deno.test("convoy wait does not accept a stopped Release while a newer Render waits for a sync", () => {
  const release = createRelease(STATES["scaled to zero, with a Render that waits for a sync"]![0]);
  assert.match(JSON.stringify(evaluateRolloutWait(release, undefined, { revision: OLD })), /failed.*scaled to zero/);
});

Deno.test("convoy status suggests a rollback for a failed upgrade, but not for a failed rollback", () => {
  const suggest = (action: string): string[] => {
    const history = [{ renderRef: "r0", result: "Succeeded" }, { renderRef: "r1", action, result: "TimedOut" }];
    const release = createRelease({ conditions: { RolloutSucceeded: "False TimedOut" }, status: { history } });
    return buildReport(release).next.map(({ command }) => command);
  };
  assert.deepEqual(suggest("Upgrade"), ["convoy tree web", "convoy rollback web"]);
  assert.deepEqual(suggest("Rollback"), ["convoy tree web"]);
});

Deno.test("convoy status reports input without effect and unverified objects", () => {
  const mutations = [{ name: "fix", objects: 0, message: "matches no object" }];
  const status = { warnings: ["values.typo is not used"], mutations, healthSummary: { healthy: 3, unverified: 2 } };
  const report = buildReport(createRelease({ status }));
  assert.match(
    formatReleaseReport(report, false),
    /Warning: +values.typo is not used\nWarning: +Mutation fix: matches no object\nUnverified: +2 objects /,
  );
});
