import assert from "node:assert/strict";
import { EVENTS, NAMESPACES, RELEASE_INVENTORIES, RELEASES, SECRETS } from "../shared/api/mod.ts";
import { LEASES } from "../shared/kube/controller/mod.ts";
import { type KubeObject, StatusError } from "../shared/kube/client/mod.ts";
import { createMetrics } from "../shared/base/runtime/mod.ts";
import { FakeClock } from "../tests/support/base/fake_clock.ts";
import { startApiServer } from "./start.ts";
import { release, withServer, withTempDir } from "../tests/support/apiserver/server.ts";
import { sendRequest } from "../shared/base/net/mod.ts";

type Obj = KubeObject & { spec?: Record<string, unknown>; status?: Record<string, unknown> };

/** Returns the HTTP status of a rejected request, or 200 if it succeeds. */
async function getStatusCode(promise: Promise<unknown>): Promise<number> {
  try {
    await promise;
    return 200;
  } catch (error) {
    if (error instanceof StatusError) return error.code;
    throw error;
  }
}

const secret = (name: string, namespace = "default") => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name, namespace },
  stringData: { a: "b" },
});

Deno.test("startApiServer() serves its kinds over TLS, creates the initial namespaces and rejects unknown ones", () =>
  withServer({}, async (_server, as) => {
    const admin = await as("root", "system:masters");
    const names = (await admin.list<KubeObject>(NAMESPACES)).items.map((n) => n.metadata.name);
    assert.deepEqual(names.sort(), ["convoy-system", "default"]);
    const created = await admin.create<Obj>(RELEASES, release("shop"));
    assert.equal(created.metadata.generation, 1);
    assert.equal(created.spec?.["interval"], "10m");
    assert.equal(await getStatusCode(admin.create(RELEASES, release("shop"))), 409);
    assert.equal(await getStatusCode(admin.create(RELEASES, release("shop", "nowhere"))), 404);
    assert.equal(await getStatusCode(admin.create(SECRETS, secret("s"))), 200);
    assert.equal(await getStatusCode(admin.create(RELEASES, { ...release("bad"), spec: {} } as KubeObject)), 422);
    const lease = {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "l", namespace: "convoy-system" },
    };
    assert.equal(await getStatusCode(admin.create(LEASES, lease as KubeObject)), 200);
  }));

Deno.test("startApiServer() rejects deleting the initial namespaces and preserves their contents", () =>
  withServer({}, async (_server, as) => {
    const admin = await as("root", "system:masters");
    await admin.create(SECRETS, secret("kept"));
    for (const name of ["default", "convoy-system"]) {
      for (const query of ["", "?dryRun=All"]) {
        await assert.rejects(
          admin.raw({ method: "DELETE", path: `/api/v1/namespaces/${name}${query}` }),
          (e: StatusError) =>
            e.code === 403 &&
            e.message.includes(`namespaces "${name}" is forbidden: this namespace may not be deleted`),
        );
      }
      const namespace = await admin.get<Obj>(NAMESPACES, { name });
      assert.equal(namespace.metadata.deletionTimestamp, undefined);
    }
    assert.equal((await admin.get<Obj>(SECRETS, { namespace: "default", name: "kept" })).metadata.name, "kept");
  }));

Deno.test("a watch over TLS reports changes and ends when the server closes", async () => {
  const seen: string[] = [];
  let ended = false;
  await withServer({}, async (server, as) => {
    const admin = await as("root", "system:masters");
    const watch = await admin.watch<KubeObject>(RELEASES, { resourceVersion: "0" });
    await admin.create(RELEASES, release("shop"));
    const reading = (async () => {
      for await (const event of watch) {
        if (event.type === "ERROR") break;
        seen.push(`${event.type} ${(event.object as KubeObject).metadata.name}`);
        if (seen.length === 1) await server.close();
      }
      ended = true;
    })().catch(() => ended = true);
    await reading;
  });
  assert.deepEqual(seen, ["ADDED shop"]);
  assert.equal(ended, true);
});

Deno.test("each built-in identity has only the permissions that its loops need", () =>
  withServer({}, async (_server, as) => {
    const admin = await as("root", "system:masters");
    await admin.create(RELEASES, release("shop"));
    await admin.create(SECRETS, secret("s"));
    const observer = await as("observer", "convoy:observer");
    const manager = await as("controller-manager", "convoy:controller-manager");
    const view = await as("viewer", "convoy:view");
    const unprivileged = await as("nobody");
    const key = { name: "shop", namespace: "default" };

    const condition = {
      type: "InSync",
      status: "True",
      reason: "InSync",
      message: "",
      lastTransitionTime: "2026-01-01T00:00:00Z",
    };
    const applied = await observer.apply<Obj>(RELEASES, {
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "Release",
      metadata: key,
      status: { conditions: [condition] },
    } as never, { fieldManager: "convoy-drift", force: true, subresource: "status" });
    assert.equal((applied.status?.["conditions"] as { type: string }[])[0]?.type, "InSync");
    const patch = { type: "merge" as const, body: { spec: { suspend: true } } };
    assert.equal(await getStatusCode(observer.patch(RELEASES, key, patch)), 403);
    assert.equal(await getStatusCode(observer.delete(RELEASES, key)), 403);
    assert.equal(await getStatusCode(observer.get(SECRETS, { name: "s", namespace: "default" })), 200);
    const inventory = {
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "ReleaseInventory",
      metadata: key,
      inventory: [],
    };
    const applyOptions = (fieldManager: string) => ({ fieldManager, force: true });
    assert.equal(
      await getStatusCode(observer.apply(RELEASE_INVENTORIES, inventory, applyOptions("convoy-drift"))),
      403,
    );
    assert.equal(
      await getStatusCode(manager.apply(RELEASE_INVENTORIES, inventory, applyOptions("convoy-release-inventory"))),
      200,
    );
    assert.equal(
      await getStatusCode(observer.apply(RELEASE_INVENTORIES, inventory, applyOptions("convoy-drift"))),
      200,
    );

    // The controller manager creates Releases on behalf of ReleaseSets.
    assert.equal(await getStatusCode(observer.create(RELEASES, release("other"))), 403);
    assert.equal(await getStatusCode(manager.create(RELEASES, release("other"))), 200);
    // The controller manager may create a Secret in any namespace, because the upgrade from 0.5.0 moves private values
    // from a Release's spec to a new Secret. It may not update or delete Secrets here.
    assert.equal(await getStatusCode(manager.create(SECRETS, secret("root-entry-values"))), 200);
    assert.equal(await getStatusCode(manager.update(SECRETS, secret("s"))), 403);
    assert.equal(await getStatusCode(manager.delete(SECRETS, { name: "s", namespace: "default" })), 403);
    assert.equal(await getStatusCode(manager.create(SECRETS, secret("key", "convoy-system"))), 200);
    assert.equal(await getStatusCode(view.list(RELEASES)), 200);
    assert.equal(await getStatusCode(view.list(SECRETS)), 403);
    assert.equal(await getStatusCode(view.raw({ method: "POST", path: actionPath("sync") })), 403);
    assert.equal(await getStatusCode(unprivileged.list(RELEASES)), 403);
    assert.equal(await getStatusCode(unprivileged.raw({ method: "GET", path: "/apis" })), 200);
    await assert.rejects(view.list(SECRETS), (e) =>
      e instanceof StatusError &&
      /^secrets is forbidden: User "viewer" cannot list resource "secrets" in API group "" at the cluster scope/.test(
        e.message,
      ));
  }));

function actionPath(action: string): string {
  return `/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releases/shop/${action}`;
}

Deno.test("sync, pin, mutations and lifecycle requests set the sync annotation, and only spec changes increase the generation", () =>
  withServer({}, async (_server, as) => {
    const admin = await as("alice", "system:masters");
    await admin.create(RELEASES, release("shop"));
    const request = (method: "POST" | "PUT" | "DELETE", action: string, body?: unknown) =>
      admin.raw<Obj>({ method, path: actionPath(action), ...(body === undefined ? {} : { body }) });
    const getSyncTime = (object: Obj) => object.metadata.annotations!["convoy.kumodo.io/sync-requested-at"]!;

    const [one, two] = [await request("POST", "sync"), await request("POST", "sync", {})];
    assert.equal(one.kind, "Release");
    assert.ok(getSyncTime(one) < getSyncTime(two));
    assert.equal(two.metadata.generation, 1);
    const key = { name: "shop", namespace: "default" };
    const revision = "main@sha1:1";
    const row = { renderRef: "sha256-1", revision, time: "2026-01-01T00:00:00Z", size: 1, objects: 1 };
    const body = {
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "Release",
      metadata: key,
      status: { renders: [row] },
    };
    await admin.apply(RELEASES, body as never, { fieldManager: "test", subresource: "status" });
    const pinned = await request("PUT", "pin", { revision, reason: "hold" });
    assert.equal((pinned.spec!["pin"] as { by: string }).by, "alice");
    assert.equal(pinned.metadata.generation, 2);
    assert.equal((await request("DELETE", "pin")).spec!["pin"], undefined);
    const mutation = { name: "m", target: { kind: "Deployment" }, mergePatch: { spec: { replicas: 1 } } };
    const mutated = await request("PUT", "mutations", { mutations: [mutation] });
    assert.deepEqual((mutated.spec!["mutations"] as { mergePatch: unknown }[])[0]!.mergePatch, mutation.mergePatch);
    assert.equal((await request("DELETE", "mutations")).spec!["mutations"], undefined);
    const suspended = await request("POST", "lifecycle", { action: "Suspend" });
    assert.equal(suspended.spec!["desiredState"], "Suspended");
    assert.ok(getSyncTime(suspended) > getSyncTime(pinned));
    assert.deepEqual(await admin.get(RELEASES, { name: "shop", namespace: "default" }), suspended);

    const rejections: [Promise<unknown>, number][] = [
      [request("PUT", "pin", {}), 422],
      [request("PUT", "pin", []), 400],
      [request("POST", "lifecycle", { action: "Explode" }), 422],
      [request("POST", "pin", { revision: "x" }), 405],
      [request("PUT", "sync"), 405],
      [request("POST", "nonsense"), 404],
      [admin.raw({ method: "POST", path: actionPath("sync").replace("shop", "missing") }), 404],
    ];
    for (const [promise, code] of rejections) assert.equal(await getStatusCode(promise), code);
  }));

Deno.test("concurrent sync requests all succeed with distinct annotation values", () =>
  withServer({ storage: "sqlite::memory:" }, async (_server, as) => {
    const admin = await as("alice", "system:masters");
    await admin.create(RELEASES, release("shop"));
    const responses = await Promise.all(
      Array.from({ length: 12 }, () => admin.raw<Obj>({ method: "POST", path: actionPath("sync") })),
    );
    const times = responses.map((a) => a.metadata.annotations!["convoy.kumodo.io/sync-requested-at"]);
    assert.equal(new Set(times).size, 12);
  }));

Deno.test("SelfSubjectAccessReview and SelfSubjectReview describe the requesting user", () =>
  withServer({}, async (_server, as) => {
    const view = await as("viewer", "convoy:view");
    const canI = async (verb: string, resource: string, group = "") => {
      const review = await view.raw<{ status: { allowed: boolean } }>({
        method: "POST",
        path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
        body: {
          kind: "SelfSubjectAccessReview",
          apiVersion: "authorization.k8s.io/v1",
          spec: { resourceAttributes: { verb, resource, group, namespace: "default" } },
        },
      });
      return review.status.allowed;
    };
    assert.equal(await canI("get", "releases", "convoy.kumodo.io"), true);
    assert.equal(await canI("delete", "releases", "convoy.kumodo.io"), false);
    assert.equal(await canI("get", "secrets"), false);
    const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
    assert.equal(await getStatusCode(view.raw({ method: "POST", path, body: { spec: {} } })), 422);
    assert.equal(await getStatusCode(view.raw({ method: "POST", path, body: { kind: "Pod" } })), 400);
    // As in kube-apiserver, authorization is checked before the method.
    assert.equal(await getStatusCode(view.raw({ method: "GET", path })), 403);
    assert.equal(await getStatusCode((await as("root", "system:masters")).raw({ method: "GET", path })), 405);
    const selfReview = await view.raw<{ status: unknown }>({
      method: "POST",
      path: "/apis/authentication.k8s.io/v1/selfsubjectreviews",
      body: { kind: "SelfSubjectReview", apiVersion: "authentication.k8s.io/v1" },
    });
    assert.deepEqual(selfReview.status, {
      userInfo: { username: "viewer", groups: ["convoy:view", "system:authenticated"] },
    });
  }));

Deno.test("/metrics requires authorization and counts requests by verb, resource and code", () => {
  const metrics = createMetrics({ process: false });
  return withServer({ metrics }, async (_server, as) => {
    const view = await as("viewer", "convoy:view");
    const unprivileged = await as("nobody");
    const manager = await as("m", "convoy:controller-manager");
    await view.list(RELEASES);
    assert.equal(await getStatusCode(unprivileged.list(RELEASES)), 403);
    assert.equal(await getStatusCode(unprivileged.raw({ method: "GET", path: "/metrics" })), 403);
    assert.equal(await getStatusCode(manager.raw({ method: "GET", path: "/apis/x.y/v1/made-up-1" })), 403);
    const text = await metrics.text();
    assert.match(text, /convoy_apiserver_requests_total\{verb="list",resource="releases",code="200"\} 1/);
    assert.match(text, /convoy_apiserver_requests_total\{verb="list",resource="releases",code="403"\} 1/);
    assert.match(text, /convoy_storage_writes_total [1-9]/);
    assert.doesNotMatch(text, /made-up/);
  });
});

Deno.test("objects, certificates and revisions survive a restart with SQLite storage", () =>
  withTempDir(async (folder) => {
    const options = { storage: `sqlite:${folder}/convoy.db`, dataDir: folder };
    let before: KubeObject | undefined;
    let ca = "";
    await withServer(options, async (server, as) => {
      ca = server.caPem;
      before = await (await as("root", "system:masters")).create<KubeObject>(RELEASES, release("shop"));
      await server.writeKubeconfig(`${folder}/admin.kubeconfig`, { user: "root", groups: ["system:masters"] });
      assert.equal((await Deno.stat(`${folder}/admin.kubeconfig`)).mode! & 0o777, 0o600);
      await assert.rejects(startApiServer(options), /it is locked by another process/);
    });
    await withServer(options, async (server, as) => {
      assert.equal(server.caPem, ca);
      const after = await (await as("root", "system:masters")).get(RELEASES, { name: "shop", namespace: "default" });
      assert.deepEqual(after, before);
    });
  }));

Deno.test("startApiServer() fails without leaking resources if its address, token file or storage is unusable", () =>
  withTempDir(async (folder) => {
    await withServer({}, async (server) => {
      const taken = new URL(server.url).host;
      await assert.rejects(startApiServer({ listen: taken }), /Cannot listen on 127\.0\.0\.1:\d+/);
    });
    await assert.rejects(startApiServer({ storage: "floppy" }), /Cannot open the store "floppy"/);
    await assert.rejects(startApiServer({ tokenFile: `${folder}/none.csv` }), /Cannot read the token file/);
    await Deno.writeTextFile(`${folder}/junk.pem`, "junk");
    const oidc = { issuerUrl: "https://127.0.0.1:1", clientId: "c", caFile: `${folder}/junk.pem` };
    await assert.rejects(
      startApiServer({ tokens: { oidc } }),
      /Cannot use --oidc-ca-file .*junk\.pem: the file contains no PEM certificate/,
    );
    await Deno.mkdir(`${folder}/pki`);
    await Deno.writeTextFile(`${folder}/pki/ca.pem`, "junk");
    const options = { dataDir: folder, storage: `sqlite:${folder}/convoy.db` };
    await assert.rejects(startApiServer(options), /Cannot use the certificates/);
    await Deno.remove(`${folder}/pki`, { recursive: true });
    await withServer(options, async () => {});
  }));

for (const eventTtlSeconds of [undefined, 300]) {
  Deno.test(`startApiServer: Events expire after ${eventTtlSeconds ?? "the default of 3600"} seconds`, async () => {
    const clock = new FakeClock(Date.now());
    await withServer({ clock, eventTtlSeconds }, async (server, as) => {
      const admin = await as("root", "system:masters");
      const event = {
        apiVersion: "v1",
        kind: "Event",
        metadata: { name: "e", namespace: "default" },
        involvedObject: { kind: "Release", name: "shop", namespace: "default" },
        reason: "R",
        message: "m",
        type: "Normal",
      };
      await admin.create(EVENTS, event as KubeObject);
      await clock.advance((eventTtlSeconds ?? 3600) * 1000 - 1);
      assert.equal((await admin.list(EVENTS)).items.length, 1);
      await clock.advance(1);
      await server.settled();
      assert.equal((await admin.list(EVENTS)).items.length, 0);
    });
  });
}

Deno.test("static tokens are accepted only when they are in the token file", () =>
  withTempDir(async (folder) => {
    await Deno.writeTextFile(`${folder}/tokens.csv`, `s3cret,ann,1,"convoy:view"`);
    const get = async (server: { url: string; caPem: string }, token: string, path: string) => {
      const headers: Record<string, string> = token ? { authorization: `Bearer ${token}` } : {};
      return (await sendRequest(server.url + path, { ca: server.caPem, onlyCa: true, headers })).status;
    };
    const releases = "/apis/convoy.kumodo.io/v1alpha1/releases";
    await withServer({ tokenFile: `${folder}/tokens.csv` }, async (server) => {
      assert.equal(await get(server, "s3cret", releases), 200);
      assert.equal(await get(server, "s3cret", "/api/v1/secrets"), 403);
      assert.equal(await get(server, "guess", releases), 401);
      assert.equal(await get(server, "", releases), 401);
      for (const path of ["/healthz", "/readyz", "/livez", "/version"]) {
        assert.equal(await get(server, "", path), 200, path);
      }
    });
    await withServer({}, async (server) => assert.equal(await get(server, "s3cret", releases), 401));
  }));

Deno.test("close() releases the storage even if another component fails to close", () =>
  withTempDir(async (folder) => {
    const storage = `sqlite:${folder}/s.db`;
    const stuck = await startApiServer({
      storage,
      wrapStorage(store) {
        const watch = store.watch.bind(store);
        store.watch = async (prefix, from, onEvent, onLost) => {
          const cancel = await watch(prefix, from, onEvent, onLost);
          if (!prefix.startsWith("/rbac")) return cancel;
          return () => {
            cancel();
            throw new Error("stuck");
          };
        };
        return store;
      },
    });
    await assert.rejects(stuck.close(), /stuck/);
    // A second server can open the file only if the first one released it.
    await withServer({ storage }, async (server) => assert.ok(server.url));
  }));
