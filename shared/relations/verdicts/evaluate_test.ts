/** Tests Release states that are too short-lived to observe reliably in a running system. */
import assert from "node:assert/strict";
import type { SourceState } from "./observation.ts";
import { matchesRevision, type Release, SYNC_REQUESTED_AT } from "../../api/mod.ts";
import { evaluateRolloutWait, type Expectation } from "./evaluate.ts";

const OLD = `main@sha1:${"a".repeat(40)}`;
const NEW = `main@sha1:${"b".repeat(40)}`;

interface State {
  applied?: string;
  rollout?: string;
  metadata?: object;
  spec?: object;
  status?: object;
  source?: object;
}

/** Evaluates a Release that has rolled out OLD, with the given differences. */
function evaluate(state: State, expected: Expectation = {}): string {
  const conditions = [
    `Applied ${state.applied ?? "True Applied"}`,
    `RolloutSucceeded ${state.rollout ?? "True Succeeded"}`,
  ]
    .map((text) => text.split(" "))
    .map(([type, status, reason]) => ({ type, status, reason, message: "why", observedGeneration: 1 }));
  const release = {
    metadata: { name: "web", generation: 1, ...state.metadata },
    spec: { source: {}, ...state.spec },
    status: {
      conditions,
      attemptedRevision: OLD,
      source: { revision: OLD },
      history: [{ revision: OLD }],
      ...state.status,
    },
  } as unknown as Release;
  const source = { title: "GitRepository apps", revision: OLD, object: { spec: {} }, ...state.source } as SourceState;
  const result = evaluateRolloutWait(
    release,
    { generators: new Map(), states: new Map([["revision", source]]) },
    expected,
  );
  return "failed" in result ? result.failed : Object.keys(result)[0]!;
}

Deno.test("evaluateRolloutWait(): results that predate the spec, the sync request or the revision do not count", () => {
  assert.equal(evaluate({}), "done");
  for (const old of [{}, { rollout: "False Failed" }, { applied: "False RenderFailed" }]) {
    assert.equal(evaluate({ ...old, metadata: { generation: 2 } }), "pending");
    assert.equal(evaluate({ ...old, metadata: { annotations: { [SYNC_REQUESTED_AT]: "now" } } }), "pending");
    assert.equal(evaluate({ ...old, source: { revision: NEW } }), "pending");
    assert.equal(evaluate({ ...old, source: { pending: "not fetched" } }), "pending");
    assert.equal(evaluate(old, { revision: NEW }), "pending");
    const queued = { ...old, applied: "Unknown WaitingForClusterWave", status: { attemptedRevision: NEW } };
    assert.equal(evaluate(queued, { revision: NEW }), "pending");
  }
});

Deno.test("evaluateRolloutWait(): names the cause of a delay", () => {
  const delayed = { type: "Delayed", status: "True", reason: "WaitingForWorker", message: "busy" };
  const applied = { type: "Applied", status: "True", reason: "Applied", message: "", observedGeneration: 1 };
  for (const conditions of [[delayed], [applied, delayed]]) {
    const metadata = { name: "web", generation: 1, annotations: { [SYNC_REQUESTED_AT]: "now" } };
    const release = { metadata, spec: { source: {} }, status: { conditions } } as unknown as Release;
    assert.match(JSON.stringify(evaluateRolloutWait(release, undefined, {})), /"pending":.*WaitingForWorker: busy/);
  }
});

Deno.test("evaluateRolloutWait(): fails when waiting cannot help", () => {
  assert.match(evaluate({ applied: "Unknown Suspended" }), /not applied: Suspended/);
  assert.match(evaluate({ spec: { desiredState: "Suspended" } }), /scaled to zero/);
  assert.match(
    evaluate({ source: { object: { spec: { suspend: true } } } }, { newest: true }),
    /apps: it is suspended/,
  );
  assert.match(evaluate({ applied: "False ClusterNotFound" }, { revision: NEW }), /ClusterNotFound/);
  const missing = { applied: "False SourceFailed", spec: { source: { chart: { version: "9.0.0" } } } };
  assert.match(evaluate(missing, { revision: "9.0.0" }), /SourceFailed/);
});

Deno.test("matchesRevision(): hashes match by prefix, versions only in full", () => {
  const revision = "1.2.10@sha256:abcdef0123";
  for (const expected of [revision, "1.2.10", "v1.2.10", "abcdef0", "ABCDEF01", "sha256:abcdef0123"]) {
    assert.ok(matchesRevision(revision, expected), expected);
  }
  for (const expected of ["", "1.2.1", "1.2", "abcdef", "bcdef01", "abcdef01234", "1.2.10@sha256:0000000"]) {
    assert.ok(!matchesRevision(revision, expected), expected);
  }
});
