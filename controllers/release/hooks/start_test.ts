import assert from "node:assert/strict";
import { builtinKinds } from "../../../apiserver/builtin/mod.ts";
import { createApiHandler, inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import {
  CONFIG_MAPS,
  NAMESPACES,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
} from "../../../shared/api/mod.ts";
import { createMetrics, rfc3339, systemClock } from "../../../shared/base/runtime/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../../shared/cluster/apply/mod.ts";
import type { Target } from "../../../shared/cluster/target/mod.ts";
import {
  createKubeClient,
  createRestMapper,
  type KubeClient,
  TransportError,
  type Unstructured,
} from "../../../shared/kube/client/mod.ts";
import { membershipWriter, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import { createWriterDeps } from "../../../shared/status/release/mod.ts";
import { NS } from "../../../tests/harness/hub_user.ts";
import { BareHub } from "../../../tests/harness/bare_hub.ts";
import { HookCache } from "../caches/hook_cache.ts";
import { type HookContext, hookStates } from "./context.ts";
import { selectHooks } from "../../../shared/release/diff/mod.ts";
import { startHooks } from "./start.ts";

const JOBS = { group: "batch", version: "v1", plural: "jobs", kind: "Job", namespaced: true };
const NOW = Date.UTC(2026, 0, 1);

const job = (name: string, metadata: object = {}): Unstructured => ({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name, namespace: NS, annotations: { "convoy.kumodo.io/hook": "PreApply" }, ...metadata },
  spec: {
    ttlSecondsAfterFinished: 0,
    template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] } },
  },
});

/** A write that fails, because either the request or the response is lost. */
interface Fault {
  write: number;
  arrives: boolean;
}

/** A Convoy API server and a target cluster, against which simulated controller processes start with empty caches. */
class Fixture {
  readonly #storage = new MemoryStorage();
  readonly #api = createApiHandler({ kinds: builtinKinds(), storage: this.#storage });
  readonly target = createKubeClient(inProcessTransport(this.#api, { name: "admin", groups: ["system:masters"] }));
  readonly events: string[] = [];
  /** The number of writes that the latest process has sent. */
  writes = 0;
  private constructor(readonly server: BareHub, readonly release: Release) {}

  static async start(): Promise<Fixture> {
    const server = await BareHub.start();
    const fixture = new Fixture(server, await server.addRelease("web"));
    await fixture.target.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: NS } });
    await membershipWriter.run({ writer: fixture.#writer(server.client), release: fixture.release, entries: [] });
    return fixture;
  }

  #writer(client: KubeClient) {
    return createWriterDeps({ client, metrics: createMetrics({ process: false }) });
  }

  /** Wraps a client to count its writes and inject the fault. */
  #withFault(client: KubeClient, fault?: Fault): KubeClient {
    return new Proxy(client, {
      get: (all, name) => {
        const method = all[name as "apply"];
        if (!["apply", "create", "patch", "delete", "update"].includes(String(name))) return method;
        return async (...input: Parameters<typeof method>) => {
          const fails = ++this.writes === fault?.write;
          if (fails && !fault.arrives) throw new TransportError("request lost");
          const response = await method.apply(all, input);
          if (fails) throw new TransportError("response lost");
          return response;
        };
      },
    });
  }

  /** Simulates a new controller process, which sees the `cached` inventory until it reads or writes a newer one. */
  process(
    objects: Unstructured[],
    { fault, cached, attempt = NOW, now = NOW }: {
      fault?: Fault;
      cached?: ReleaseInventory;
      attempt?: number;
      now?: number;
    } = {},
  ): HookContext {
    this.writes = 0;
    const client = this.#withFault(this.server.client, fault);
    const target = this.#withFault(this.target, fault);
    const writer = this.#writer(client);
    const mapper = createRestMapper(target, { clock: systemClock });
    return {
      release: this.release,
      target: { client: target, resourceFor: (kind) => mapper.resourceFor(kind), invalidateDiscovery() {} } as Target,
      client,
      writer,
      events: { event: (_about, _type, reason, message) => void this.events.push(`${reason}: ${message}`) },
      signal: new AbortController().signal,
      hookCache: new HookCache(),
      mask: (text) => text,
      operation: { renderRef: "r1", startedAt: NOW, attemptedAt: attempt, now, timeout: 300_000 },
      hooks: selectHooks(objects, ["PreApply"], { action: "Upgrade" }),
      inventory: () => writer.writeCache.latest(RELEASE_INVENTORIES.kind, `${NS}/web`, cached),
    };
  }

  async jobs(): Promise<Unstructured[]> {
    return (await this.target.list<Unstructured>(JOBS, { namespace: NS })).items;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.target.close();
    await this.#api.close();
    await this.#storage.close();
    await this.server[Symbol.asyncDispose]();
  }
}

const states = (ctx: HookContext) => hookStates(ctx).map((s) => `${s.name} ${s.state}`);

Deno.test("a hook is created once, whichever request or response is lost", async () => {
  const objects = [job("a"), job("b")];
  let failures = 0;
  for (let write = 1, done = false; !done; write++) {
    for (const arrives of [false, true]) {
      await using fixture = await Fixture.start();
      const cached = await fixture.server.inventory("web");
      const created = new Set<string>();
      const observe = async () => (await fixture.jobs()).forEach((o) => created.add(o.metadata.uid!));
      const first = fixture.process(objects, { fault: { write, arrives }, cached });
      const failed = await startHooks(first, first.hooks).then(() => false, () => true);
      await observe();
      // The second process starts with a cached inventory that lacks the first one's writes.
      const second = fixture.process(objects, { cached });
      if (states(second).some((s) => s.endsWith("pending"))) await startHooks(second, second.hooks);
      await observe();
      const label = `write ${write}, ${arrives ? "response lost" : "request lost"}`;
      assert.equal(created.size, 2, label);
      assert.deepEqual(states(second), ["a running", "b running"], label);
      const records = recordedHooks(await fixture.server.inventory("web"));
      assert.deepEqual(records.map((r) => [r.name, r.startedAt]), [["a", rfc3339(NOW)], ["b", rfc3339(NOW)]], label);
      if (failed) failures++;
      done = !failed;
    }
  }
  assert.equal(failures, 8, "two record writes and two creates must each fail in two ways");
});

Deno.test("a ConfigMap hook is recorded before it exists, whichever request or response is lost", async () => {
  const annotations = { "convoy.kumodo.io/hook": "PreApply" };
  const objects = [{ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "setup", namespace: NS, annotations } }];
  for (const write of [1, 2, 3]) {
    for (const arrives of [false, true]) {
      await using fixture = await Fixture.start();
      const cached = await fixture.server.inventory("web");
      const first = fixture.process(objects, { fault: { write, arrives }, cached });
      await startHooks(first, first.hooks).catch(() => {});
      const { items } = await fixture.target.list(CONFIG_MAPS, { namespace: NS });
      const records = recordedHooks(await fixture.server.inventory("web"));
      assert.ok(items.length <= records.length, `write ${write}: the object exists without a record`);
      const second = fixture.process(objects, { cached });
      await startHooks(second, second.hooks);
      assert.deepEqual(states(second), ["ConfigMap/setup succeeded"]);
    }
  }
});

Deno.test("with a stale inventory cache, a running hook is neither created again nor treated as finished", async () => {
  await using fixture = await Fixture.start();
  const cached = await fixture.server.inventory("web");
  const first = fixture.process([job("backup")], { cached });
  await startHooks(first, first.hooks);
  const [created] = await fixture.jobs();
  const second = fixture.process([job("backup")], { cached });
  assert.deepEqual(states(second), ["backup pending"]);
  await startHooks(second, second.hooks);
  assert.deepEqual(states(second), ["backup running"]);
  assert.equal(fixture.writes, 0);
  assert.equal((await fixture.jobs())[0]!.metadata.uid, created!.metadata.uid);
  assert.equal((created as { spec?: { ttlSecondsAfterFinished?: number } }).spec!.ttlSecondsAfterFinished, undefined);
});

Deno.test("the Job of an earlier run is replaced unless it is running; another Release's is a conflict", async () => {
  await using fixture = await Fixture.start();
  const status = (name: string, ready: number) =>
    fixture.target.patch(JOBS, { namespace: NS, name }, { type: "merge", body: { status: { ready, active: 1 } } }, {
      subresource: "status",
    });
  const ownerMetadata = {
    labels: { [OWNER_LABEL]: fixture.release.metadata.uid },
    annotations: { [OWNER_ANNOTATION]: `${NS}/web` },
  };
  for (const name of ["old", "works", "late"]) await fixture.target.create(JOBS, job(name, ownerMetadata));
  await fixture.target.create(JOBS, job("foreign", { labels: { [OWNER_LABEL]: "u2" } }));
  await status("works", 1);
  const before = new Map((await fixture.jobs()).map((o) => [o.metadata.name, o.metadata.uid]));
  const objects = ["old", "works", "foreign"].map((name) => job(name));
  const createdAt = Date.parse((await fixture.jobs())[0]!.metadata.creationTimestamp!);
  const ctx = fixture.process(objects, { now: createdAt + 1000 });
  await startHooks(ctx, ctx.hooks);
  const messages = Object.fromEntries(hookStates(ctx).map((s) => [s.name, `${s.state} ${s.message ?? ""}`]));
  assert.match(messages.works!, /^running waits for Job default\/works of an earlier run, which is still running/);
  assert.match(messages.foreign!, /^failed Job default\/foreign belongs to Release .*: rename one of them/);
  const uid = async (name: string) => (await fixture.jobs()).find((o) => o.metadata.name === name)?.metadata.uid;
  assert.equal(await uid("works"), before.get("works"));
  assert.equal(await uid("foreign"), before.get("foreign"));

  // The earlier run has exceeded its timeout, so it no longer blocks the next run.
  const later = fixture.process(objects, { now: createdAt + 301_000 });
  for (let i = 0; i < 50 && states(later).some((s) => /^(old|works) (pending|running)/.test(s)); i++) {
    later.hookCache.delays.clear();
    await startHooks(later, later.hooks);
    if (recordedHooks(await fixture.server.inventory("web")).filter((r) => r.startedAt).length === 2) break;
  }
  assert.notEqual(await uid("works"), before.get("works"));
  assert.notEqual(await uid("old"), before.get("old"));
  assert.equal(await uid("late"), before.get("late"), "a Job that is not a hook of this Render must be preserved");
});

Deno.test("a Job with running but unready pods may finish, while a Job whose pods cannot start is replaced", async () => {
  await using fixture = await Fixture.start();
  const pods = { group: "", version: "v1", plural: "pods", kind: "Pod", namespaced: true };
  const labels = { [OWNER_LABEL]: fixture.release.metadata.uid };
  const states: Record<string, object | undefined> = {
    unseen: undefined,
    runs: { running: { startedAt: rfc3339(NOW) } },
    stuck: { waiting: { reason: "ImagePullBackOff" } },
  };
  for (const [name, state] of Object.entries(states)) {
    const { metadata: { uid = "" } } = await fixture.target.create(JOBS, job(name, { labels }));
    const at = { namespace: NS, name };
    const asStatus = { subresource: "status" };
    await fixture.target.patch(JOBS, at, { type: "merge", body: { status: { ready: 0, active: 1 } } }, asStatus);
    if (!state) continue;
    const live = await fixture.target.get<Unstructured>(JOBS, at);
    const { selector } = live.spec as { selector?: { matchLabels?: Record<string, string> } };
    await fixture.target.create(pods, {
      apiVersion: "v1",
      kind: "Pod",
      metadata: {
        ...at,
        labels: { ...selector?.matchLabels },
        ownerReferences: [{ apiVersion: "batch/v1", kind: "Job", name, uid, controller: true }],
      },
      spec: { containers: [{ name: "c", image: "i" }] },
    });
    const containerStatuses = [{ name: "c", image: "i", imageID: "", ready: false, restartCount: 0, state }];
    await fixture.target.patch(pods, at, { type: "merge", body: { status: { containerStatuses } } }, asStatus);
  }
  const before = await fixture.jobs();
  const createdAt = Date.parse(before[0]!.metadata.creationTimestamp!);
  const ctx = fixture.process(Object.keys(states).map((name) => job(name)), { now: createdAt + 1000 });
  await startHooks(ctx, ctx.hooks);
  const isPreserved = async (name: string) => {
    const old = before.find((o) => o.metadata.name === name)!;
    const now = await fixture.jobs();
    return now.some((o) => o.metadata.uid === old.metadata.uid && !o.metadata.deletionTimestamp);
  };
  assert.deepEqual([await isPreserved("unseen"), await isPreserved("runs"), await isPreserved("stuck")], [
    true,
    true,
    false,
  ]);
});

Deno.test("a hook replaces an object of a Helm hook, but not a user's object", async () => {
  await using fixture = await Fixture.start();
  const maps = { group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true };
  const map = (name: string, annotations = {}): Unstructured => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: NS, annotations },
  });
  const hook = { "helm.sh/hook": "pre-upgrade" };
  const deletingHook = { ...hook, "helm.sh/hook-delete-policy": "before-hook-creation,hook-succeeded" };
  const before = await Promise.all([
    fixture.target.create(JOBS, job("hand", { annotations: {} })),
    fixture.target.create(JOBS, job("helm", { annotations: hook })),
    fixture.target.create(maps, map("hand")),
    fixture.target.create(maps, map("stays")),
  ]);
  const observe = async (objects: Unstructured[]) => {
    const ctx = fixture.process(objects);
    await startHooks(ctx, ctx.hooks);
    return Object.fromEntries(hookStates(ctx).map((s) => [s.name, `${s.state} ${s.message ?? ""}`]));
  };
  const fix = "already exists and was not created by a hook: rename the hook, or delete that object";
  const jobs = await observe([job("hand"), job("helm")]);
  assert.equal(jobs.hand, `failed Job default/hand ${fix}`);
  assert.match(jobs.helm!, /^running/);
  // An existing ConfigMap is adopted like any other object, unless the hook's policy would delete it.
  const found = await observe([map("hand", deletingHook), map("stays", hook)]);
  assert.deepEqual(found, {
    "ConfigMap/hand": `failed ConfigMap default/hand ${fix}`,
    "ConfigMap/stays": "succeeded ",
  });
  const uids = new Set((await fixture.jobs()).filter((o) => !o.metadata.deletionTimestamp).map((o) => o.metadata.uid));
  assert.deepEqual(before.slice(0, 2).map((o) => uids.has(o.metadata.uid)), [true, false]);
  const live = await fixture.target.get<Unstructured>(maps, { namespace: NS, name: "hand" });
  assert.equal(live.metadata.labels?.[OWNER_LABEL], undefined);
});

for (const [type, isKept] of [["Complete", true], ["Failed", false]] as const) {
  Deno.test(`a retry ${isKept ? "keeps" : "replaces"} a Job that is ${type} before its result is recorded`, async () => {
    await using fixture = await Fixture.start();
    const first = fixture.process([job("migrate")]);
    await startHooks(first, first.hooks);
    const { metadata } = (await fixture.jobs())[0]!;
    const body = { status: { conditions: [{ type, status: "True" }] } };
    await fixture.target.patch(JOBS, metadata, { type: "merge", body }, { subresource: "status" });
    // The health loop could not watch the Job during the outage.
    const patch = { type: "json" as const, body: [{ op: "add", path: "/hooks/0/state", value: "Unknown" }] };
    await fixture.server.client.patch(RELEASE_INVENTORIES, { namespace: NS, name: "web" }, patch);
    const retry = fixture.process([job("migrate")], { attempt: NOW + 600_000, now: NOW + 600_000 });
    await startHooks(retry, retry.hooks);
    const after = (await fixture.jobs())[0]?.metadata;
    assert.equal(after?.uid === metadata.uid && !after?.deletionTimestamp, isKept);
  });
}
