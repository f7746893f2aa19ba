/** Tests admission warnings and errors for Convoy's kinds against an in-process API server. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { builtinKinds } from "../../builtin/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createApiHandler } from "../../generic/mod.ts";
import { MemoryStorage } from "../../storage/mod.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { servedKinds } from "../../served_kinds.ts";
import { openAdmission } from "./mod.ts";

const CONVOY = "/apis/convoy.kumodo.io/v1alpha1/namespaces/default";
const CORE = "/api/v1/namespaces/default";

interface ApiResponse {
  code: number;
  body: JsonObject;
  warnings: string[];
}

async function openServer(options: { readFromHost?: () => Promise<unknown> } = {}) {
  const storage = new MemoryStorage();
  const admission = await openAdmission({
    storage,
    clock: systemClock,
    logger: silentLogger,
    ...options,
  });
  const { admit, onDeleted: deleted, explainUnknown } = admission;
  const kinds = [...servedKinds(), ...builtinKinds(({ kind }) => kind === "Pod")];
  const api = createApiHandler({ kinds, storage, admit, onDeleted: deleted, explainUnknown, checkNamespaces: false });
  const send = async (
    method: string,
    path: string,
    body?: unknown,
    type = "application/json",
  ): Promise<ApiResponse> => {
    const response = await api.handle({
      method,
      path,
      headers: { "content-type": type },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      user: { name: "ann", groups: ["system:masters"] },
    });
    const bytes = response.headers["warning"] ?? "";
    assert.match(bytes, /^[\x20-\x7e\x80-\xff]*$/, "the Warning header must contain only valid header bytes");
    const header = Buffer.from(bytes, "latin1").toString("utf8");
    const warnings = [...header.matchAll(/299 - "((?:[^"\\]|\\.)*)"/g)].map((m) => m[1]!.replace(/\\(.)/g, "$1"));
    return { code: response.status, body: JSON.parse(String(response.body)), warnings };
  };
  return {
    send,
    storage,
    async [Symbol.asyncDispose]() {
      await api.close();
      await admission.close();
      await storage.close();
    },
  };
}

const convoyObject = (kind: string, name: string, spec: JsonObject, metadata: JsonObject = {}) => ({
  apiVersion: API_VERSION,
  kind,
  metadata: { name, ...metadata },
  spec,
});
const release = (name: string, spec: JsonObject = {}) =>
  convoyObject("Release", name, {
    cluster: { name: "eu" },
    source: { git: { repository: "apps", path: "shop" } },
    ...spec,
  });
const CLUSTER = convoyObject("Cluster", "eu", { inCluster: true });
const REPOSITORY = convoyObject("GitRepository", "apps", { url: "https://git.example/apps" });
const MERGE = "application/merge-patch+json";

Deno.test("admission: accepts a Release before its references exist and warns about each one", async () => {
  await using server = await openServer();
  const first = await server.send("POST", `${CONVOY}/releases`, release("shop"));
  assert.equal(first.code, 201);
  assert.deepEqual(first.warnings, [
    'spec.cluster.name: Cluster "eu" does not exist in namespace "default"; reconciliation will wait for it',
    'spec.source.git.repository: GitRepository "apps" does not exist in namespace "default"; reconciliation will wait for it',
  ]);
  const rejected = await server.send("POST", `${CONVOY}/releases`, release("bad", { interval: "often" }));
  assert.deepEqual([rejected.code, rejected.warnings], [422, []]);
  assert.equal((await server.send("POST", `${CONVOY}/clusters`, CLUSTER)).code, 201);
  assert.equal((await server.send("POST", `${CONVOY}/gitrepositories`, REPOSITORY)).code, 201);
  const second = await server.send(
    "POST",
    `${CONVOY}/releases`,
    release("other", { render: { targetNamespace: "b" } }),
  );
  assert.deepEqual([second.code, second.warnings], [201, []]);
});

Deno.test("admission: skips the checks when the spec is unchanged", async () => {
  await using server = await openServer();
  await server.send("POST", `${CONVOY}/releases`, release("shop"));
  const label = await server.send("PATCH", `${CONVOY}/releases/shop`, { metadata: { labels: { a: "b" } } }, MERGE);
  assert.deepEqual([label.code, label.warnings], [200, []]);
  const status = await server.send("PATCH", `${CONVOY}/releases/shop/status`, { status: { renderRef: "r" } }, MERGE);
  assert.deepEqual([status.code, status.warnings], [200, []]);
  const spec = await server.send("PATCH", `${CONVOY}/releases/shop`, { spec: { interval: "7m" } }, MERGE);
  assert.equal(spec.warnings.length, 2);
});

Deno.test("admission: warns about terminating references, and lists up to three dependent Releases on deletion", async () => {
  await using server = await openServer();
  await server.send("POST", `${CONVOY}/clusters`, {
    ...CLUSTER,
    metadata: { name: "eu", finalizers: ["convoy.kumodo.io/f"] },
  });
  await server.send("POST", `${CONVOY}/gitrepositories`, REPOSITORY);
  for (const name of ["a", "b", "c", "d"]) {
    await server.send("POST", `${CONVOY}/releases`, release(name, { render: { targetNamespace: name } }));
  }
  const blocked = await eventually(async () => {
    const response = await server.send("DELETE", `${CONVOY}/clusters/eu?dryRun=All`);
    return response.warnings.length ? response : undefined;
  }, { on: "the index has the Releases" });
  assert.deepEqual(blocked.warnings, [
    "4 Releases reference this Cluster (a, b, c, ...): deletion is blocked until they are deleted",
  ]);
  assert.equal((await server.send("DELETE", `${CONVOY}/clusters/eu`)).code, 200);
  const late = await server.send(
    "POST",
    `${CONVOY}/releases`,
    release("late", { render: { targetNamespace: "late" } }),
  );
  assert.deepEqual([late.code, late.warnings], [201, ['spec.cluster.name: Cluster "eu" is being deleted']]);
  await eventually(async () =>
    (await server.send("DELETE", `${CONVOY}/gitrepositories/apps?dryRun=All`)).warnings[0]?.startsWith("5 Releases") ||
    undefined
  );
  for (const name of ["b", "c", "d", "late"]) await server.send("DELETE", `${CONVOY}/releases/${name}`);
  const deleted = await eventually(async () => {
    const response = await server.send("DELETE", `${CONVOY}/gitrepositories/apps?dryRun=All`);
    return response.warnings[0]?.startsWith("1 ") ? response : undefined;
  });
  assert.deepEqual(deleted.warnings, [
    "1 Release references this GitRepository (a): applied objects are preserved but no longer receive updates",
  ]);
});

Deno.test("admission: warns when another Release has the same cluster, source, path and target namespace", async () => {
  await using server = await openServer();
  await server.send("POST", `${CONVOY}/clusters`, CLUSTER);
  await server.send("POST", `${CONVOY}/gitrepositories`, REPOSITORY);
  await server.send("POST", `${CONVOY}/releases`, release("one"));
  const duplicate = {
    ...release("two"),
    spec: { ...release("two").spec, source: { git: { repository: "apps", path: "./shop/" } } },
  };
  const warned = await eventually(async () => {
    const { code, warnings } = await server.send("POST", `${CONVOY}/releases?dryRun=All`, duplicate);
    return warnings.length ? { code, warnings } : undefined;
  });
  assert.equal(warned.code, 201);
  assert.match(warned.warnings[0]!, /^spec\.source: Release "one" has the same cluster, source, path and target/);
  const itself = await server.send("PATCH", `${CONVOY}/releases/one`, { spec: { interval: "7m" } }, MERGE);
  assert.deepEqual([itself.code, itself.warnings], [200, []]);
});

Deno.test("admission: two Releases of one chart cause a warning only if they have the same release name", async () => {
  await using server = await openServer();
  const warns = async (name: string, spec: JsonObject, query = "?dryRun=All"): Promise<boolean> => {
    const { code, warnings } = await server.send("POST", `${CONVOY}/releases${query}`, release(name, spec));
    assert.equal(code, 201);
    return warnings.some((warning) => warning.includes("has the same cluster"));
  };
  const chart = { source: { chart: { registry: "charts", name: "redis", version: "1.0.0" } } };
  for (const [name, spec] of Object.entries({ cache: chart, directory: { render: { type: "Helm" } } })) {
    await warns(name, spec, "");
    await eventually(() => warns("renamed", { ...spec, render: { helm: { releaseName: name } } }));
    assert.equal(await warns("other", spec), false);
    assert.equal(await warns("other", { ...spec, render: { helm: { releaseName: "queue" } } }), false);
  }
});

Deno.test("admission: a directory counts as a chart while its latest Render is one", async () => {
  await using server = await openServer();
  await server.send("POST", `${CONVOY}/releases`, release("one"));
  const warns = async (): Promise<boolean> => {
    const { warnings } = await server.send("POST", `${CONVOY}/releases?dryRun=All`, release("two"));
    return warnings.some((warning) => warning.includes("has the same cluster"));
  };
  const row = { revision: "v1", size: 1, objects: 1, time: "2026-01-01T00:00:00Z" };
  const chart = { ...row, renderRef: "a", chart: { name: "shop", version: "1.0.0" } };
  for (const renders of [[], [chart], [chart, { ...row, renderRef: "b" }]]) {
    const { code, body } = await server.send("PATCH", `${CONVOY}/releases/one/status`, { status: { renders } }, MERGE);
    assert.equal(code, 200, String(body.message));
    await eventually(async () => await warns() === (renders.length !== 1));
  }
});

Deno.test("createNamespace: true is rejected with the form that works", async () => {
  await using server = await openServer();
  const spec = { render: { targetNamespace: "shop" }, createNamespace: true };
  const set = convoyObject("ReleaseSet", "shop", {
    clusters: { names: ["c"] },
    template: { spec: { ...spec, source: { git: { repository: "apps" } } } },
  });
  for (const [plural, object] of Object.entries({ releases: release("shop", spec), releasesets: set })) {
    const responses = [
      await server.send("POST", `${CONVOY}/${plural}`, object),
      await server.send("PATCH", `${CONVOY}/${plural}/shop?fieldManager=m`, object, "application/apply-patch+yaml"),
    ];
    for (const { code, warnings, body } of responses) {
      assert.ok(code >= 400);
      assert.match(warnings.join(), /spec\.createNamespace: did you mean "\{\}"\?/, String(body.message));
    }
  }
});

Deno.test("admission: warns about a missing Secret or key without revealing Secret data", async () => {
  await using server = await openServer();
  const cluster = convoyObject("Cluster", "c", { kubeconfigSecretRef: { name: "kc" } });
  const dry = `${CONVOY}/clusters?dryRun=All`;
  assert.deepEqual((await server.send("POST", dry, cluster)).warnings, [
    'spec.kubeconfigSecretRef.name: Secret "kc" does not exist in namespace "default"; reconciliation will wait for it',
  ]);
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "kc" }, stringData: { other: "hunter2" } };
  await server.send("POST", `${CORE}/secrets`, secret);
  assert.deepEqual((await server.send("POST", dry, cluster)).warnings, [
    'spec.kubeconfigSecretRef.name: Secret "kc" has no key "kubeconfig" in its data; reconciliation will wait for it',
  ]);
  await server.send("PATCH", `${CORE}/secrets/kc`, { stringData: { kubeconfig: "x" } }, MERGE);
  assert.deepEqual((await server.send("POST", dry, cluster)).warnings, []);
  await using aggregated = await openServer({ readFromHost: () => Promise.resolve({ data: { kubeconfig: "eA==" } }) });
  assert.deepEqual((await aggregated.send("POST", dry, cluster)).warnings, []);
});

Deno.test("admission: adds hints after the standard unknown field warnings, only for Convoy's kinds", async () => {
  await using server = await openServer();
  await server.send("POST", `${CONVOY}/clusters`, CLUSTER);
  await server.send("POST", `${CONVOY}/gitrepositories`, REPOSITORY);
  const wrong = release("shop", { intervall: "5m", targetNamespace: "x", zzz: 1 });
  const hints = [
    'spec.intervall: did you mean "spec.interval"?',
    'spec.targetNamespace: did you mean "spec.render.targetNamespace"?',
  ];
  const warned = await server.send("POST", `${CONVOY}/releases?dryRun=All&fieldValidation=Warn`, wrong);
  const standard = ["intervall", "targetNamespace", "zzz"].map((f) => `unknown field "spec.${f}"`);
  assert.deepEqual([warned.code, warned.warnings], [201, [...standard, ...hints]]);
  const strict = await server.send("POST", `${CONVOY}/releases?fieldValidation=Strict`, wrong);
  assert.equal(strict.code, 400);
  assert.ok(String(strict.body["message"]).endsWith(`strict decoding error: ${standard.join(", ")}`));
  assert.deepEqual(strict.warnings, hints);
  const ignored = await server.send("POST", `${CONVOY}/releases?dryRun=All&fieldValidation=Ignore`, wrong);
  assert.deepEqual([ignored.code, ignored.warnings], [201, []]);
  const applied = await server.send(
    "PATCH",
    `${CONVOY}/releases/shop?fieldManager=ann`,
    release("shop", { healthRules: [{ kind: "Pod", helthy: "true" }] }),
    "application/apply-patch+yaml",
  );
  assert.equal(applied.code, 400);
  assert.deepEqual(applied.warnings, ['spec.healthRules[0].helthy: did you mean "spec.healthRules[0].healthy"?']);
  const map = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "m" }, dta: {} };
  const other = await server.send("POST", `${CORE}/configmaps?dryRun=All&fieldValidation=Warn`, map);
  assert.deepEqual(other.warnings, ['unknown field "dta"']);
});

Deno.test("admission: rejects a misspelled enum value and suggests the closest one", async () => {
  await using server = await openServer();
  const response = await server.send("POST", `${CONVOY}/releases`, release("shop", { deletionPolicy: "orphn" }));
  assert.equal(response.code, 422);
  assert.ok(response.warnings.includes('spec.deletionPolicy: did you mean "Orphan"?'), response.warnings.join("\n"));
});

Deno.test("admission: an object stored before validation became stricter can be updated, finalized and deleted", async () => {
  await using server = await openServer();
  const stored = {
    ...release("old", {
      interval: "1ms",
      healthRules: [{ group: "", kind: "Pod", healthy: "object." }],
      drift: { mode: "Report", ignore: [{ paths: ["spec/replicas"] }] },
      mutations: [{ name: "m", target: { group: "", kind: "Pod" }, jsonPatch: [{ op: "add", path: "/a" }] }],
    }),
  };
  const metadata = {
    name: "old",
    namespace: "default",
    uid: "u",
    generation: 1,
    creationTimestamp: "2026-01-01T00:00:00Z",
    finalizers: ["convoy.kumodo.io/finalizer"],
  };
  await server.storage.create("/convoy.kumodo.io/releases/default/old", JSON.stringify({ ...stored, metadata }));
  const status = await server.send("PATCH", `${CONVOY}/releases/old/status`, { status: { renderRef: "r" } }, MERGE);
  assert.equal(status.code, 200, JSON.stringify(status.body));
  assert.ok(status.warnings.some((w) => w.startsWith("spec.interval: ")), status.warnings.join("\n"));
  const sync = await server.send("POST", `${CONVOY}/releases/old/sync`);
  assert.equal(sync.code, 200, JSON.stringify(sync.body));
  const other = await server.send("PATCH", `${CONVOY}/releases/old`, { spec: { timeout: "9m" } }, MERGE);
  assert.equal(other.code, 200, JSON.stringify(other.body));
  const worse = await server.send("PATCH", `${CONVOY}/releases/old`, { spec: { interval: "2ms" } }, MERGE);
  assert.equal(worse.code, 422);
  assert.equal((await server.send("DELETE", `${CONVOY}/releases/old`)).code, 200);
  const last = await server.send("PATCH", `${CONVOY}/releases/old`, { metadata: { finalizers: null } }, MERGE);
  assert.equal(last.code, 200, JSON.stringify(last.body));
  assert.equal((await server.send("GET", `${CONVOY}/releases/old`)).code, 404);
});

Deno.test("admission: warns when the connection settings of a referenced Cluster change", async () => {
  await using server = await openServer();
  await server.send("POST", `${CONVOY}/clusters`, CLUSTER);
  await server.send("POST", `${CONVOY}/gitrepositories`, REPOSITORY);
  await server.send("POST", `${CORE}/secrets`, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "kc" },
    stringData: { kubeconfig: "x" },
  });
  const move = { spec: { inCluster: false, kubeconfigSecretRef: { name: "kc" } } };
  const dry = `${CONVOY}/clusters/eu?dryRun=All`;
  const unreferenced = await server.send("PATCH", dry, move, MERGE);
  assert.deepEqual([unreferenced.code, unreferenced.warnings], [200, []]);
  await server.send("POST", `${CONVOY}/releases`, release("shop"));
  const warned = await eventually(async () => {
    const response = await server.send("PATCH", dry, move, MERGE);
    return response.warnings.length ? response : undefined;
  });
  assert.equal(warned.code, 200);
  assert.match(warned.warnings[0]!, /^spec: 1 Release references this Cluster\. If it now points to a different/);
  assert.deepEqual((await server.send("PATCH", dry, { spec: { qps: 7 } }, MERGE)).warnings, []);
});

Deno.test("admission: a ReleaseInventory can only be owned by the Release of the same name", async () => {
  await using server = await openServer();
  const owned = (name: string) => ({
    apiVersion: API_VERSION,
    kind: "ReleaseInventory",
    metadata: { name: "shop", ownerReferences: [{ apiVersion: API_VERSION, kind: "Release", name, uid: "u" }] },
  });
  const wrong = await server.send("POST", `${CONVOY}/releaseinventories`, owned("other"));
  assert.equal(wrong.code, 422);
  assert.match(JSON.stringify(wrong.body), /metadata\.ownerReferences\[0\]\.name/);
  const right = await server.send("POST", `${CONVOY}/releaseinventories?dryRun=All`, owned("shop"));
  assert.equal(right.code, 201, JSON.stringify(right.body));
});

Deno.test("admission: a non-ASCII field name is encoded as UTF-8 and cannot inject a header", async () => {
  await using server = await openServer();
  const name = "interv\u00e1l\u010d\u010aX-Evil";
  const response = await server.send(
    "POST",
    `${CONVOY}/releases?dryRun=All&fieldValidation=Warn`,
    release("a", { [name]: 1 }),
  );
  assert.equal(response.warnings[0], `unknown field "spec.${name}"`);
});

Deno.test("admission: reads one key per reference and never lists, even with 10,000 Releases", async () => {
  const storage = new MemoryStorage();
  for (let i = 0; i < 10_000; i++) {
    const name = `r${i}`;
    await storage.create(
      `/convoy.kumodo.io/releases/default/${name}`,
      JSON.stringify({ ...release(name), metadata: { name, namespace: "default" } }),
    );
  }
  const reads: string[] = [];
  const counted = new Proxy(storage, {
    get(target, key) {
      const value = Reflect.get(target, key);
      if (typeof value !== "function") return value;
      return (...args: unknown[]) => {
        if (key === "get" || key === "list") reads.push(`${key} ${String(args[0])}`);
        return value.apply(target, args);
      };
    },
  });
  const admission = await openAdmission({ storage: counted, clock: systemClock, logger: silentLogger });
  reads.length = 0;
  const warnings: string[] = [];
  const request = {
    group: "convoy.kumodo.io",
    version: "v1alpha1",
    subresource: "",
    user: { name: "ann", groups: [] },
    dryRun: false,
    namespace: "default",
    warn: (text: string) => void warnings.push(text),
    warnOnSuccess: (text: string) => void warnings.push(text),
  };
  await admission.admit(release("new"), undefined, {
    ...request,
    operation: "CREATE",
    kind: "Release",
    resource: "releases",
  });
  await admission.onDeleted(CLUSTER, { ...request, kind: "Cluster", removed: false });
  assert.deepEqual(reads, [
    "get /convoy.kumodo.io/clusters/default/eu",
    "get /convoy.kumodo.io/gitrepositories/default/apps",
  ]);
  assert.ok(warnings.some((w) => w.startsWith('spec.source: Release "r0" has the same')), warnings.join("\n"));
  assert.equal(
    warnings.at(-1),
    "10000 Releases reference this Cluster (r0, r1, r10, ...): deletion is blocked until they are deleted",
  );
  await admission.close();
  await storage.close();
});

Deno.test("admission: spec.createNamespace requires a target namespace and valid keys", async () => {
  await using server = await openServer();
  const create = (spec: JsonObject) => server.send("POST", `${CONVOY}/releases`, release("shop", spec));
  const render = { targetNamespace: "shop" };
  assert.match(String((await create({ createNamespace: {} })).body.message), /spec\.render\.targetNamespace: Required/);
  for (const section of ["labels", "annotations"]) {
    const { body } = await create({ render, createNamespace: { [section]: { "a b": "x" } } });
    assert.match(String(body.message), new RegExp(`spec.createNamespace.${section}: Invalid value: "a b"`));
  }
  assert.equal((await create({ render, createNamespace: { labels: { team: "a" } } })).code, 201);
});

Deno.test("a null that kubectl's client-side apply drops from a free-form field causes a warning", async () => {
  await using server = await openServer();
  const annotate = (spec: JsonObject): JsonObject => ({
    annotations: { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec }) },
  });
  const withValues = (values: JsonObject): JsonObject => ({ render: { helm: { values } } });
  const fields = ({ warnings }: ApiResponse): string[] =>
    warnings.filter((text) => text.includes("--server-side")).map((text) => text.split(":")[0]!);
  const applied = { ...withValues({ resources: null, db: { tls: null, kept: null } }), timeout: null };
  const created = {
    ...release("web", withValues({ db: { kept: null } })),
    metadata: { name: "web", ...annotate(applied) },
  };
  assert.deepEqual(fields(await server.send("POST", `${CONVOY}/releases`, created)), [
    "spec.render.helm.values.resources",
    "spec.render.helm.values.db.tls",
  ]);
  const patch = (body: JsonObject): Promise<ApiResponse> =>
    server.send("PATCH", `${CONVOY}/releases/web`, body, "application/merge-patch+json");
  assert.deepEqual(fields(await patch({ metadata: { labels: { a: "b" } } })), []);
  const added = withValues({ probe: null });
  assert.deepEqual(fields(await patch({ metadata: annotate(added), spec: added })), ["spec.render.helm.values.probe"]);

  const template = (values: JsonObject): JsonObject => ({
    clusters: { selector: {} },
    template: { spec: { source: { git: { repository: "apps", path: "shop" } }, ...withValues(values) } },
  });
  const set = convoyObject("ReleaseSet", "fleet", template({}), annotate(template({ resources: null })));
  const response = await server.send("POST", `${CONVOY}/releasesets`, set);
  assert.deepEqual(
    fields(response),
    ["spec.template.spec.render.helm.values.resources"],
    JSON.stringify(response.body),
  );
});
