/** Tests the validation of objects and their metadata. */
import assert from "node:assert/strict";
import type { JsonObject, JsonValue } from "../../../shared/base/json/mod.ts";
import { compileNestedSchema, type SchemaNode } from "../../../shared/kube/ssa/mod.ts";
import { type TestResponse, WIDGET, widget, WIDGETS, withServer } from "../../../tests/support/generic/server.ts";
import { validateBySchema } from "./schema.ts";

const causes = (a: TestResponse) =>
  ((a.body.details as JsonObject).causes as JsonObject[]).map((c) => `${c.field}: ${c.message}`);
const W = `${WIDGETS}/a`;

Deno.test("validation: list map keys and set items are distinguished by type and by value boundaries", () => {
  const node = (listType: "set" | "map", keys?: string[]) =>
    compileNestedSchema({
      type: "object",
      properties: {
        list: {
          type: "array",
          items: keys
            ? { type: "object", properties: Object.fromEntries(keys.map((k) => [k, {}])) }
            : { "x-kubernetes-preserve-unknown-fields": true },
          "x-kubernetes-list-type": listType,
          ...(keys ? { "x-kubernetes-list-map-keys": keys } : {}),
        },
      },
    });
  const errors = (n: SchemaNode, list: JsonValue) => validateBySchema(n, { list }).map((e) => e.field);
  const map = node("map", ["a", "b"]);
  const set = node("set");
  const distinct: JsonValue[] = [
    { a: "1", b: '"2' },
    { a: '1"', b: "2" },
    { a: 1, b: 2 },
    { a: "1", b: 2 },
    { a: null, b: 2 },
    { b: 2 },
    { a: -5 },
    { b: -5 },
    { a: "~", b: "" },
    { a: "", b: "~" },
  ];
  assert.deepEqual(errors(map, distinct), []);
  assert.deepEqual(errors(map, [...distinct, distinct[3]!, distinct[3]!, { b: 2, other: 1 }]), [
    "list[10]",
    "list[12]",
  ]);
  assert.deepEqual(errors(set, ["1", 1, '"1', true, "true", null, "null"]), []);
  assert.deepEqual(errors(set, ["1", 1, "1"]), ["list[2]"]);
});

Deno.test("validation: null never matches an enum, even one that lists it", () => {
  const errors = (schema: JsonObject) =>
    validateBySchema(compileNestedSchema({ type: "object", properties: { a: { type: "string", ...schema } } }), {
      a: null,
    })
      .map((e) => e.message);
  const unsupported = 'Unsupported value: null: supported values: "x"';
  assert.deepEqual(errors({ enum: ["x"] }), [
    'Invalid value: "null": a in body must be of type string: "null"',
    unsupported,
  ]);
  assert.deepEqual(errors({ enum: ["x", null], nullable: true }), [`${unsupported}, "null"`]);
  assert.deepEqual(errors({ nullable: true }), []);
});

Deno.test("validation: errors name the field and match kube-apiserver's messages", async () => {
  // CEL rules are skipped if the value violates the schema. kube-apiserver reports this as a separate cause.
  const notChecked = "<nil>: Invalid value: null: some validation rules were not checked because the object was " +
    "invalid; correct the existing errors to complete validation";
  const cases: [JsonObject, string, ...string[]][] = [
    [{ color: "pink" }, 'spec.color: Unsupported value: "pink": supported values: "red", "green", "blue"', notChecked],
    [{ size: 0 }, "spec.size: Invalid value: 0: spec.size in body should be greater than or equal to 1"],
    [{ size: 11 }, "spec.size: Invalid value: 11: spec.size in body should be less than or equal to 10"],
    [
      { size: "x" },
      'spec.size: Invalid value: "string": spec.size in body must be of type integer: "string"',
      notChecked,
    ],
    [{ name: "A1" }, `spec.name: Invalid value: "A1": spec.name in body should match '^[a-z]+$'`],
    [{ name: "a" }, 'spec.name: Invalid value: "a": spec.name in body should be at least 2 chars long'],
    [{ name: "abcdef" }, "spec.name: Too long: may not be more than 5 bytes", notChecked],
    [{ tags: ["a", "b", "a"] }, 'spec.tags[2]: Duplicate value: "a"'],
    [{ tags: ["a", "b", "c", "d", "e"] }, "spec.tags: Too many: 5: must have at most 4 items", notChecked],
    [{ items: [{ value: "1" }] }, "spec.items[0].name: Required value", notChecked],
    [{ items: [{ name: "x" }, { name: "x" }] }, 'spec.items[1]: Duplicate value: {"name":"x"}'],
    [
      { labels: { a: 1 } },
      'spec.labels.a: Invalid value: "integer": spec.labels.a in body must be of type string: "integer"',
      notChecked,
    ],
    [
      { port: true },
      'spec.port: Invalid value: "boolean": spec.port in body must be of type integer,string: "boolean"',
      '<nil>: Invalid value: "": "spec.port" must validate at least one schema (anyOf)',
      'spec.port: Invalid value: "boolean": spec.port in body must be of type integer: "boolean"',
      notChecked,
    ],
    [
      { replicas: 2 ** 31 },
      '<nil>: Invalid value: "": Checked value must be of type integer with format int32 in spec.replicas',
      ".spec.replicas: Invalid value: 2147483648: should be less than or equal to 2147483647",
    ],
    [{ low: 3, high: 2 }, "spec: Invalid value: low must not be above high"],
    [
      { tags: "x" },
      'spec.tags: Invalid value: "string": spec.tags in body must be of type array: "string"',
      notChecked,
    ],
  ];
  await withServer(async (server) => {
    for (const [spec, ...expected] of cases) {
      const response = await server.create(WIDGETS, widget("a", spec));
      assert.equal(response.status, 422, JSON.stringify(spec));
      assert.equal(response.body.reason, "Invalid");
      assert.deepEqual(causes(response), expected);
      const text = expected.length === 1 ? expected[0] : `[${expected.join(", ")}]`;
      assert.equal(response.body.message, `Widget.demo.example "a" is invalid: ${text}`);
    }
    assert.equal(
      (await server.create(WIDGETS, widget("a", { port: "http", big: 9007199254740993n as never }))).status,
      201,
    );
    assert.match((await server.get(W)).text, /"big":9007199254740993\b/);
  });
});

Deno.test("validation: transition rules see the old value, and unchanged values are not revalidated", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a", { fixed: "x", size: 5 }));
    const rejected = await server.merge(W, { spec: { fixed: "y" } });
    assert.deepEqual(causes(rejected), ['spec.fixed: Invalid value: "y": fixed cannot be changed']);
    // The schema gets stricter: size 5 is no longer allowed, but other fields can be written.
    const stricter = structuredClone(WIDGET);
    (stricter.versions[0]!.schema.properties!["spec"]!.properties!["size"]!).maximum = 3;
    server.api.setKinds([stricter]);
    assert.equal((await server.merge(W, { spec: { color: "blue" } })).status, 200);
    assert.equal((await server.merge(W, { spec: { size: 4 } })).status, 422);
  });
});

Deno.test("validation: aborts a rule that exceeds the cost budget and keeps serving requests", async () => {
  const kind = structuredClone(WIDGET);
  kind.versions[0]!.schema.properties!["spec"]!["x-kubernetes-validations"] = [{
    rule: "self.many.all(a, self.many.all(b, self.many.all(c, a + b + c >= 0)))",
  }];
  kind.versions[0]!.schema.properties!["spec"]!.properties!["many"] = { type: "array", items: { type: "integer" } };
  await withServer(async (server) => {
    const response = await server.create(WIDGETS, widget("a", { many: Array.from({ length: 1000 }, (_, i) => i) }));
    assert.equal(response.status, 422);
    assert.match(causes(response)[0]!, /running out of cost budget/);
    assert.equal((await server.create(WIDGETS, widget("a", { many: [1] }))).status, 201);
  }, { kinds: [kind] });
});

Deno.test("metadata: validates names, labels, annotations, owners and finalizers", async () => {
  const cases: [JsonObject, RegExp][] = [
    [{ name: "A_b" }, /^metadata\.name: Invalid value: "A_b": a lowercase RFC 1123 subdomain/],
    [{ name: "x".repeat(254) }, /must be no more than 253 characters/],
    [{ name: "a", labels: { "a b": "x" } }, /^metadata\.labels: Invalid value: "a b": name part must consist/],
    [{ name: "a", labels: { a: "-" } }, /^metadata\.labels: Invalid value: "-": a valid label must be an empty string/],
    [
      { name: "a", annotations: { a: "x".repeat(262_145) } },
      /^metadata\.annotations: Too long: may not be more than 262144 bytes/,
    ],
    [{ name: "a", finalizers: ["a<b"] }, /^metadata\.finalizers: Invalid value: "a<b"/],
    [
      { name: "a", ownerReferences: [{ apiVersion: "v1", kind: "X", name: "x" }] },
      /^metadata\.ownerReferences\.uid: Invalid value: ""/,
    ],
    [{ generateName: "A" }, /^metadata\.generateName/],
  ];
  await withServer(async (server) => {
    for (const [metadata, pattern] of cases) {
      const response = await server.create(WIDGETS, { ...widget("a"), metadata });
      assert.equal(response.status, 422, JSON.stringify(metadata).slice(0, 80));
      assert.match(causes(response)[0]!, pattern);
    }
    const warned = await server.create(WIDGETS, widget("a", {}, { finalizers: ["plain"] }));
    assert.match(warned.headers["warning"]!, /prefer a domain-qualified finalizer name/);
    const more = await server.merge(W, { metadata: { finalizers: ["plain", "x.y/z"] } });
    assert.deepEqual(
      [more.status, more.headers["warning"]],
      [200, undefined],
      "an existing finalizer must not cause a warning",
    );
  });
});

Deno.test("metadata: a wrong type returns 400 with Go's decoding error", async () => {
  await withServer(async (server) => {
    for (
      const [metadata, detail] of [
        [{ name: "a", labels: { a: 1 } }, "number into Go struct field ObjectMeta.labels of type string"],
        [{ name: "a", generation: 1.5 }, "number 1.5 into Go struct field ObjectMeta.generation of type int64"],
        [1e21, "number into Go value of type v1.ObjectMeta"],
      ] as const
    ) {
      const response = await server.create(WIDGETS, { ...widget("a"), metadata });
      assert.equal(response.status, 400);
      assert.ok(
        String(response.body.message).endsWith(` cannot be handled as a Widget: json: cannot unmarshal ${detail}`),
        String(response.body.message),
      );
    }
  });
});

Deno.test("metadata: rejects an Event as owner and an invalid managedFields timestamp", () =>
  withServer(async (server) => {
    const owner = { uid: "b", name: "a", kind: "Event", apiVersion: "v1" };
    const owned = await server.create(WIDGETS, widget("x", {}, { ownerReferences: [owner] }));
    assert.equal(owned.status, 422);
    assert.match(
      String(owned.body.message),
      /: \{"apiVersion":"v1","kind":"Event","name":"a","uid":"b"\}: \/v1, Kind=Event is disallowed from being an owner$/,
    );
    const timed = await server.create(WIDGETS, widget("x", {}, { managedFields: [{ time: "x" }] }));
    assert.equal(timed.status, 400);
    assert.match(String(timed.body.message), /: parsing time "x" as /);
  }));
