import assert from "node:assert/strict";
import { type Release, SET_REVISION } from "../../api/mod.ts";
import { planRemoval, type RemovalInput } from "./removal.ts";

const NOW = Date.UTC(2026, 0, 1);
const MIN = 60_000;
const release = (name: string, metadata: object = {}) =>
  ({
    metadata: { name, annotations: { [SET_REVISION]: "1" }, ...metadata },
    spec: { cluster: { name } },
  }) as unknown as Release;
const spec = { onUnmatch: "Delete", maxDelete: "10%", deletionDelay: "5m", suspend: false } as const;
const clusters = (n: number) => Array.from({ length: n }, (_, i) => `c${i}`);
const since = (minutes: number, count = 1) => ({
  count,
  releases: ["a", "b", "c"].slice(0, count),
  since: new Date(NOW - minutes * MIN).toISOString(),
  waitedSeconds: minutes * 60,
  id: "",
});

const run = (overrides: Partial<RemovalInput>) => {
  const removal = planRemoval({
    spec,
    unmatched: [release("a")],
    matched: clusters(9),
    selected: clusters(9),
    before: since(6),
    measure: (checkpointMs = 0) => checkpointMs,
    now: NOW,
    ...overrides,
  });
  return {
    deletes: removal.delete.map((r) => r.metadata.name),
    blocked: removal.blocked !== undefined,
    in: removal.requeueAt === undefined ? undefined : (removal.requeueAt - NOW) / MIN,
    status: removal.status,
  };
};
const summarize = (overrides: Partial<RemovalInput>) => {
  const { status: _, ...rest } = run(overrides);
  return rest;
};
const nothing = { deletes: [], blocked: false, in: undefined };

Deno.test("planRemoval() deletes up to maxDelete Releases after deletionDelay", () => {
  assert.deepEqual(summarize({}), { ...nothing, deletes: ["a"] });
  assert.deepEqual(summarize({ before: undefined }), { ...nothing, in: 5 });
  assert.deepEqual(summarize({ before: since(2) }), { ...nothing, in: 3 });
  assert.deepEqual(summarize({ unmatched: [] }), nothing);
});

Deno.test("planRemoval() deletes nothing with Keep, while suspended, or if the set never wrote the Release", () => {
  assert.deepEqual(summarize({ spec: { ...spec, onUnmatch: "Keep" } }), nothing);
  assert.deepEqual(summarize({ spec: { ...spec, suspend: true } }), nothing);
  assert.deepEqual(summarize({ unmatched: [release("a", { annotations: {} })] }), nothing);
});

Deno.test("planRemoval() counts clusters that leave one after another together", () => {
  const unmatched = ["a", "b", "c"].map((n) => release(n));
  // An additional unmatched Release restarts the delay for all of them.
  assert.deepEqual(summarize({ unmatched, matched: clusters(97), before: since(60, 2) }), { ...nothing, in: 5 });
  assert.deepEqual(summarize({ unmatched, matched: clusters(9), before: since(60, 3) }), { ...nothing, blocked: true });
});

Deno.test("planRemoval() requires a matching approval to delete all Releases", () => {
  const all = { matched: [], spec: { ...spec, maxDelete: "100%" } } as const;
  const pending = run(all);
  assert.deepEqual([pending.deletes, pending.blocked], [[], true]);
  const approvals = { deletion: { id: pending.status!.id } };
  assert.deepEqual(run({ ...all, spec: { ...spec, approvals } }).deletes, ["a"]);
  assert.deepEqual(run({ spec: { ...spec, maxDelete: 0, approvals } }).deletes, []);
});

Deno.test("planRemoval() honors an approval after a crash during the deletion", () => {
  const unmatched = ["a", "b", "c"].map((n) => release(n));
  const matched = clusters(2);
  const approvals = { deletion: { id: run({ unmatched, matched }).status!.id } };
  const rest = [release("b", { deletionTimestamp: "2026-01-01T00:00:00Z" }), release("c")];
  assert.deepEqual(run({ unmatched: rest, matched, spec: { ...spec, approvals } }).deletes, ["c"]);
});

Deno.test("planRemoval() does not reuse an approval when the same clusters leave again", () => {
  const pending = run({ matched: [], before: undefined });
  const approvals = { deletion: { id: pending.status!.id } };
  const approved = { matched: [], spec: { ...spec, approvals } } as const;
  assert.deepEqual(run({ ...approved, before: pending.status, now: NOW + MIN }).deletes, ["a"]);
  // A year later, the labels of all Clusters are removed by mistake.
  const later = { ...approved, unmatched: ["a", "b", "c"].map((n) => release(n)), now: NOW + 525_600 * MIN };
  assert.deepEqual(summarize({ ...later, before: undefined }), { ...nothing, blocked: true });
});

Deno.test("planRemoval() restarts the delay when one cluster returns and another leaves", () => {
  assert.deepEqual(summarize({ unmatched: [release("b")] }), { ...nothing, in: 5 });
  const many = Array.from({ length: 25 }, (_, i) => `r${String(i).padStart(2, "0")}`);
  const runWith = (names: string[], matched: string[], before?: RemovalInput["before"], now = NOW - 6 * MIN) =>
    run({ unmatched: names.map((n) => release(n)), matched, before: before && { ...before, waitedSeconds: 360 }, now });
  const first = runWith(many, clusters(400));
  assert.deepEqual(runWith(many, clusters(400), first.status, NOW).deletes.length, 25);
  assert.deepEqual(runWith([...many.slice(0, 24), "r99"], [...clusters(399), "c24"], first.status, NOW).deletes, []);
});

Deno.test("planRemoval() restarts the delay when the cluster of a removed item leaves, but not when another joins", () => {
  const before = run({ selected: ["a", "b"] }).status;
  assert.deepEqual(summarize({ before, selected: ["b"] }), { ...nothing, in: 5 });
  assert.deepEqual(run({ before, selected: ["a", "b", "c"] }).deletes, ["a"]);
});

Deno.test("planRemoval() counts terminating Releases toward maxDelete, but not those that the set never wrote", () => {
  const terminating = release("a", { deletionTimestamp: "2026-01-01T00:00:00Z" });
  const blocked = planRemoval({
    spec: { ...spec, maxDelete: 1 },
    unmatched: [terminating, release("b")],
    matched: clusters(9),
    selected: clusters(9),
    before: since(6, 2),
    measure: (checkpointMs = 0) => checkpointMs,
    now: NOW,
  }).blocked?.message;
  assert.match(
    blocked!,
    /^1 Release would be deleted, .*; spec\.maxDelete allows 1, and 1 are being deleted\. .* data in them\. Correct/,
  );
  const labeled = release("b", { annotations: {} });
  const unmatched = [release("a"), labeled];
  assert.deepEqual(summarize({ spec: { ...spec, maxDelete: 1 }, unmatched, before: since(6, 2) }).deletes, ["a"]);
});

Deno.test("planRemoval() requires a new approval after a restore", () => {
  const approve = (id: string) => ({ ...spec, approvals: { deletion: { id } } }) as RemovalInput["spec"];
  const { status: before, ...first } = run({ restored: true, spec: approve(run({}).status!.id) });
  assert.deepEqual(first, { ...nothing, blocked: true });
  assert.deepEqual(summarize({ before, now: NOW + 60 * MIN }), first);
  assert.deepEqual(run({ before, spec: approve(before!.id) }).deletes, ["a"]);
});
