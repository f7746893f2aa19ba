/** Tests that an object is recreated only if its manifest opts in and recreation resolves the error. */
import assert from "node:assert/strict";
import type { JsonObject } from "../../../base/json/mod.ts";
import { StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import { immutableFieldError, immutableFields, mayRecreate, toDryRunReplacement } from "./recreate.ts";
import { object, release, TestTarget } from "../../../../tests/support/cluster/apply.ts";

const ENABLED = { annotations: { "convoy.kumodo.io/recreate": "Enabled" } };
const job = (image: string, metadata: object = {}) =>
  object("batch/v1", "Job", "once", {
    spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image }] } } },
  }, metadata);
const image = async (t: TestTarget) => {
  const { spec } = await t.live<{ spec: { template: { spec: { containers: { image: string }[] } } } }>(job(""));
  return spec.template.spec.containers[0]!.image;
};
const expectApiError = async (promise: Promise<unknown>): Promise<StatusError> => {
  const error = await promise.then((v) => v, (e) => e);
  assert.ok(error instanceof StatusError, `expected an API error, got ${JSON.stringify(error)}`);
  return error;
};

Deno.test("a Job whose template changed is rejected with a hint, and recreated if its manifest opts in", async () => {
  await using t = await TestTarget.start();
  await t.apply(job("a"));
  const { metadata: { uid } } = await t.live(job(""));
  const error = await expectApiError(t.apply(job("b")));
  assert.equal(
    error.message,
    "spec.template cannot be updated in place: annotate its manifest convoy.kumodo.io/recreate: Enabled to have it " +
      "deleted and recreated",
  );
  assert.deepEqual([await image(t), (await t.live(job(""))).metadata.uid], ["a", uid]);
  t.requests.length = 0;
  const recorded: unknown[] = [];
  const outcome = await t.apply(job("b", ENABLED), release(), {
    onRecreate: async (live) => void recorded.push(live.metadata.uid, await image(t)),
  });
  assert.ok(outcome.kind === "created" && outcome.recreated && outcome.live?.metadata.uid === uid && !outcome.adopted);
  assert.equal(await image(t), "b");
  // A status update by the Job controller causes a conflict, and the retry calls onRecreate again.
  assert.deepEqual([...new Set(recorded)], [uid, "a"], "called before the deletion");
  assert.deepEqual(t.requests.slice(-3), ["POST jobs?dry", "DELETE jobs", "PATCH jobs"]);
  assert.equal((await t.apply(job("b", ENABLED))).kind, "unchanged");
});

Deno.test("adding a field to a Job's template recreates the Job", async () => {
  await using t = await TestTarget.start();
  await t.apply(job("a", ENABLED));
  const more = job("a", ENABLED);
  (more as unknown as { spec: { template: { spec: { containers: JsonObject[] } } } }).spec.template.spec.containers[0]!
    .env = [{ name: "A", value: "1" }];
  const outcome = await t.apply(more);
  assert.ok(outcome.kind === "created" && outcome.recreated);
  assert.match(JSON.stringify(await t.live(more)), /"env":\[{"name":"A","value":"1"}\]/);
});

Deno.test("the error for an immutable Secret includes the remediation hint", async () => {
  await using t = await TestTarget.start();
  const secret = (value: string) => object("v1", "Secret", "s", { immutable: true, stringData: { a: value } });
  await t.apply(secret("hush"));
  assert.match(
    (await expectApiError(t.apply(secret("hunter2")))).message,
    /^data cannot be updated in place: annotate/,
  );
});

Deno.test("the old object is not deleted if the new one would be rejected or onRecreate fails", async () => {
  await using t = await TestTarget.start();
  await t.apply(job("a", ENABLED));
  const { metadata: { uid } } = await t.live(job(""));
  t.before = (request) => {
    if (request.method === "POST") throw apiError(403, "exceeded quota: q");
  };
  assert.match((await expectApiError(t.apply(job("b", ENABLED)))).message, /exceeded quota/);
  t.before = undefined;
  const onRecreate = () => Promise.reject(new Error("the status cannot be written"));
  await assert.rejects(t.apply(job("b", ENABLED), release(), { onRecreate }), /status cannot be written/);
  assert.equal((await t.live(job(""))).metadata.uid, uid);
});

const apiError = (code: number, message: string, causes: object[] = []) =>
  new StatusError({
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    code,
    message,
    ...(causes.length > 0 ? { details: { causes } } : {}),
  });

Deno.test("an invalid manifest deletes nothing, even if it opts in to recreation", async () => {
  await using t = await TestTarget.start();
  const service = (spec: object) => object("v1", "Service", "api", { spec }, ENABLED);
  await t.apply(service({ ports: [{ port: 80 }], selector: { app: "api" } }));
  const { metadata: { uid } } = await t.live(service({}));
  const error = await expectApiError(t.apply(service({ type: "ClusterIP", ports: null, selector: { app: "api" } })));
  assert.match(error.message, /spec\.ports/);
  assert.equal((await t.live(service({}))).metadata.uid, uid);
  assert.ok(!t.requests.some((request) => request.startsWith("DELETE")));
});

Deno.test("recreation waits for the old object's finalizers", async () => {
  await using t = await TestTarget.start();
  await t.apply(job("a", ENABLED));
  await t.edit(job(""), { metadata: { finalizers: ["demo.example/hold"] } });
  for (let i = 0; i < 2; i++) {
    const outcome = await t.apply(job("b", ENABLED));
    assert.ok(outcome.kind === "terminating");
    assert.deepEqual(outcome.live.metadata.finalizers, ["demo.example/hold"]);
  }
  assert.equal(t.requests.filter((request) => request.startsWith("DELETE")).length, 1);
  await t.edit(job(""), { metadata: { finalizers: null } });
  assert.equal((await t.apply(job("b", ENABLED))).kind, "created");
  assert.equal(await image(t), "b");
});

Deno.test("recreation succeeds if the old object disappears just after it has blocked the creation", async () => {
  await using t = await TestTarget.start();
  await t.apply(job("a", ENABLED));
  await t.edit(job(""), { metadata: { finalizers: ["demo.example/hold"] } });
  t.before = async () => {
    if (t.requests.slice(-3).join() !== "DELETE jobs,PATCH jobs,GET jobs") return;
    t.before = undefined;
    await t.edit(job(""), { metadata: { finalizers: null } });
  };
  assert.equal((await t.apply(job("b", ENABLED))).kind, "created");
  assert.equal(await image(t), "b");
});

Deno.test("a shutdown or crash after the deletion does not prevent the creation", async () => {
  await using t = await TestTarget.start();
  await t.apply(job("a", ENABLED));
  const shutdown = new AbortController();
  t.before = () => {
    if (t.requests.at(-2) === "DELETE jobs" && t.requests.at(-1) === "PATCH jobs") shutdown.abort();
  };
  await t.apply(job("b", ENABLED), release(), { signal: shutdown.signal });
  assert.deepEqual([await image(t), shutdown.signal.aborted], ["b", true]);
  // After a crash between deletion and creation, the next apply creates the missing object.
  t.before = (request) => {
    if (request.method === "DELETE") t.before = () => Promise.reject(new Error("killed"));
  };
  await assert.rejects(t.apply(job("c", ENABLED)), /killed/);
  t.before = undefined;
  assert.equal((await t.apply(job("c", ENABLED))).kind, "created");
});

Deno.test("a field that admission rewrites on creation does not cause repeated recreation", async () => {
  await using t = await TestTarget.start();
  // Simulate a mutating webhook that pins images only on creation.
  const pinImage = (manifest: Unstructured) =>
    JSON.parse(JSON.stringify(manifest).replace('"image":"a"', '"image":"a@sha256:1"'));
  const { client } = t.target;
  const create = client.create.bind(client);
  const apply = client.apply.bind(client);
  client.create = (resource, manifest, options) =>
    create(resource, pinImage(manifest as unknown as Unstructured), options);
  client.apply = async (resource, manifest, options) => {
    const isNew = await t.live(job("")).then(() => false, () => true);
    return await apply(resource, isNew ? pinImage(manifest as Unstructured) : manifest, options);
  };
  await t.apply(job("a", ENABLED));
  const { metadata: { uid } } = await t.live(job(""));
  t.requests.length = 0;
  const outcome = await t.apply(job("a", { annotations: { ...ENABLED.annotations, note: "new" } }));
  assert.equal(outcome.kind, "changed");
  assert.ok(!t.requests.some((request) => request.startsWith("DELETE")));
  const live = await t.live(job(""));
  assert.deepEqual([await image(t), live.metadata.uid, live.metadata.annotations?.note], ["a@sha256:1", uid, "new"]);
  assert.ok((await t.apply(job("b", ENABLED)) as { recreated?: true }).recreated);
});

Deno.test("an object that another client recreated is not deleted", async () => {
  await using t = await TestTarget.start();
  await t.apply(job("a", ENABLED));
  let theirs: string | undefined;
  t.before = async (request) => {
    if (request.method !== "DELETE" || theirs) return;
    await t.client.delete(t.resource(job("")), job("").metadata, { propagationPolicy: "Background" });
    const other = await t.client.create(
      t.resource(job("")),
      job("theirs", { labels: { "convoy.kumodo.io/release-uid": "x" } }),
    );
    theirs = other.metadata.uid;
  };
  const outcome = await t.apply(job("b", ENABLED));
  assert.equal(outcome.kind, "conflict");
  assert.equal((await t.live(job(""))).metadata.uid, theirs);
});

Deno.test("mayRecreate() requires Convoy's annotation on the manifest itself for kinds that hold data", () => {
  const check = (kind: string, annotations: Record<string, string>, common?: Record<string, string>) => {
    const manifest = object(kind === "Job" ? "batch/v1" : "v1", kind, "x", {}, { annotations });
    return mayRecreate(manifest, release(common ? { render: { type: "Auto", commonAnnotations: common } } : {}));
  };
  const own = { "convoy.kumodo.io/recreate": "Enabled" };
  const argo = { "argocd.argoproj.io/sync-options": "Validate=false, Force=true,Replace=true" };
  const flux = { "kustomize.toolkit.fluxcd.io/force": "enabled" };
  for (const annotations of [own, argo, flux]) assert.equal(check("Job", annotations), true);
  assert.equal(check("PersistentVolumeClaim", own), true);
  for (const kind of ["PersistentVolumeClaim", "Namespace"]) {
    assert.match(String(check(kind, argo)), /does not allow recreating a/);
    assert.match(String(check(kind, flux)), /does not allow recreating a/);
    assert.match(String(check(kind, own, own)), /commonAnnotations does not allow recreating/);
  }
  assert.equal(check("Job", own, own), true);
  assert.match(String(check("Job", { "argocd.argoproj.io/sync-options": "Replace=true" })), /annotate its manifest/);
  assert.equal(check("Job", { "argocd.argoproj.io/hook": "Sync" }), true);
  assert.match(String(check("Job", { ...argo, "convoy.kumodo.io/recreate": "true" })), /"true", not Enabled/);
});

Deno.test("immutableFields() recognizes the immutability errors of real servers and no other errors", () => {
  const fields = (...causes: [field: string, message: string][]) =>
    immutableFields(apiError(422, "x", causes.map(([field, message]) => ({ field, message }))));
  for (
    const [field, message] of [
      ["spec.template", 'Invalid value: {"a":"b"}: field is immutable'],
      ["spec.clusterIPs[0]", 'Invalid value: ["None"]: may not change once set'],
      ["roleRef", "Invalid value: {}: cannot change roleRef"],
      ["spec", "Forbidden: updates to statefulset spec for fields other than 'replicas' and 'template' are forbidden"],
      [
        "spec",
        "Forbidden: spec is immutable after creation except resources.requests for bound claims\n@@ -1,6 +1,6 @@",
      ],
      ["spec", "Forbidden: pod updates may not change fields other than `spec.containers[*].image`"],
      ["value", "Forbidden: may not be changed in an update."],
      ["spec", "Invalid value: failed rule: self.x == oldSelf.x"],
    ] as const
  ) assert.deepEqual(fields([field, message]), [field], message);
  assert.equal(fields(["spec.ports", "Required value"]), undefined);
  assert.equal(fields(["spec.x", "Required value"], ["spec.template", "field is immutable"]), undefined);
  assert.equal(fields(["metadata.uid", 'Invalid value: "x": field is immutable']), undefined);
  assert.equal(
    fields(["status.storedVersions[0]", 'Invalid value: "v1": missing from spec.versions']),
    undefined,
  );
  const webhook = 'admission webhook "w.demo.example" denied the request: spec.size is immutable';
  assert.deepEqual(immutableFields(apiError(403, webhook)), []);
  assert.match(
    immutableFieldError(apiError(403, webhook), [], "hint").message,
    /^the modified fields cannot be updated/,
  );
  assert.equal(
    immutableFields(apiError(403, 'jobs "x" is forbidden: User "u" cannot patch resource "jobs"')),
    undefined,
  );
});

Deno.test("toDryRunReplacement() omits the IP addresses and node ports of the old Service", () => {
  const service = (spec: JsonObject): Unstructured => object("v1", "Service", "s", { spec });
  const live = service({ clusterIP: "10.0.0.7", clusterIPs: ["10.0.0.7"], ports: [{ port: 80, nodePort: 30080 }] });
  const desired = service({
    clusterIP: "10.0.0.7",
    ports: [{ port: 80, nodePort: 30080 }, { port: 81, nodePort: 30081 }],
  });
  assert.deepEqual(toDryRunReplacement(desired, live).spec, { ports: [{ port: 80 }, { port: 81, nodePort: 30081 }] });
  assert.deepEqual(toDryRunReplacement(service({ clusterIP: "None" }), live).spec, { clusterIP: "None" });
  assert.deepEqual(
    desired.spec,
    service({
      clusterIP: "10.0.0.7",
      ports: [{ port: 80, nodePort: 30080 }, { port: 81, nodePort: 30081 }],
    }).spec,
  );
});
