/**
 * Counts the reconciles that each kind of write causes in the Release controller, the ReleaseSet controller, the drift
 * loop and the health loop.
 */
import assert from "node:assert/strict";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  CONFIG_MAPS,
  GIT_REPOSITORIES,
  type Release,
  RELEASE_INVENTORIES,
  RELEASES,
  type Render,
  RENDERS,
  SECRETS,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { hasRolledOut, readReleaseState } from "../../shared/api/state/mod.ts";
import type { JsonValue } from "../../shared/base/json/mod.ts";
import { type Resource, TransportError } from "../../shared/kube/client/mod.ts";
import { installRoot } from "../features/reporting/commit_cases.ts";
import { inGit, type SimulatedFleet, startFleet, versioned } from "../harness/simulated_fleet.ts";
import { SimulatedSet, step } from "../harness/simulated_set.ts";

const WEB = { namespace: "default", name: "web" };
/** Longer than every debounce of the loops. All writes together take less than their shortest period. */
const SECONDS_PER_WRITE = 3;
const LOOPS = ["release", "drift", "health"] as const;

type Counts = Partial<Record<typeof LOOPS[number], number>>;
type Write = (fleet: SimulatedFleet) => Promise<unknown>;

function set(resource: Resource, path: string, value: JsonValue): Write {
  const options = path.startsWith("/status/") ? { subresource: "status" } : {};
  return ({ convoy }) =>
    convoy.client.patch(resource, WEB, { type: "json", body: [{ op: "add", path, value }] }, options);
}

function setCondition(type: string, field: string, value: string): Write {
  return async (fleet) => {
    const { status } = await fleet.convoy.client.get<Release>(RELEASES, WEB);
    const index = status!.conditions!.findIndex((condition) => condition.type === type);
    await set(RELEASES, `/status/conditions/${index}/${field}`, value)(fleet);
  };
}

function setEntry(field: string, value: JsonValue): Write {
  return set(RELEASE_INVENTORIES, `/inventory/0/${field}`, value);
}

/** Each write with the reconciles that it causes. False results come last, because a later reconcile would correct them. */
const WRITES: [name: string, write: Write, expected: Counts][] = [
  ["nothing", () => Promise.resolve(), {}],
  ["status.reconciledAt", set(RELEASES, "/status/reconciledAt", "2020-01-01T00:00:00Z"), {}],
  ...["Applied", "RolloutSucceeded", "InSync", "Healthy"].flatMap((type) =>
    ["False", "True"].map((status): [string, Write, Counts] => [
      `${type}=${status}`,
      setCondition(type, "status", status),
      {},
    ])
  ),
  ["a label", set(RELEASES, "/metadata/labels", { team: "shop" }), {}],
  ["an annotation", set(RELEASES, "/metadata/annotations", { note: "hello" }), {}],
  ["the sync annotation", set(RELEASES, "/metadata/annotations", { [SYNC_REQUESTED_AT]: "now" }), { release: 1 }],
  ["the spec", set(RELEASES, "/spec/interval", "2h"), { release: 1, drift: 1, health: 1 }],
  ["an entry's wave", setEntry("wave", 1), { drift: 1, health: 1 }],
  ["an entry's drift", setEntry("drift/state", "Drifted"), {}],
  ["an entry's message", setEntry("message", "Still healthy"), {}],
  ["an entry's health", setEntry("state", "Degraded"), { release: 1 }],
];

async function countReconciles(
  { convoy }: Pick<SimulatedFleet, "convoy">,
  loops: readonly string[] = LOOPS,
): Promise<number[]> {
  const texts = await Promise.all(convoy.processes.values().map(({ metrics }) => metrics.text()));
  return loops.map((loop) =>
    texts.join("\n").matchAll(new RegExp(`^convoy_reconcile_total\\{loop="${loop}"\\S+ (\\d+)`, "gm"))
      .reduce((sum, [, count]) => sum + Number(count), 0)
  );
}

Deno.test("a write wakes only the loops that act on it, and a status write wakes none", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await startFleet(stack, ["c1"], {
    // The default restarts the processes in `test:restarts`, which would reset the counts.
    tamper: (transport) => transport,
    async prepare(fleet) {
      await fleet.commit({ "web/web.yaml": versioned("web", "1") });
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
      await fleet.applyRelease("web", "c1", { ...inGit("web"), interval: "1h" });
    },
  });
  await fleet.expect({ web: "1" }, 20);
  assert.ok(hasRolledOut(readReleaseState(await fleet.convoy.client.get<Release>(RELEASES, WEB))));
  const counted: Record<string, Counts> = {};
  for (const [name, write] of WRITES) {
    const before = await countReconciles(fleet);
    await write(fleet);
    await fleet.run(SECONDS_PER_WRITE);
    const added = (await countReconciles(fleet)).map((count, i) => [LOOPS[i], count - before[i]!]);
    counted[name] = Object.fromEntries(added.filter(([, count]) => count !== 0));
  }
  assert.deepEqual(counted, Object.fromEntries(WRITES.map(([name, , expected]) => [name, expected])));
});

Deno.test("a Release in the controller's backlog causes no health reconciles until the controller reaches it", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await startFleet(stack, ["c1"], {
    tamper: (transport) => transport,
    prepare: (fleet) => fleet.apply(GIT_REPOSITORIES, "apps", { spec: fleet.platform.sources.specs.git }),
  });
  fleet.convoy.killProcess("manager");
  await fleet.apply(RELEASES, "web", { spec: { cluster: { name: "c1" }, source: { git: { repository: "missing" } } } });
  await fleet.run(5);
  const before = await countReconciles(fleet, ["health"]);
  await fleet.run(130);
  assert.deepEqual(await countReconciles(fleet, ["health"]), before);

  // The Release's GitRepository is missing, so no ReleaseInventory is created. The health loop must wake up from the
  // controller's write to the Release's status alone.
  fleet.convoy.startProcess("manager");
  await fleet.run(10);
  const { status } = await fleet.convoy.client.get<Release>(RELEASES, WEB);
  assert.equal(status?.conditions?.find(({ type }) => type === "Healthy")?.status, "Unknown");
});

Deno.test("an idle ReleaseSet reconciles only after a change of what it reads, or at a deadline", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging"), step("prod")] });
  const expectIdle = async (state: string): Promise<void> => {
    await system.advance(40);
    const before = await countReconciles(system, ["releaseset"]);
    await system.advance(20);
    assert.deepEqual(await countReconciles(system, ["releaseset"]), before, state);
  };
  await system.run("wait releaseset/web");
  await expectIdle("finished");

  await system.platform.clusters["prod"]!.client.delete(CONFIG_MAPS, { namespace: "apps", name: "web" });
  await system.advance(10);
  assert.equal((await system.read()).status!.clusters!.failed, 1);
  await system.run("sync web-prod --no-fetch --wait");

  await system.applySet({ steps: [step("staging"), step("prod", { approval: "Required" })] });
  await system.push("2");
  await system.run("sync releaseset/web");
  await expectIdle("waiting for an approval");
  await system.run("pause releaseset/web");
  await expectIdle("paused");
  await system.run("unpause releaseset/web");

  // No object changes when a step's deployment window (`windows`) closes, so the ReleaseSet must requeue itself.
  const opens = new Date(system.platform.clock.now());
  const windows = [{ schedule: `${opens.getUTCMinutes()} * * * *`, duration: "3m" }];
  await system.applySet({ steps: [step("staging"), step("prod", { approval: "Required", windows })] });
  await expectIdle("in a window");
  const [before = 0] = await countReconciles(system, ["releaseset"]);
  await system.advance(120);
  assert.ok((await countReconciles(system, ["releaseset"]))[0]! > before);
  assert.equal(await system.readVersions(), "2 1");
});

Deno.test("an idle ReleaseSet reads its ConfigMaps and Secrets only after a change, or while it cannot watch them", async () => {
  await using stack = new AsyncDisposableStack();
  let reads = 0;
  const watches = new AbortController();
  const fleet = await startFleet(stack, ["c1"], {
    tamper: (inner) => ({
      ...inner,
      close: () => inner.close(),
      request(request) {
        if (/\/(configmaps|secrets)\/vars/.test(request.path) && request.method === "GET") reads++;
        if (!/\/default\/(configmaps|secrets)\?.*watch=/.test(request.path)) return inner.request(request);
        watches.signal.throwIfAborted();
        return inner.request({ ...request, signal: AbortSignal.any([watches.signal, request.signal!]) });
      },
    }),
    async prepare(fleet) {
      await fleet.commit({ "web/web.yaml": versioned("web", "v${A}${B}${C}") });
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
      await fleet.apply(CONFIG_MAPS, "vars", { data: { A: "1" } });
      const variablesFrom = [{ kind: "ConfigMap", name: "vars" }, { kind: "Secret", name: "vars", optional: true }];
      await fleet.applySet(
        "web",
        { ...inGit("web"), render: { substitute: { variablesFrom, variables: { B: "" } } } },
        {
          clusters: { names: ["c1"] },
          overrides: [{ configMap: { name: "vars-override", as: "Spec", optional: true } }],
        },
      );
    },
  });
  const { client } = fleet.convoy;
  const expectRevision = async (change: () => Promise<unknown>): Promise<void> => {
    const { status } = await fleet.getSet("web");
    await change();
    await fleet.run(8);
    assert.notEqual((await fleet.getSet("web")).status!.revision, status!.revision);
  };
  const count = async (): Promise<number[]> => [reads, ...await countReconciles(fleet, ["releaseset"])];
  const expectIdle = async (version: string): Promise<void> => {
    await fleet.expect({ web: version }, 45);
    const before = await count();
    await fleet.apply(SECRETS, "unrelated", { stringData: { version } });
    await fleet.run(21);
    assert.deepEqual(await count(), before);
  };
  const override = (C: string) => () =>
    fleet.apply(CONFIG_MAPS, "vars-override", {
      data: { c1: JSON.stringify({ render: { substitute: { variables: { C } } } }) },
    });
  await override("1")();
  await expectIdle("v11");
  await expectRevision(() => fleet.apply(SECRETS, "vars", { stringData: { A: "2" } }));
  await expectIdle("v21");
  await expectRevision(override("2"));
  await expectIdle("v22");
  await expectRevision(() => client.delete(SECRETS, { ...WEB, name: "vars" }));
  await expectIdle("v12");

  const listStored = async (): Promise<Render[]> =>
    (await client.list<Render>(RENDERS, { labelSelector: "convoy.kumodo.io/references-of" })).items;
  for (const { metadata } of await listStored()) await client.delete(RENDERS, metadata);
  await fleet.until(async () => (await fleet.run(5), String((await listStored()).length)), /^1$/);
  await expectIdle("v12");

  watches.abort(new TransportError("Cannot reach the server: connection reset"));
  await expectRevision(() => fleet.apply(CONFIG_MAPS, "vars", { data: { A: "3" } }));
  await fleet.expect({ web: "v32" }, 45);
  await expectRevision(() => fleet.apply(CONFIG_MAPS, "vars", { data: { A: "4" } }));
});

Deno.test("an idle ReleaseSet does not reconcile for the approval, the sync or the sources of another", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await startFleet(stack, ["c1", "c2"], {
    tamper: (transport) => transport,
    async prepare(fleet) {
      const spec = { clusters: { names: ["c1", "c2"] }, template: { spec: inGit("web") } };
      await fleet.commit({
        "web/web.yaml": versioned("web", "1"),
        "hub/web.yaml": JSON.stringify({ apiVersion: API_VERSION, kind: "ReleaseSet", metadata: WEB, spec }),
        "db/db.yaml": versioned("db", "1"),
      });
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    },
  });
  const { client } = fleet.convoy;
  await installRoot(fleet);
  await fleet.expect({ web: "1 1" }, 60);
  // None of these changes may reconcile the ReleaseSet. Each writes to objects that ReleaseSets share, such as a
  // Cluster or a GitRepository, as the activity of another ReleaseSet would.
  const changes: Record<string, () => Promise<unknown>> = {
    "a new Release on a cluster": () => fleet.applyRelease("db", "c2", inGit("db")),
    "a fetch without a new commit": () => fleet.cli("sync", "db"),
    "a sync of the parent": () => fleet.cli("sync", "root", "--no-fetch"),
    "another repository": () => fleet.apply(GIT_REPOSITORIES, "other", { spec: fleet.platform.sources.specs.git }),
  };
  const added: Record<string, number> = {};
  for (const [name, change] of Object.entries(changes)) {
    const [before = 0] = await countReconciles(fleet, ["releaseset"]);
    await change();
    await fleet.run(20);
    added[name] = (await countReconciles(fleet, ["releaseset"]))[0]! - before;
  }
  assert.deepEqual(added, Object.fromEntries(Object.keys(changes).map((name) => [name, 0])));
  assert.equal((await client.get<Cluster>(CLUSTERS, { ...WEB, name: "c2" })).status!.releases, 2);
});
