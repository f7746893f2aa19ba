/** Tests that three API servers on one etcd behave like a single server. @module */
import assert from "node:assert/strict";
import { NAMESPACES, SECRETS } from "../../../shared/api/mod.ts";
import { sleep, systemClock } from "../../../shared/base/runtime/mod.ts";
import { type KubeClient, type KubeObject, StatusError, TransportError } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { ETCD_VERSIONS } from "../../support/storage/etcd.ts";
import { CONFIG_MAPS, targetResource } from "../../harness/system.ts";
import { type ApiServerReplica, withServers } from "../../support/storage/api_servers.ts";

type ConfigMap = KubeObject & { data?: Record<string, string> };

const RBAC = "rbac.authorization.k8s.io";
const ROLES = targetResource(RBAC, "v1", "roles", "Role");
const ROLE_BINDINGS = targetResource(RBAC, "v1", "rolebindings", "RoleBinding");
const SERVICE_ACCOUNTS = targetResource("", "v1", "serviceaccounts", "ServiceAccount");
const WORKERS = 9;
const ROUNDS = 15;

const configMap = (name: string, data: Record<string, string>, namespace = "default") => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace },
  data,
});
const key = (name: string) => ({ name, namespace: "default" });

/** Returns the HTTP status of a failed request, or 200 if it succeeded. */
async function getStatusCode(promise: Promise<unknown>): Promise<number> {
  try {
    await promise;
    return 200;
  } catch (error) {
    if (error instanceof StatusError) return error.code;
    throw error;
  }
}

for (const version of ETCD_VERSIONS) {
  Deno.test(
    `three API servers on one etcd ${version} behave like a single server`,
    { sanitizeOps: false, sanitizeResources: false },
    async (t) => {
      await withServers(3, version, async (servers) => {
        const admins = servers.map((s) => s.admin);
        await t.step(
          "concurrent applies through all servers preserve each manager's fields and ownership",
          () => testConcurrentApplies(admins),
        );
        await t.step("concurrent updates with a resourceVersion are never lost", () => testConcurrentUpdates(admins));
        await t.step("conflicts are detected across servers", () => testConflicts(admins));
        await t.step("a write to one server is immediately readable on the others", () => testReadAfterWrite(admins));
        await t.step("watches on all servers deliver the same events in the same order", () => testWatches(admins));
        await t.step(
          "resourceVersions and continue tokens from one server are valid on the others",
          () => testResourceVersions(admins),
        );
        await t.step(
          "changes to roles, service accounts and namespaces take effect on all servers",
          () => testAccessControl(servers),
        );
        await t.step(
          "clients fail over when a server is killed, and the server catches up after a restart",
          () => testFailover(servers),
        );
      });
    },
  );
}

async function testConcurrentApplies(admins: KubeClient[]): Promise<void> {
  await Promise.all(Array.from({ length: WORKERS }, async (_, w) => {
    for (let round = 1; round <= ROUNDS; round++) {
      const admin = admins[(w + round) % admins.length]!;
      await admin.apply(CONFIG_MAPS, configMap("shared", { [`w${w}`]: String(round) }), { fieldManager: `m${w}` });
    }
  }));
  const all = Object.fromEntries(Array.from({ length: WORKERS }, (_, w) => [`w${w}`, String(ROUNDS)]));
  for (const admin of admins) {
    const { data, metadata } = await admin.get<ConfigMap>(CONFIG_MAPS, key("shared"));
    assert.deepEqual(data, all);
    const owned = (metadata.managedFields as { manager: string; fieldsV1: unknown }[])
      .map((m) => [m.manager, m.fieldsV1]).sort();
    assert.deepEqual(owned, Array.from({ length: WORKERS }, (_, w) => [`m${w}`, { "f:data": { [`f:w${w}`]: {} } }]));
  }
}

async function testConcurrentUpdates(admins: KubeClient[]): Promise<void> {
  await admins[0]!.create(CONFIG_MAPS, configMap("count", { n: "0" }) as ConfigMap);
  let rejected = 0;
  await Promise.all(Array.from({ length: WORKERS }, async (_, w) => {
    for (let done = 0, n = w; done < ROUNDS; n++) {
      const current = await admins[n % admins.length]!.get<ConfigMap>(CONFIG_MAPS, key("count"));
      current.data = { n: String(Number(current.data!["n"]) + 1) };
      const code = await getStatusCode(admins[(n + 1) % admins.length]!.update(CONFIG_MAPS, current));
      assert.ok(code === 200 || code === 409, `code ${code}`);
      if (code === 200) done++;
      else rejected++;
    }
  }));
  for (const admin of admins) {
    assert.equal((await admin.get<ConfigMap>(CONFIG_MAPS, key("count"))).data?.["n"], String(WORKERS * ROUNDS));
  }
  assert.ok(rejected > 0, "the workers caused at least one conflict");
}

async function testConflicts([a, b, c]: KubeClient[]): Promise<void> {
  const apply = (client: KubeClient, fieldManager: string, v: string, force = false) =>
    client.apply<ConfigMap>(CONFIG_MAPS, configMap("owned", { k: v }), { fieldManager, force });
  await apply(a!, "one", "1");
  await assert.rejects(
    apply(b!, "two", "2"),
    (e) => e instanceof StatusError && e.code === 409 && /conflict with "one".*\.data\.k/.test(e.message),
  );
  await apply(b!, "two", "2", true);
  await assert.rejects(
    apply(c!, "one", "1"),
    (e) => e instanceof StatusError && e.code === 409 && /conflict with "two"/.test(e.message),
  );
  // Exactly one of several concurrent creates of the same name succeeds.
  const codes = await Promise.all(
    [a, b, c, a, b, c].map((client) => getStatusCode(client!.create(CONFIG_MAPS, configMap("once", {}) as ConfigMap))),
  );
  assert.deepEqual(codes.sort(), [200, 409, 409, 409, 409, 409]);
}

async function testReadAfterWrite(admins: KubeClient[]): Promise<void> {
  for (let n = 0; n < 60; n++) {
    const writer = admins[n % admins.length]!;
    const others = admins.filter((a) => a !== writer);
    const { metadata } = await writer.apply<ConfigMap>(CONFIG_MAPS, configMap("fresh", { n: String(n) }), {
      fieldManager: "t",
    });
    const [got, listed] = await Promise.all([
      others[0]!.get<ConfigMap>(CONFIG_MAPS, key("fresh")),
      others[1]!.list<ConfigMap>(CONFIG_MAPS, { namespace: "default" }),
    ]);
    assert.equal(got.metadata.resourceVersion, metadata.resourceVersion);
    assert.equal(listed.items.find((i) => i.metadata.name === "fresh")?.data?.["n"], String(n));
    if (n % 3 === 2) {
      await writer.delete(CONFIG_MAPS, key("fresh"));
      assert.equal(await getStatusCode(others[0]!.get(CONFIG_MAPS, key("fresh"))), 404);
    }
  }
}

async function testWatches(admins: KubeClient[]): Promise<void> {
  const { metadata } = await admins[0]!.list(CONFIG_MAPS, { namespace: "default" });
  const stop = new AbortController();
  const seen = admins.map((): string[] => []);
  const watching = admins.map(async (admin, i) => {
    const options = { namespace: "default", resourceVersion: metadata.resourceVersion!, signal: stop.signal };
    for await (const event of await admin.watch<ConfigMap>(CONFIG_MAPS, options)) {
      const { name, resourceVersion } = (event.object as ConfigMap).metadata;
      seen[i]!.push(`${event.type} ${name} ${resourceVersion}`);
      if (name === "last") return;
    }
  });
  const written: string[] = [];
  await Promise.all(admins.map(async (admin, i) => {
    for (let n = 0; n < 40; n++) {
      const name = `seen-${(i + n) % 5}`;
      const applied = await admin.apply<ConfigMap>(CONFIG_MAPS, configMap(name, { [`k${i}`]: String(n) }), {
        fieldManager: `s${i}`,
      });
      written.push(`${name} ${applied.metadata.resourceVersion}`);
    }
  }));
  await admins[1]!.create(CONFIG_MAPS, configMap("last", {}) as ConfigMap);
  const all = Promise.all(watching);
  await eventually(() => seen.every((s) => s.at(-1)?.includes(" last ")), {
    timeout: 60_000,
    on: "every watch to receive the last event",
  });
  stop.abort();
  await all;
  assert.deepEqual(seen[1], seen[0]);
  assert.deepEqual(seen[2], seen[0]);
  const delivered = seen[0]!.map((line) => line.split(" ").slice(1).join(" "));
  assert.deepEqual(delivered.slice(0, -1).sort(), written.sort(), "each write is delivered exactly once");
}

async function testResourceVersions(admins: KubeClient[]): Promise<void> {
  for (let n = 0; n < 25; n++) {
    const [writer, reader, third] = [0, 1, 2].map((i) => admins[(n + i) % admins.length]!);
    const name = `rv-${String(n).padStart(2, "0")}`;
    const { metadata } = await writer!.create<ConfigMap>(CONFIG_MAPS, configMap(name, {}) as ConfigMap);
    const resourceVersion = metadata.resourceVersion!;
    // Use the resourceVersion immediately, while the caches of the other servers may still be behind.
    const [exact, newer, stream] = await Promise.all([
      reader!.list<ConfigMap>(CONFIG_MAPS, { namespace: "default", resourceVersion, resourceVersionMatch: "Exact" }),
      third!.list<ConfigMap>(CONFIG_MAPS, {
        namespace: "default",
        resourceVersion,
        resourceVersionMatch: "NotOlderThan",
      }),
      reader!.watch<ConfigMap>(CONFIG_MAPS, { namespace: "default", resourceVersion }),
    ]);
    assert.equal(exact.metadata.resourceVersion, resourceVersion);
    for (const list of [exact, newer]) assert.ok(list.items.some((i) => i.metadata.name === name));
    const after = await writer!.apply<ConfigMap>(CONFIG_MAPS, configMap(name, { k: "v" }), { fieldManager: "t" });
    for await (const { type, object } of stream) {
      assert.deepEqual([type, (object as ConfigMap).metadata.resourceVersion], [
        "MODIFIED",
        after.metadata.resourceVersion,
      ]);
      break;
    }
  }
  const names: string[] = [];
  let token = "";
  let revision: string | undefined;
  for (let page = 0; page === 0 || token; page++) {
    const list = await admins[page % admins.length]!.list<ConfigMap>(CONFIG_MAPS, {
      namespace: "default",
      limit: 7,
      ...(token ? { continue: token } : {}),
    });
    revision ??= list.metadata.resourceVersion!;
    assert.equal(list.metadata.resourceVersion, revision, "all pages have the same revision");
    names.push(...list.items.map((i) => i.metadata.name));
    token = list.metadata.continue ?? "";
    // This object is created after the snapshot, so it must not appear on later pages.
    await admins[(page + 1) % admins.length]!.create(CONFIG_MAPS, configMap(`zz-${page}`, {}) as ConfigMap);
  }
  assert.equal(names.filter((n) => n.startsWith("rv-")).length, 25);
  assert.equal(names.filter((n) => n.startsWith("zz-")).length, 0);
  assert.deepEqual(names, names.toSorted());
}

async function testAccessControl(servers: ApiServerReplica[]): Promise<void> {
  const [a, b, c] = servers;
  await a!.admin.create(
    SERVICE_ACCOUNTS,
    { apiVersion: "v1", kind: "ServiceAccount", metadata: key("robot") } as KubeObject,
  );
  const { status } = await a!.admin.raw<{ status: { token: string } }>({
    method: "POST",
    path: "/api/v1/namespaces/default/serviceaccounts/robot/token",
    body: { apiVersion: "authentication.k8s.io/v1", kind: "TokenRequest", spec: {} },
  });
  const robots = servers.map((s) => s.withToken(status.token));
  const codes = () => Promise.all(robots.map((r) => getStatusCode(r.list(SECRETS, { namespace: "default" }))));
  const all = (code: number, on: string) =>
    eventually(async () => (await codes()).every((c) => c === code), {
      timeout: 60_000,
      on: `${code} everywhere: ${on}`,
    });
  await all(403, "the token authenticates but has no permissions");

  const rules = [{ apiGroups: [""], resources: ["secrets"], verbs: ["list"] }];
  await a!.admin.create(
    ROLES,
    { apiVersion: `${RBAC}/v1`, kind: "Role", metadata: key("reader"), rules } as KubeObject,
  );
  await b!.admin.create(
    ROLE_BINDINGS,
    {
      apiVersion: `${RBAC}/v1`,
      kind: "RoleBinding",
      metadata: key("reader"),
      subjects: [{ kind: "ServiceAccount", name: "robot", namespace: "default" }],
      roleRef: { apiGroup: RBAC, kind: "Role", name: "reader" },
    } as KubeObject,
  );
  await all(200, "the Role and its binding were created through different servers");
  await c!.admin.delete(ROLE_BINDINGS, key("reader"));
  await all(403, "the binding was deleted");
  await b!.admin.delete(SERVICE_ACCOUNTS, key("robot"));
  await all(401, "the service account was deleted");

  await a!.admin.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "new" } } as KubeObject);
  await b!.admin.create(CONFIG_MAPS, configMap("there", {}, "new") as ConfigMap);
  await c!.admin.delete(NAMESPACES, { name: "new" });
  await eventually(async () => await getStatusCode(a!.admin.get(NAMESPACES, { name: "new" })) === 404, {
    timeout: 60_000,
    on: "the namespace to be deleted",
  });
  assert.equal(await getStatusCode(b!.admin.create(CONFIG_MAPS, configMap("late", {}, "new") as ConfigMap)), 404);
  assert.equal(await getStatusCode(b!.admin.get(CONFIG_MAPS, { name: "there", namespace: "new" })), 404);
}

async function testFailover(servers: ApiServerReplica[]): Promise<void> {
  const admins = servers.map((s) => s.admin);
  let stop = false;
  const acknowledged = Array.from({ length: WORKERS }, () => 0);
  let failovers = 0;
  let isRestarting = false;
  const working = acknowledged.map(async (_, w) => {
    for (let n = 1, at = w; !stop; n++) {
      // At full speed, the writers would take the CPU from the server that is starting.
      if (isRestarting) await sleep(systemClock, 200);
      for (;;) {
        try {
          // A retry cannot conflict, because an unacknowledged apply through the killed server had the same manager.
          await admins[at % admins.length]!.apply(CONFIG_MAPS, configMap(`k${w}`, { n: String(n) }), {
            fieldManager: "k",
          });
          acknowledged[w] = n;
          break;
        } catch (error) {
          if (!(error instanceof TransportError)) throw error;
          failovers++;
          at++;
        }
      }
    }
  });
  const waitForWrites = (from: number[], on: string) =>
    eventually(() => acknowledged.every((n, w) => n >= from[w]! + 10), { timeout: 60_000, on });
  await waitForWrites(acknowledged.slice(), "all clients to write");
  await servers[1]!.process.kill();
  await waitForWrites(acknowledged.slice(), "all clients to write after the kill");
  assert.ok(failovers > 0, "the clients of the killed server failed over");
  isRestarting = true;
  assert.ok(await servers[1]!.process.start(), servers[1]!.process.errors);
  isRestarting = false;
  await waitForWrites(acknowledged.slice(), "all clients to write after the restart");
  stop = true;
  await Promise.all(working);
  for (const admin of admins) {
    const { items } = await admin.list<ConfigMap>(CONFIG_MAPS, { namespace: "default" });
    const stored = acknowledged.map((_, w) => Number(items.find((i) => i.metadata.name === `k${w}`)?.data?.["n"]));
    assert.deepEqual(stored, acknowledged);
  }
}
