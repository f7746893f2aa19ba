import assert from "node:assert/strict";
import { applyPatch, ConflictError, type Obj, TypedError } from "./mod.ts";
import { catchError, FakeServer, V1, V2 } from "../../../tests/support/ssa/fixtures.ts";

const ROW = '.spec.rows[name="x"]';

const OWNED: [what: string, spec: Obj, paths: string][] = [
  ["scalars", { text: "1", number: 2 }, ".spec.number .spec.text"],
  ["struct fields", { group: { a: "1", inner: { c: "2" } } }, ".spec.group.a .spec.group.inner.c"],
  ["map keys", { labels: { b: "1", a: "2" } }, ".spec.labels.a .spec.labels.b"],
  [
    "atomic values as single fields",
    { whole: { a: "1" }, wholeLabels: { a: "1" }, plain: ["a"] },
    ".spec.plain .spec.whole .spec.wholeLabels",
  ],
  ["set items", { tags: ["b", "a"], ids: [10, 9] }, '.spec.ids[=9] .spec.ids[=10] .spec.tags[="a"] .spec.tags[="b"]'],
  ["list map items and their fields", { rows: [{ name: "x", value: "v" }] }, `${ROW} ${ROW}.name ${ROW}.value`],
  [
    "an item whose omitted key has a default",
    { ports: [{ port: 80 }] },
    '.spec.ports[port=80,protocol="TCP"] .spec.ports[port=80,protocol="TCP"].port',
  ],
  ["empty maps", { labels: {}, group: { inner: {} } }, ".spec.labels .spec.group.inner"],
  ["nulls", { labels: null, tags: null, maybe: null }, ".spec.labels .spec.maybe .spec.tags"],
  ["nothing for an empty associative list", { tags: [], rows: [], text: "1" }, ".spec.text"],
  ["an empty atomic list", { plain: [] }, ".spec.plain"],
  ["an empty spec", {}, ".spec"],
  [
    "deduced values",
    { free: { a: { b: 1 }, l: [1], n: null, e: {} } },
    ".spec.free.a .spec.free.e .spec.free.l .spec.free.n .spec.free.a.b",
  ],
  [
    "unknown fields in addition to declared fields",
    { semi: { known: "1", other: { x: 1 } } },
    ".spec.semi.known .spec.semi.other .spec.semi.other.x",
  ],
];
for (const [description, spec, paths] of OWNED) {
  Deno.test(`applyPatch() owns ${description}`, () => {
    const server = new FakeServer();
    server.apply("a", { spec });
    assert.deepEqual(server.owners(), { "a Apply": paths });
    assert.deepEqual(server.spec, spec);
  });
}

Deno.test("an apply owns labels, annotations, finalizers and owner references, but not identity fields", () => {
  const server = new FakeServer();
  server.apply("a", {
    metadata: {
      name: "x",
      namespace: "n",
      generateName: "g",
      uid: "u",
      resourceVersion: "1",
      generation: 3,
      creationTimestamp: null,
      labels: { l: "1" },
      annotations: { n: "1" },
      finalizers: ["f"],
      ownerReferences: [{ uid: "u1", name: "o", kind: "K", apiVersion: "v1" }],
    },
  });
  assert.deepEqual(server.owners(), {
    "a Apply":
      '.metadata.generateName .metadata.annotations.n .metadata.finalizers[="f"] .metadata.labels.l .metadata.ownerReferences[uid="u1"]',
  });
});

Deno.test("an entry without fields is removed, and managedFields is omitted when no entry remains", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { text: "1" } });
  server.apply("a", {});
  assert.equal(Object.hasOwn(server.live!.metadata as Obj, "managedFields"), false);
  assert.equal(server.spec, undefined, "omitting spec must remove it");
});

Deno.test("changing a field of another manager conflicts, with causes sorted by manager and path", () => {
  const server = new FakeServer();
  server.apply("b", { spec: { text: "1", rows: [{ name: "x", value: "1" }] } });
  server.put("u", { spec: { text: "1", rows: [{ name: "x", value: "1" }], number: 1, labels: { k: "1" } } });
  server.apply("s", { status: { phase: "P" } }, { subresource: "status" });
  const change = { spec: { text: "2", number: 2, rows: [{ name: "x", value: "2" }], labels: { k: "2" } } };
  const error = catchError(ConflictError, () => server.apply("a", change));
  assert.equal(
    error.message,
    'Apply failed with 4 conflicts: conflicts with "b":\n- .spec.text\n- .spec.rows[name="x"].value\n' +
      'conflicts with "u" using test.example.com/v1:\n- .spec.number\n- .spec.labels.k',
  );
  assert.deepEqual(error.causes, [
    { field: ".spec.text", message: 'conflict with "b"' },
    { field: '.spec.rows[name="x"].value', message: 'conflict with "b"' },
    { field: ".spec.number", message: 'conflict with "u" using test.example.com/v1' },
    { field: ".spec.labels.k", message: 'conflict with "u" using test.example.com/v1' },
  ]);
  const one = catchError(
    ConflictError,
    () => server.apply("s2", { status: { phase: "Q" } }, { subresource: "status" }),
  );
  assert.equal(one.message, 'Apply failed with 1 conflict: conflict with "s" with subresource "status": .status.phase');
});

Deno.test("equal values and removals do not conflict, but creating a map that another manager owns does", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { text: "1", labels: {} } });
  server.apply("b", { spec: { text: "1", number: 1 } });
  server.apply("a", { spec: { labels: {} } });
  assert.deepEqual(server.owners(), { "a Apply": ".spec.labels", "b Apply": ".spec.number .spec.text" });
  // Simulate storage dropping the empty labels map.
  (server.live as Obj).spec = { text: "1", number: 1 };
  const error = catchError(ConflictError, () => server.apply("b", { spec: { labels: { k: "1" } } }));
  assert.deepEqual(error.causes.map((c) => c.field), [".spec.labels"]);
});

Deno.test("a forced apply takes only the conflicting paths from other managers", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { text: "1", number: 1, labels: { x: "1", y: "1" } } });
  server.apply("b", { spec: { text: "2", number: 1, labels: { x: "2" } } }, { force: true });
  assert.deepEqual(server.owners(), {
    "a Apply": ".spec.number .spec.labels.y",
    "b Apply": ".spec.number .spec.text .spec.labels.x",
  });
});

Deno.test("a manager conflicts with its own Update entry and has one Apply entry across versions", () => {
  const server = new FakeServer();
  server.put("a", { spec: { text: "1" } });
  catchError(ConflictError, () => server.apply("a", { spec: { text: "2" } }));
  server.apply("a", { spec: { text: "2", number: 1 } }, { force: true });
  server.apply("a", { spec: { text: "2" } }, { apiVersion: V2 });
  assert.deepEqual(server.owners(), { [`a Apply @${V2}`]: ".spec.text", "a Update": ".spec" });
  assert.deepEqual(server.spec, { text: "2" }, "fields applied at the previous version must be pruned");
});

Deno.test("entry times advance only when the object changes", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { text: "1" } });
  server.apply("b", { spec: { text: "1" } });
  assert.deepEqual(server.times(), { "b Apply": null, "a Apply": 1 }, "a new co-owner must have no time");
  assert.equal(server.noop, false);
  server.apply("a", { spec: { text: "1" } });
  assert.equal(server.noop, true);
  server.apply("b", { spec: { text: "1" } });
  assert.equal(server.noop, true);
  server.apply("b", { spec: { text: "1", number: 1 } }); // The fifth write happens at second 5.
  assert.deepEqual(server.times(), { "a Apply": 1, "b Apply": 5 });
  server.apply("b", { spec: { number: 1 } });
  assert.deepEqual(server.times(), { "a Apply": 1, "b Apply": 5 }, "releasing a shared field must not change the time");
  assert.equal(server.noop, false);
});

Deno.test("reordering a list advances the time of the Apply entry", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { tags: ["x", "y"] } });
  server.apply("a", { spec: { tags: ["y", "x"] } });
  assert.deepEqual(server.spec, { tags: ["y", "x"] });
  assert.deepEqual(server.times(), { "a Apply": 2 });
});

Deno.test("a field omitted from an apply is pruned unless another manager owns it", () => {
  const server = new FakeServer();
  server.apply("a", {
    spec: { text: "1", number: 1, labels: { a: "1", b: "1" }, tags: ["t", "u"], group: { a: "1", b: "1" } },
  });
  server.apply("b", { spec: { number: 1, labels: { b: "1" }, tags: ["u"], group: { b: "1" } } });
  server.apply("a", { spec: { text: "1" } });
  assert.deepEqual(server.spec, { text: "1", number: 1, labels: { b: "1" }, tags: ["u"], group: { b: "1" } });
  server.apply("b", {});
  assert.deepEqual(server.spec, { text: "1" });
});

Deno.test("a list item is pruned even if another manager owns a field inside it", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { rows: [{ name: "x", value: "1" }, { name: "y" }] } });
  const rows = [{ name: "x", value: "1", note: "pruned with the item" }, { name: "y" }];
  server.put("u", { metadata: server.live!.metadata!, spec: { rows } });
  assert.equal(server.owners()["u Update"], `${ROW}.note`);
  server.apply("a", { spec: { rows: [{ name: "y" }] } });
  assert.deepEqual(server.spec, { rows: [{ name: "y" }] });
  assert.equal(server.owners()["u Update"], undefined, "the entry must be removed with the item");
});

Deno.test("a co-owned list item is retained, and only the fields of the departing manager are pruned", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { rows: [{ name: "x", value: "1" }] } });
  server.apply("b", { spec: { rows: [{ name: "x", note: "n" }] } });
  server.apply("a", { spec: {} });
  assert.deepEqual(server.spec, { rows: [{ name: "x", note: "n" }] });
});

Deno.test("omitting a struct prunes it together with its unowned fields", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { group: { a: "1" }, text: "1" } });
  const spec = server.spec as Obj;
  (server.live as Obj).spec = { ...spec, group: { a: "1", b: "unowned" } };
  server.apply("a", { spec: { text: "1" } });
  assert.deepEqual(server.spec, { text: "1" }, "the entire struct must be pruned");
});

Deno.test("a map emptied by pruning is retained if the apply body includes it", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { labels: { k: "1" }, group: { a: "1" }, free: { x: 1 } }, status: {} });
  server.apply("a", { spec: { labels: {}, group: {}, free: {} } });
  assert.deepEqual(server.spec, { labels: {}, group: {}, free: {} });
  server.apply("a", { spec: {} });
  assert.deepEqual(server.spec, {});
  assert.deepEqual(server.owners(), { "a Apply": ".spec" });
});

Deno.test("a map emptied by pruning is retained if another manager owns it", () => {
  const server = new FakeServer();
  server.put("c", { spec: { labels: {}, rows: [] } });
  server.apply("a", { spec: { labels: { k: "1" } } });
  server.apply("a", {});
  assert.deepEqual(server.spec, { labels: {}, rows: [] });
  assert.deepEqual(server.owners(), { "c Update": ".spec .spec.labels .spec.rows" });
});

Deno.test("applying null stores null, and applying [] over owned items removes the list", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { labels: { k: "1" }, tags: ["t"] } });
  server.apply("a", { spec: { labels: null, tags: [] } });
  assert.deepEqual(server.spec, { labels: null });
  server.apply("a", { spec: { labels: null, tags: [] } });
  assert.deepEqual(server.spec, { labels: null, tags: [] }, "[] over an absent list must be stored without an owner");
  assert.deepEqual(server.owners(), { "a Apply": ".spec.labels" });
});

Deno.test("pruning the last item leaves null if another manager owned a field in it, as in kube-apiserver", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { rows: [{ name: "x" }], text: "1" } });
  server.put("u", { metadata: server.live!.metadata!, spec: { rows: [{ name: "x", note: "n" }], text: "1" } });
  server.apply("a", { spec: { text: "1" } });
  assert.deepEqual(server.spec, { rows: null, text: "1" });
});

Deno.test("the first apply to an untracked object assigns the existing fields to before-first-apply", () => {
  const server = new FakeServer();
  server.live = {
    apiVersion: "test.example.com/v1",
    kind: "Test",
    metadata: { name: "x", labels: { l: "1" } },
    spec: { text: "1", tags: ["t"] },
  };
  catchError(ConflictError, () => server.apply("a", { spec: { text: "2" } }));
  server.apply("a", { spec: { text: "1" } });
  assert.deepEqual(server.owners(), {
    "a Apply": ".spec.text",
    "before-first-apply Update": '.spec .metadata.labels .metadata.labels.l .spec.tags .spec.text .spec.tags[="t"]',
  });
});

Deno.test("duplicate live items are owned at the item path, where applying their key conflicts", () => {
  const server = new FakeServer();
  server.put("c", { spec: { rows: [{ name: "x", value: "1" }, { name: "x", value: "2" }, { name: "y" }] } });
  assert.equal(server.owners()["c Update"], `.spec .spec.rows ${ROW} .spec.rows[name="y"] .spec.rows[name="y"].name`);
  server.apply("a", { spec: { text: "1", rows: [{ name: "y" }] } });
  const error = catchError(
    ConflictError,
    () => server.apply("a", { spec: { text: "1", rows: [{ name: "x", value: "3" }] } }),
  );
  assert.deepEqual(error.causes.map((c) => c.field), [ROW]);
  server.apply("a", { spec: { text: "1", rows: [{ name: "x", value: "3" }] } }, { force: true });
  assert.deepEqual((server.spec as Obj).rows, [{ name: "x", value: "3" }, { name: "y" }]);
});

Deno.test("64-bit integers remain exact in sets, conflicts and stored entries", () => {
  const server = new FakeServer();
  const ids = [2n ** 53n + 1n, 2n ** 53n, -(2n ** 63n)];
  server.apply("a", { spec: { ids, number: ids[0]! } });
  const error = catchError(ConflictError, () => server.apply("b", { spec: { number: ids[1]! } }));
  assert.deepEqual(error.causes.map((c) => c.field), [".spec.number"]);
  assert.equal(
    server.owners()["a Apply"],
    ".spec.number .spec.ids[=-9223372036854775808] .spec.ids[=9007199254740992] .spec.ids[=9007199254740993]",
  );
  server.apply("a", { spec: { ids: [ids[1]!] } });
  assert.deepEqual(server.spec, { ids: [ids[1]] });
});

Deno.test("an apply to the main resource ignores status, and an apply to /status changes only status", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { text: "1" }, status: { phase: "dropped" } });
  assert.equal(server.live!.status, undefined);
  server.apply("s", { metadata: { name: "x", labels: { l: "1" } }, spec: { text: "2" }, status: { phase: "P" } }, {
    subresource: "status",
  });
  assert.deepEqual(server.spec, { text: "1" });
  assert.deepEqual(server.owners(), { "a Apply": ".spec.text", "s Apply #status": ".status.phase" });
  server.apply("b", { status: { phase: "Z" } });
  assert.equal(server.noop, true);
  assert.deepEqual(server.live!.status, { phase: "P" });
});

Deno.test("mutating the result of applyPatch() does not affect the live object or the apply body", () => {
  const server = new FakeServer();
  const config = { spec: { group: { a: "1" }, rows: [{ name: "x" }], plain: ["p"], free: { deep: { l: [1] } } } };
  const text = JSON.stringify(config);
  server.apply("a", config);
  const first = server.live!;
  const before = JSON.stringify(first);
  const object = server.apply("b", { spec: { text: "1" } });
  const spec = object.spec as { group: Obj; rows: Obj[]; plain: string[]; free: Obj };
  spec.group.a = "changed";
  spec.rows[0]!.name = "changed";
  spec.plain.push("changed");
  ((spec.free.deep as Obj).l as number[]).push(2);
  assert.equal(JSON.stringify(first), before);
  assert.equal(JSON.stringify(config), text);
});

Deno.test("applyPatch() with shareFrozen reuses frozen list items but copies metadata", () => {
  const server = new FakeServer();
  server.apply("a", {
    metadata: { name: "x", ownerReferences: [{ uid: "u", kind: "K", name: "n", apiVersion: "v1" }] },
    spec: { rows: [{ name: "x", value: "1" }, { name: "y", value: "1" }], tags: ["t"], group: { a: "1" } },
  });
  const live = deepFreeze(structuredClone(server.live!)) as Obj;
  const request = {
    kind: server.kind,
    apiVersion: V1,
    live,
    config: { apiVersion: V1, kind: "Test", metadata: { name: "x" }, spec: { rows: [{ name: "x", value: "2" }] } },
    manager: "b",
    force: true,
    now: "2026-01-01T00:00:00Z",
  };
  const plain = applyPatch(request).object;
  const shared = applyPatch({ ...request, shareFrozen: true }).object;
  assert.deepEqual(shared, plain);
  const rows = (o: Obj) => (o.spec as Obj).rows as Obj[];
  assert.equal(rows(shared)[1], rows(live)[1]);
  assert.notEqual(rows(plain)[1], rows(live)[1]);
  for (const value of [shared, shared.spec, rows(shared), rows(shared)[0], (shared.spec as Obj).group]) {
    assert.equal(Object.isFrozen(value), false);
  }
  assert.equal(Object.isFrozen(((shared.metadata as Obj).ownerReferences as Obj[])[0]), false);
});

function deepFreeze(value: unknown): unknown {
  if (typeof value === "object" && value !== null) { for (const below of Object.values(value)) deepFreeze(below); }
  return Object.freeze(value);
}

Deno.test("`managedFields: null` in an apply body counts as a change and sets the entry time", () => {
  const server = new FakeServer();
  server.apply("a", { spec: { text: "1" } });
  server.apply("b", { spec: { text: "1" } });
  server.apply("c", { spec: { text: "1" }, metadata: { name: "x", managedFields: null } });
  assert.deepEqual(server.times(), { "a Apply": 1, "b Apply": null, "c Apply": 3 });
});

Deno.test("one owner reference without a uid is accepted, and two are rejected as duplicates", () => {
  const owner = { apiVersion: "v1", kind: "X", name: "x" };
  const server = new FakeServer();
  const apply = (...owners: Obj[]) => server.apply("a", { metadata: { name: "x", ownerReferences: owners } });
  assert.deepEqual((apply(owner).metadata as Obj).ownerReferences, [owner]);
  assert.match(
    catchError(TypedError, () => apply(owner, owner)).message,
    /\.metadata\.ownerReferences: duplicate entries for key \[uid=""\]$/,
  );
});
