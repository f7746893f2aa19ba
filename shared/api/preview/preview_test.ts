import assert from "node:assert/strict";
import { SET_NEXT } from "../metadata_keys.ts";
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { collectSetDiff, type DiffReader, listApprovedSteps, listImageChanges } from "./mod.ts";

const NO_CHANGES: DiffReader = { json: () => Promise.resolve({ objects: [] }), text: () => Promise.resolve("") };

function createSet(pending: object, reason = "WaitingForApproval", generation = 1): ReleaseSet {
  const status = {
    observedGeneration: 1,
    conditions: [{ type: "RolloutSucceeded", reason }],
    finalStep: { step: 1, pending: { revision: "abc", updates: 0, installs: 0, removals: 0, ...pending } },
  };
  return { metadata: { generation }, spec: { strategy: {} }, status } as never;
}

function createRelease(name: string, preview: object = {}): Release {
  return {
    metadata: { name, generation: 1, annotations: { [SET_NEXT]: "abc/1" } },
    spec: { cluster: { name } },
    status: { setPreview: { setRevision: "abc", generation: 1, renderRef: "sha256-1", complete: true, ...preview } },
  } as never;
}

Deno.test("a set has no changes only if every outdated Release has a current and complete preview", async () => {
  const one = createSet({ updates: 1 });
  const forbidden = { ...NO_CHANGES, json: () => Promise.reject(new Error("forbidden")) };
  const cases: [string, ReleaseSet, object | undefined, DiffReader?][] = [
    ["Unchanged", one, {}],
    ["Changed", createSet({ removals: 1 }), undefined],
    ["Changed", one, { settings: [{ path: "/spec/prune" }] }],
    ["Unknown", one, undefined],
    ["Unknown", createSet({ installs: 1 }), undefined],
    ["Unknown", createSet({ installs: 1, previewRef: "sha256-2" }), undefined, forbidden],
    ["Unknown", one, { setRevision: "older" }],
    ["Unknown", one, { generation: 0 }],
    ["Unknown", one, { baseRenderRef: "sha256-0" }],
    ["Unknown", one, { complete: false, warning: "the source moves" }],
    ["Unknown", one, {}, forbidden],
    ["Unknown", createSet({ updates: 1 }, "WaitingForSource"), {}],
    ["Unknown", createSet({ updates: 1 }, "WaitingForApproval", 2), {}],
  ];
  for (const [index, [expected, set, preview, reader = NO_CHANGES]] of cases.entries()) {
    const { result } = await collectSetDiff(set, preview ? [createRelease("eu", preview)] : [], reader);
    assert.equal(result, expected, `case ${index}`);
  }
});

Deno.test("added objects are grouped by their content", async () => {
  const objects = [{ group: "", kind: "ConfigMap", namespace: "", name: "a", change: "Added" }];
  const { revisions } = await collectSetDiff(
    createSet({ updates: 3 }),
    ["a1", "b1", "b2"].map((n) => createRelease(n)),
    {
      json: () => Promise.resolve({ objects }),
      text: ({ name }) => Promise.resolve(`--- /dev/null\n+++ a\t${name}\n@@ -0,0 +1 @@\n+${name[0]}\n`),
    },
  );
  assert.deepEqual(revisions[0]!.groups.map(({ releases }) => releases.map(({ name }) => name)), [["b1", "b2"], [
    "a1",
  ]]);
});

Deno.test("a revision does not bring the newer commits or versions that its source has returned from", async () => {
  const commit = (revision: string): object => ({ kind: "GitRepository", revision });
  const chart = (version: string): object => ({ kind: "HelmRegistry", revision: `${version}@sha256:a` });
  const cases: [count: number, awaited: object, between: object][] = [
    [2, commit("main@sha1:c"), commit("main@sha1:b")],
    [1, commit("sha1:b"), commit("main@sha1:c")],
    [2, chart("1.10.0"), chart("1.9.0")],
    [1, chart("1.9.0"), chart("1.10.0")],
  ];
  for (const [index, [count, awaited, between]] of cases.entries()) {
    const set = createSet({});
    set.status!.finalStep!.revision = "old";
    set.status!.revisions = Object.entries({ abc: awaited, between, old: commit("main@sha1:a") })
      .map(([revision, source]) => ({ revision, sources: [{ name: "apps", ...source }] })) as never;
    const { revisions } = await collectSetDiff(set, [], NO_CHANGES);
    assert.equal(revisions[0]!.commits.length, count, `case ${index}`);
  }
});

Deno.test("an approval covers the steps up to the next one that needs its own", () => {
  const set = {
    spec: { strategy: { steps: ["None", "Required", "None", "Required"].map((approval) => ({ approval })) } },
  };
  assert.deepEqual([2, 4].map((step) => listApprovedSteps(set as never, step)), [[1, 2, 3], [1, 2, 3, 4, 5]]);
});

Deno.test("images are matched by their container, also in custom resources", () => {
  const pod = (...containers: object[]) => ({ spec: { template: { spec: { containers } } } });
  const web = { name: "web", image: "web:1" };
  assert.deepEqual(
    listImageChanges([
      { kind: "Deployment", name: "a", from: pod(web), to: pod({ name: "proxy", image: "proxy:1" }, web) },
      { kind: "Prometheus", name: "b", from: { spec: { image: "p:1" } }, to: { spec: { image: "p:2" } } },
    ]),
    [
      { object: "Deployment/a", container: "proxy", to: "proxy:1" },
      { object: "Prometheus/b", container: "spec", from: "p:1", to: "p:2" },
    ],
  );
});
