 /**
  * Runs checks with `@kubernetes/client-node` and prints one JSON line per check. The arguments are the kubeconfigs of
  * an administrator and of a read-only user (or ""). This is a separate process, because the client's connections
  * cannot be closed.
  * @module
  */
import assert from "node:assert/strict";
import {
  ApiException,
  CoreV1Api,
  CustomObjectsApi,
  KubeConfig,
  KubernetesObjectApi,
  makeInformer,
  PatchStrategy,
  Watch,
} from "@kubernetes/client-node";

const RELEASES = { group: "convoy.kumodo.io", version: "v1alpha1", namespace: "default", plural: "releases" };

const release = (name: string, path = "web") => ({
  apiVersion: "convoy.kumodo.io/v1alpha1",
  kind: "Release",
  metadata: { name, namespace: "default", labels: { app: name } },
  spec: { cluster: { name: "north" }, source: { git: { repository: "shop", path } } },
});

interface Obj {
  metadata: { name: string; resourceVersion: string; labels?: Record<string, string>; managedFields?: unknown[] };
  spec?: Record<string, unknown>;
  data?: Record<string, string>;
}

function load(file: string): KubeConfig {
  const config = new KubeConfig();
  config.loadFromFile(file);
  return config;
}

async function getStatusCode(run: () => Promise<unknown>): Promise<number> {
  try {
    await run();
  } catch (error) {
    if (error instanceof ApiException) return error.code;
    throw error;
  }
  return 200;
}

async function createListUpdateApplyDelete(config: KubeConfig): Promise<void> {
  const api = config.makeApiClient(CustomObjectsApi);
  for (const name of ["web", "db"]) {
    const created = await api.createNamespacedCustomObject({ ...RELEASES, body: release(name) }) as Obj;
    assert.equal(created.metadata.name, name);
  }
  const list = await api.listNamespacedCustomObject({ ...RELEASES, labelSelector: "app=web" }) as { items: Obj[] };
  assert.deepEqual(list.items.map((o) => o.metadata.name), ["web"]);
  const page = await api.listNamespacedCustomObject({ ...RELEASES, limit: 1 }) as {
    items: Obj[];
    metadata: { _continue?: string; continue?: string };
  };
  assert.equal(page.items.length, 1);
  const rest = await api.listNamespacedCustomObject({ ...RELEASES, limit: 1, _continue: page.metadata.continue! }) as {
    items: Obj[];
  };
  assert.deepEqual([...page.items, ...rest.items].map((o) => o.metadata.name), ["db", "web"]);

  const old = await api.getNamespacedCustomObject({ ...RELEASES, name: "web" }) as Obj;
  const next = { ...old, metadata: { ...old.metadata, labels: { app: "web", tier: "front" } } };
  const updated = await api.replaceNamespacedCustomObject({ ...RELEASES, name: "web", body: next }) as Obj;
  assert.notEqual(updated.metadata.resourceVersion, old.metadata.resourceVersion);
  assert.equal(await getStatusCode(() => api.replaceNamespacedCustomObject({ ...RELEASES, name: "web", body: next })), 409);

  const objects = KubernetesObjectApi.makeApiClient(config);
  const applied = await objects.patch(
    release("web", "site") as never,
    undefined,
    undefined,
    "tool",
    true,
    PatchStrategy.ServerSideApply,
  ) as unknown as Obj;
  assert.equal(JSON.stringify(applied.spec).includes('"path":"site"'), true);
  assert.ok(JSON.stringify(applied.metadata.managedFields).includes('"manager":"tool"'));
  const conflict = getStatusCode(() =>
    objects.patch(
      release("web", "other") as never,
      undefined,
      undefined,
      "rival",
      false,
      PatchStrategy.ServerSideApply,
    )
  );
  assert.equal(await conflict, 409);

  await api.deleteNamespacedCustomObject({ ...RELEASES, name: "db" });
  assert.equal(await getStatusCode(() => api.getNamespacedCustomObject({ ...RELEASES, name: "db" })), 404);
}

async function watchAndInformer(config: KubeConfig): Promise<void> {
  const core = config.makeApiClient(CoreV1Api);
  const map = (name: string, v: string) => ({ metadata: { name, namespace: "default" }, data: { v } });
  await core.createNamespacedConfigMap({ namespace: "default", body: map("a", "1") });

  const informer = makeInformer(
    config,
    "/api/v1/namespaces/default/configmaps",
    () => core.listNamespacedConfigMap({ namespace: "default" }),
  );
  const waiters = new Map<string, () => void>();
  const seen: string[] = [];
  for (const event of ["add", "update", "delete"] as const) {
    informer.on(event, (o) => {
      const description = `${event} ${o.metadata?.name} ${o.data?.v}`;
      seen.push(description);
      waiters.get(description)?.();
    });
  }
  const until = (description: string) =>
    new Promise<void>((resolve) => seen.includes(description) ? resolve() : waiters.set(description, resolve));
  await informer.start();
  await until("add a 1");

  const events: string[] = [];
  const deleted = Promise.withResolvers<void>();
  const { metadata } = await core.listNamespacedConfigMap({ namespace: "default" });
  const abort = await new Watch(config).watch(
    "/api/v1/namespaces/default/configmaps",
    { resourceVersion: metadata!.resourceVersion, fieldSelector: "metadata.name=b" },
    (type, o: Obj) => {
      events.push(`${type} ${o.metadata.name} ${o.data?.v}`);
      if (type === "DELETED") deleted.resolve();
    },
    () => {},
  );
  await core.createNamespacedConfigMap({ namespace: "default", body: map("b", "1") });
  await core.replaceNamespacedConfigMap({ name: "b", namespace: "default", body: map("b", "2") });
  await core.deleteNamespacedConfigMap({ name: "b", namespace: "default" });
  await deleted.promise;
  await Promise.all(["add b 1", "update b 2", "delete b 2"].map(until));
  assert.deepEqual(events, ["ADDED b 1", "MODIFIED b 2", "DELETED b 2"]);
  assert.equal(informer.get("a", "default")?.data?.v, "1");
  assert.equal(informer.get("b", "default"), undefined);
  abort.abort();
  await informer.stop();
}

async function checkReadOnlyUser(config: KubeConfig): Promise<void> {
  const api = config.makeApiClient(CustomObjectsApi);
  const list = await api.listNamespacedCustomObject(RELEASES) as { items: Obj[] };
  assert.deepEqual(list.items.map((o) => o.metadata.name), ["web"]);
  await assert.rejects(
    () => api.createNamespacedCustomObject({ ...RELEASES, body: release("new") }),
    (error: ApiException<unknown>) =>
      error.code === 403 && /is forbidden: User \\*"[a-z:-]+\\*" cannot create/.test(error.message),
  );
}

const [admin, view] = Deno.args as [string, string];
const checks: [string, () => Promise<void>][] = [
  ["create, list, update conflict, apply, delete", () => createListUpdateApplyDelete(load(admin))],
  ["a watch and an informer observe each change in order", () => watchAndInformer(load(admin))],
];
if (view) checks.push(["a write by a read-only user gets the standard Forbidden message", () => checkReadOnlyUser(load(view))]);
for (const [check, run] of checks) {
  const failure = await run().then(() => "", (error) => String(error?.stack ?? error));
  console.log(JSON.stringify({ check, ok: failure === "", failure }));
}
Deno.exit(0);
