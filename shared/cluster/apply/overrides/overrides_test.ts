import assert from "node:assert/strict";
import type { Release } from "../../../api/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { applyOverrides, applyOverridesToAll, overridesKey } from "./overrides.ts";

const NOW = Date.UTC(2026, 0, 1);
const release = (spec: object) => ({ spec: { render: {}, desiredState: "Running", ...spec } }) as unknown as Release;
const object = (kind: string, spec: object, apiVersion = "apps/v1"): Unstructured =>
  ({ apiVersion, kind, metadata: { name: "web" }, spec }) as unknown as Unstructured;
const deployment = object("Deployment", {
  replicas: 3,
  template: { spec: { containers: [{ name: "c", image: "a" }] } },
});
const target = { group: "apps", kind: "Deployment" };
const hotfix = {
  name: "hotfix",
  target,
  jsonPatch: [{ op: "replace", path: "/spec/template/spec/containers/0/image", value: "b" }],
};

Deno.test("applyOverrides() returns the rendered object itself if no override is active", () => {
  const plain = release({ mutations: [{ ...hotfix, expiresAt: "2025-12-31T00:00:00Z" }] });
  assert.equal(applyOverrides(deployment, plain, NOW), deployment);
  assert.equal(overridesKey(plain, NOW), "");
});

Deno.test("applyOverrides() applies the matching mutations in order to a copy", () => {
  const merge = {
    name: "more",
    target: { ...target, name: "web", namespace: "default" },
    mergePatch: { spec: { replicas: 5 } },
  };
  const other = { name: "other", target: { ...target, namespace: "else" }, mergePatch: { spec: null } };
  const before = structuredClone(deployment);
  const result = applyOverrides(deployment, release({ mutations: [hotfix, merge, other] }), NOW);
  assert.deepEqual(result.spec, { replicas: 5, template: { spec: { containers: [{ name: "c", image: "b" }] } } });
  assert.deepEqual(deployment, before);
});

Deno.test("applyOverrides() rejects a mutation that fails or changes the object's identity", () => {
  const bad = (m: object) => () =>
    applyOverrides(deployment, release({ mutations: [{ name: "m", target, ...m }] }), NOW);
  assert.throws(
    bad({ jsonPatch: [{ op: "remove", path: "/spec/paused" }] }),
    /\[name=m\].*Deployment web: operation 0 \(remove \/spec\/paused\).*PUT/,
  );
  for (const mergePatch of [{ kind: "Secret" }, { metadata: { name: "x" } }, { metadata: null }]) {
    assert.throws(bad({ mergePatch }), /apiVersion, kind, name and namespace cannot be changed/);
  }
  assert.throws(bad({ jsonPatch: [{ op: "replace", path: "", value: [] }] }), /cannot be changed/);
});

Deno.test("applyOverridesToAll() counts the objects of each mutation and reports one that matches none", () => {
  const mutations = [hotfix, {
    name: "lost",
    target: { group: "", kind: "Pod" },
    mergePatch: {},
    expiresAt: "2027-01-01T00:00:00Z",
  }];
  const { mutations: statuses } = applyOverridesToAll([deployment], release({ mutations }), NOW);
  assert.deepEqual(statuses, [
    { name: "hotfix", objects: 1 },
    { name: "lost", objects: 0, expiresAt: "2027-01-01T00:00:00Z", message: "the target matches no rendered object" },
  ]);
});

Deno.test("applyOverridesToAll() suggests the correct API group for a mutation's target", () => {
  const unmatched = { name: "lost", target: { group: "", kind: "Deployment", name: "web" }, mergePatch: {} };
  const { mutations } = applyOverridesToAll([deployment], release({ mutations: [unmatched] }), NOW);
  assert.match(mutations[0]!.message!, /Deployment is in API group "apps"; set target\.group/);
});

Deno.test("applyOverrides() scales workloads to 0 and suspends CronJobs while the Release is suspended", () => {
  const suspended = release({ desiredState: "Suspended" });
  const specOf = (o: Unstructured) => applyOverrides(o, suspended, NOW).spec;
  assert.deepEqual(specOf(object("StatefulSet", { replicas: 2, x: 1 })), { replicas: 0, x: 1 });
  assert.deepEqual(specOf(object("CronJob", { schedule: "* * * * *" }, "batch/v1")), {
    schedule: "* * * * *",
    suspend: true,
  });
  const daemons = object("DaemonSet", {});
  assert.equal(applyOverrides(daemons, suspended, NOW), daemons);
  assert.notEqual(overridesKey(suspended, NOW), "");
});

Deno.test("mutations cannot grow one object, or all objects together, without limit", () => {
  const copies = Array.from({ length: 40 }, (_, i) => ({ op: "copy", from: "/spec", path: `/spec/copy${i}` }));
  const large = object("Deployment", { text: "x".repeat(500_000) });
  assert.throws(
    () => applyOverrides(large, release({ mutations: [{ name: "m", target, jsonPatch: copies }] }), NOW),
    /\[name=m\].*Deployment web: the result exceeds .*3 MiB/,
  );
  const mutations = [{ name: "m", target, mergePatch: { spec: large.spec } }];
  assert.throws(
    () => applyOverridesToAll(Array(200).fill(deployment), release({ mutations }), NOW),
    { name: "MutationError", message: /limit of 64 MiB/ },
  );
});

const pod = (containers: object[]): object => ({ template: { spec: { containers } } });
const sidecar = { name: "proxy", image: "p" };
const main = { name: "c", image: "a", env: [{ name: "A", value: "secret text" }] };

Deno.test("a strategicMergePatch merges the lists of a custom resource by name, if the names are unique", () => {
  const mounts = [{ name: "v", mountPath: "/a" }, { name: "v", mountPath: "/b" }];
  const rollout = object("Rollout", { ...pod([main, sidecar]), mounts, steps: [{ a: 1 }] }, "argoproj.io/v1alpha1");
  const replaced = { mounts: [mounts[1]], steps: [{ b: 2 }] };
  const strategicMergePatch = { spec: { ...pod([{ name: "c", image: "b" }]), ...replaced } };
  const mutations = [{ name: "m", target: { group: "argoproj.io", kind: "Rollout" }, strategicMergePatch }];
  assert.deepEqual(applyOverrides(rollout, release({ mutations }), NOW).spec, {
    ...pod([{ ...main, image: "b" }, sidecar]),
    ...replaced,
  });
});

Deno.test("a malformed strategicMergePatch fails without quoting the object", () => {
  const apply = (containers: unknown[]) => () => {
    const mutations = [{ name: "m", target, strategicMergePatch: { spec: pod(containers as object[]) } }];
    applyOverrides(object("Deployment", pod([main])), release({ mutations }), NOW);
  };
  assert.throws(apply([{ image: "b" }]), /lacks its merge key "name"/);
  for (const containers of [["text"], [null], [[]], [{ $patch: "nope" }]]) {
    assert.throws(
      apply(containers),
      (error: Error) => error.name === "MutationError" && !/secret text/.test(error.message),
    );
  }
});

Deno.test("a mergePatch is reported only for what it drops from a list by omission", () => {
  const describe = (containers: object[]): string | undefined => {
    const mutations = [{ name: "m", target, mergePatch: { spec: pod(containers) } }];
    return applyOverridesToAll([object("Deployment", pod([main]))], release({ mutations }), NOW).mutations[0]!.message;
  };
  assert.match(describe([{ name: "c", image: "b" }])!, /loses env of spec.template.spec.containers\[0]\. /);
  assert.match(describe([{ ...main, env: [{ name: "B" }] }])!, /1 of the 1 items of .*containers\[0].env/);
  assert.equal(describe([sidecar, { ...main, image: "b" }]), undefined);
  assert.equal(describe([{ ...main, env: null }]), undefined);
});

Deno.test("overridesKey() is the same as in earlier versions for their patch forms", () => {
  const mutations = [{ name: "m", target, mergePatch: { a: 1 } }];
  assert.equal(
    overridesKey(release({ mutations }), NOW),
    '[false,[[{"group":"apps","kind":"Deployment"},null,{"a":1}]]]',
  );
});

Deno.test("a strategicMergePatch reports the list items that it adds, and skips those that it must not add", () => {
  const apply = (before: Unstructured, podSpec: object, updateOnly = false): [unknown, string | undefined] => {
    const target = { group: before.apiVersion.split("/")[0], kind: before.kind };
    const mutations = [{
      name: "m",
      target,
      updateOnly,
      strategicMergePatch: { spec: { template: { spec: podSpec } } },
    }];
    const result = applyOverridesToAll([before], release({ mutations }), NOW);
    return [result.objects[0]!.spec, result.mutations[0]!.message];
  };
  const web = object("Deployment", pod([main]));
  const custom = object("Rollout", pod([main]), "argoproj.io/v1alpha1");
  const unnamed = object("Rollout", pod([main, { image: "x" }]), "argoproj.io/v1alpha1");
  const partial = { name: "gone", env: [{ name: "B" }] };
  for (
    const [before, podSpec, updateOnly] of [
      [web, { containers: [sidecar] }, true],
      [web, { initContainers: [sidecar] }, true],
      [custom, { containers: [sidecar] }, true],
      [unnamed, { containers: [sidecar] }, true],
      [object("Rollout", {}, "argoproj.io/v1alpha1"), { containers: [sidecar] }, true],
      [web, { containers: [partial] }, false],
    ] as const
  ) {
    const [spec, message] = apply(before, podSpec, updateOnly);
    assert.deepEqual(spec, before.spec);
    assert.match(message!, /web has no spec.template.spec.\w+\[name=(proxy|gone)]/);
  }
  const [added, message] = apply(web, { containers: [sidecar] });
  assert.deepEqual(added, pod([sidecar, main]));
  assert.match(message!, /adds spec.template.spec.containers\[name=proxy] to Deployment web/);
  assert.deepEqual(apply(web, { containers: [partial, { name: "c", image: "b" }] })[0], pod([{ ...main, image: "b" }]));
  assert.deepEqual(apply(web, { containers: [{ $patch: "replace" }, sidecar] }, true), [pod([sidecar]), undefined]);
  assert.equal(apply(web, { containers: [{ name: "c", env: [{ name: "B", value: "1" }] }] })[1], undefined);
});
