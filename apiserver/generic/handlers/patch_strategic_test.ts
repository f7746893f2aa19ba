/** Tests strategic merge patch with the Deployment schema. */
import assert from "node:assert/strict";
import { builtinKinds } from "../../builtin/mod.ts";
import type { JsonObject, JsonValue } from "../../../shared/base/json/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { strategicMerge } from "../../../shared/kube/patch/mod.ts";
import { getGoSchema } from "../schema/go_schema.ts";
import { startCpuLimit } from "../../../tests/support/base/cpu_limit.ts";

const [deployment] = builtinKinds((k) => k.kind === "Deployment");
const node = getGoSchema(deployment!, deployment!.versions[0]!);

const pod = (spec: JsonObject): JsonObject => ({ spec: { template: { spec } } });
const getPodSpec = (object: JsonObject) => ((object.spec as JsonObject).template as JsonObject).spec as JsonObject;

function mergePodSpec(spec: JsonObject, patch: JsonObject): JsonObject {
  return getPodSpec(strategicMerge(pod(spec), pod(patch), node));
}

const c = (name: string, extra: JsonObject = {}): JsonObject => ({ name, ...extra });

Deno.test("strategicMerge: merges keyed lists, replaces other lists and removes null fields", () => {
  const cases: [JsonObject, JsonObject, JsonObject][] = [
    [
      { containers: [c("a", { image: "1" }), c("b", { image: "1" })] },
      { containers: [c("b", { image: "2" }), c("d", { image: "3" })] },
      { containers: [c("a", { image: "1" }), c("b", { image: "2" }), c("d", { image: "3" })] },
    ],
    [
      { containers: [c("a", { args: ["1", "2"] })] },
      { containers: [c("a", { args: ["3"] })] },
      { containers: [c("a", { args: ["3"] })] },
    ],
    [
      { containers: [c("a", { ports: [{ containerPort: 80, name: "x" }] })] },
      { containers: [c("a", { ports: [{ containerPort: 80, name: "y" }, { containerPort: 81 }] })] },
      { containers: [c("a", { ports: [{ containerPort: 80, name: "y" }, { containerPort: 81 }] })] },
    ],
    [{ nodeSelector: { a: "1", b: "2" } }, { nodeSelector: { a: null, c: "3" } }, { nodeSelector: { b: "2", c: "3" } }],
    [{ hostname: "h" }, { hostname: null }, {}],
  ];
  for (const [live, patch, expected] of cases) assert.deepEqual(mergePodSpec(live, patch), expected);
});

Deno.test("strategicMerge: supports $patch delete and replace on items, lists and maps", () => {
  const live = () => ({ containers: [c("a"), c("b")], nodeSelector: { x: "1" } });
  assert.deepEqual(mergePodSpec(live(), { containers: [{ $patch: "delete", name: "a" }] }).containers, [c("b")]);
  assert.deepEqual(
    mergePodSpec(live(), { containers: [{ $patch: "replace" }, c("z")] }).containers,
    [c("z")],
  );
  assert.deepEqual(mergePodSpec(live(), { nodeSelector: { $patch: "replace", y: "2" } }).nodeSelector, { y: "2" });
  assert.deepEqual(mergePodSpec(live(), { nodeSelector: { $patch: "delete" } }).nodeSelector, {});
  assert.throws(() => mergePodSpec(live(), { nodeSelector: { $patch: "what" } }), StatusError);
  assert.deepEqual(mergePodSpec({}, { containers: [{ $patch: "delete", name: "a" }, c("n")] }).containers, [c("n")]);
});

Deno.test("strategicMerge: $setElementOrder sorts the merged list", () => {
  const order = (...names: string[]): JsonValue => names.map((name) => ({ name }));
  const out = mergePodSpec({ containers: [c("a"), c("b"), c("s")] }, {
    "$setElementOrder/containers": order("b", "n", "a"),
    containers: [c("n")],
  });
  assert.deepEqual((out.containers as JsonObject[]).map((x) => x.name), ["b", "n", "a", "s"]);
  const preserved = mergePodSpec({ containers: [c("s"), c("a"), c("b")] }, {
    "$setElementOrder/containers": order("a", "b"),
    containers: [c("b", { image: "2" })],
  });
  assert.deepEqual((preserved.containers as JsonObject[]).map((x) => x.name), ["s", "a", "b"]);
});

Deno.test("strategicMerge: $retainKeys removes unlisted keys", () => {
  const live = { spec: { strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 1 } } } };
  const out = strategicMerge(live, { spec: { strategy: { $retainKeys: ["type"], type: "Recreate" } } }, node);
  assert.deepEqual(out, { spec: { strategy: { type: "Recreate" } } });
  assert.throws(
    () => strategicMerge({ spec: {} }, { spec: { $retainKeys: ["a"], b: 1 } }, node),
    StatusError,
  );
});

Deno.test("strategicMerge: merges scalar lists and supports $deleteFromPrimitiveList", () => {
  const live: JsonObject = { metadata: { finalizers: ["a", "b"] } };
  const out = strategicMerge(live, {
    metadata: { "$deleteFromPrimitiveList/finalizers": ["a"], finalizers: ["b", "c"] },
  }, node);
  assert.deepEqual(out, { metadata: { finalizers: ["b", "c"] } });
});

Deno.test("strategicMerge: rejects an item without its merge key", () => {
  assert.throws(
    () => mergePodSpec({ containers: [c("a")] }, { containers: [{ image: "x" }] }),
    /does not contain declared merge key: name/,
  );
});

Deno.test("strategicMerge: reorders and deletes 100,000 items in less than quadratic time", () => {
  const names = Array.from({ length: 100_000 }, (_, i) => `c${i}`);
  const checkCpuLimit = startCpuLimit();
  const reordered = mergePodSpec({ containers: names.map((name) => c(name)) }, {
    containers: [c("c5", { image: "i" })],
    "$setElementOrder/containers": names.toReversed().map((name) => c(name)),
  });
  assert.deepEqual((reordered.containers as JsonObject[])[0], c("c99999"));
  const remaining = mergePodSpec(reordered, {
    containers: names.slice(1).map((name) => c(name, { $patch: "delete" })),
  });
  assert.deepEqual(remaining.containers, [c("c0")]);
  // This takes about a second. A quadratic algorithm would take many minutes.
  checkCpuLimit();
});

Deno.test("strategicMerge: uses the item order of the patch by default and ignores an empty list", () => {
  const names = (existing: string[], patch: string[]) =>
    (mergePodSpec({ containers: existing.map((n) => c(n)) }, { containers: patch.map((n) => c(n)) })
      .containers as JsonObject[])
      .map((x) => x.name).join("");
  assert.deepEqual([names(["a"], ["b", "a"]), names(["a", "b", "c"], ["c", "b"]), names(["a", "b"], [])], [
    "ba",
    "acb",
    "ab",
  ]);
  const finalizers = (existing: string[], patch: JsonValue) =>
    (strategicMerge({ metadata: { finalizers: existing } }, { metadata: { finalizers: patch } }, node)
      .metadata as JsonObject)
      .finalizers;
  assert.deepEqual(finalizers(["b"], ["a"]), ["a", "b"]);
  assert.deepEqual(finalizers(["b"], []), ["b"]);
  assert.throws(() => finalizers(["b"], [1]), /^StatusError: list element types are not identical: \[\[b\] \[1\]\]/);
});

Deno.test("strategicMerge: $patch replace overwrites an existing map but does not create a missing one", () => {
  assert.deepEqual(mergePodSpec({}, { nodeSelector: { $patch: "replace", a: "1" } }), {});
  assert.deepEqual(mergePodSpec({ nodeSelector: { b: "1" } }, { nodeSelector: { $patch: "replace", a: "1" } }), {
    nodeSelector: { a: "1" },
  });
  assert.throws(
    () => mergePodSpec({ nodeSelector: {} }, { nodeSelector: { $patch: "merge" } }),
    /unknown patch type: merge/,
  );
});
