/** A child that waits as designed neither fails its parent nor delays other applications. */
import assert from "node:assert/strict";
import { API_VERSION, NOTIFICATIONS, RELEASE_SET, RELEASE_SETS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem, type VirtualSystemOptions } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";
import { Receiver } from "../../support/notifier/receiver.ts";

const WAIT = { timeout: 300_000, every: 1_000 };

function manifest(kind: string, name: string, spec: object, wave = 0): Record<string, string> {
  const metadata = { name, annotations: { "convoy.kumodo.io/wave": `${wave}` } };
  return { [`hub/${name}.yaml`]: JSON.stringify({ apiVersion: API_VERSION, kind, metadata, spec }) };
}

const app = (path: string, version: string, repository = "apps") => ({
  source: { git: { repository, path } },
  render: { substitute: { variables: { VERSION: version } } },
});

const release = (name: string, version: string, spec: object = {}, wave = 0) =>
  manifest("Release", name, { cluster: { name: "prod" }, ...app(name, version), ...spec }, wave);

function set(name: string, version: string, { staging = {}, prod = {}, strategy = {}, spec = {}, template = {} } = {}) {
  const steps = [{ clusters: { names: ["staging"] }, ...staging }, { clusters: { names: ["prod"] }, ...prod }];
  return manifest("ReleaseSet", name, {
    clusters: { names: ["staging", "prod"] },
    template: { spec: { ...app(name, version), ...template } },
    strategy: { steps, ...strategy },
    ...spec,
  });
}

/** An application in a later wave of the root. */
const other = (version: string) => release("other", version, { cluster: { name: "staging" } }, 1);
const APPROVAL = { prod: { approval: "Required" } };

async function convoy(system: System, line: string, expected = 0): Promise<string> {
  const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  assert.equal(code, expected, out + err);
  return `${out}\n${err}`;
}

/** The root times out after 40 seconds. */
async function start(files: Record<string, string>, options: VirtualSystemOptions = {}): Promise<System> {
  await using stack = new AsyncDisposableStack();
  const system = stack.use(await startVirtualSystem({ clusters: ["staging", "prod"], ...options }));
  const maps = ["web", "db", "other"].map((name) => [`${name}/map.yaml`, configMap(name, { v: "${VERSION}" }, NS)]);
  const commit = await system.repository.commit({ ...Object.fromEntries(maps), ...other("v1"), ...files });
  await system.addRepository({ interval: "5s" });
  await system.addRepository({ interval: "1h", ref: { commit } }, "fixed");
  await convoy(system, `bootstrap --git ${system.repository.url} --branch main --path hub -n ${NS}`);
  const body = { spec: { timeout: "40s", hub: { maxDelete: 5 } } };
  await system.client.patch(RELEASES, { namespace: NS, name: "fleet" }, { type: "merge", body });
  stack.move();
  return system;
}

async function readVersion(system: System, cluster: string, name: string): Promise<string | undefined> {
  const client = await system.cluster(cluster).client();
  const live = await ignoreNotFound(client.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name }));
  client.close();
  return Object(live?.data).v;
}

async function addNotification(system: System, receiver: Receiver): Promise<void> {
  const metadata = { namespace: NS, name: "github" };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { token: "dummy" } });
  const commitStatus = { source: { name: "apps" }, repository: "team/apps", apiURL: receiver.url };
  const spec = { type: "GitHub", commitStatus, secretRef: { name: "github" } };
  await system.apply(NOTIFICATIONS, { apiVersion: API_VERSION, kind: "Notification", metadata, spec });
}

const dependent = (name: string) => ({ dependsOn: [{ name }] });
const FREEZE = "pause cluster/prod --freeze --for 2h --reason sale";

/** The children before and after the commit, and a command that runs in between. */
const HOLDS: Record<string, [Record<string, string>, Record<string, string>, string?]> = {
  "an approval": [set("web", "v1"), set("web", "v2", APPROVAL)],
  "a window": [
    set("web", "v1"),
    set("web", "v2", { strategy: { windows: [{ schedule: "0 3 29 2 *", duration: "1m" }] } }),
  ],
  "the freeze of a set's cluster": [set("web", "v1"), set("web", "v2"), FREEZE],
  "the freeze of a Release's cluster": [release("web", "v1"), release("web", "v2"), FREEZE],
  "a pin": [set("web", "v1"), set("web", "v2"), "pin releaseset/web --step 2 --reason test"],
  "a pause": [set("web", "v1"), set("web", "v2", { spec: { suspend: true } })],
  "a manual sync in a set": [set("web", "v1"), set("web", "v2", { template: { syncPolicy: "Manual" } })],
  "a dependency that waits for a sync": [
    { ...release("db", "v1"), ...release("web", "v1", dependent("db")) },
    { ...release("db", "v2", { syncPolicy: "Manual" }), ...release("web", "v2", dependent("db")) },
  ],
  "a dependency whose first approval is missing": [
    set("web", "v1"),
    { ...set("db", "v2", APPROVAL), ...set("web", "v2", { template: dependent("db-prod") }) },
  ],
  "a lower cluster wave that waits for an approval": [
    release("web", "v1"),
    { ...set("db", "v2", APPROVAL), ...release("web", "v2", { clusterWave: 1 }, 1) },
  ],
};

for (const [name, [before, after, command]] of Object.entries(HOLDS)) {
  Deno.test(`a root succeeds and names the child that is held by ${name}`, async () => {
    await using system = await start(before);
    if (command) await convoy(system, command);
    await system.repository.commit({ ...after, ...other("v2") });
    assert.match(await convoy(system, "sync fleet --wait"), /Release(Set)? default\/web still waits: /);
    assert.equal(await readVersion(system, "staging", "other"), "v2");
    assert.equal(await readVersion(system, "prod", "web"), "v1");
    assert.match(await convoy(system, "status fleet"), /State: +Ready\n/);
  });
}

Deno.test("a later wave waits for a set that soaks for longer than the root's timeout", async () => {
  await using system = await start(set("web", "v1"));
  await system.repository.commit({ ...set("web", "v2", { staging: { soak: "100s" } }), ...other("v2") });
  assert.match(
    await convoy(system, "sync fleet --wait --timeout 30", 1),
    /ReleaseSet\S* default\/web: Step 1: Soaking until/,
  );
  await eventually(async () => await readVersion(system, "staging", "other") === "v2", WAIT);
  assert.equal(await readVersion(system, "prod", "web"), "v2");
  assert.doesNotMatch(await convoy(system, "wait fleet"), /still waits/);
  assert.doesNotMatch(await convoy(system, "events fleet"), /Timed ?out/i);
});

Deno.test("a set whose steps together take longer than the root's timeout does not fail it", async () => {
  await using system = await start(set("web", "v1"), { delays: { ready: 50_000 } });
  const slow = { "web/app.yaml": deployment("web", { namespace: NS }) };
  await system.repository.commit({ ...slow, ...set("web", "v2"), ...other("v2") });
  assert.doesNotMatch(await convoy(system, "sync fleet --wait --timeout 400"), /still waits/);
  assert.equal(await readVersion(system, "prod", "web"), "v2");
});

Deno.test("a soak in the last wave delays neither the root nor the removal of another child", async () => {
  await using system = await start(set("web", "v1"));
  await system.repository.commit({ ...set("web", "v2", { staging: { soak: "1h" } }), "hub/other.yaml": null });
  assert.match(await convoy(system, "sync fleet --wait"), /ReleaseSet default\/web still waits: Step 1: Soaking until/);
  assert.equal(await readVersion(system, "staging", "other"), undefined);
});

Deno.test("a Release is not uninstalled while the set that replaces it waits for an approval", async () => {
  await using system = await start(release("old", "v1", app("web", "v1")));
  await system.repository.commit({ ...set("web", "v2", APPROVAL), "hub/old.yaml": null });
  assert.match(await convoy(system, "sync fleet --wait --timeout 100"), /ReleaseSet default\/web still waits/);
  assert.equal(await readVersion(system, "prod", "web"), "v1");
  await convoy(system, "approve web");
  await eventually(async () => await readVersion(system, "prod", "web") === "v2", WAIT);
});

Deno.test("a waiting approval keeps only the removed Release whose objects move to the set", async () => {
  await using system = await start({ ...set("web", "v1"), ...release("db", "v1"), ...release("other", "v1") });
  // The uninstall waits for up to two minutes until the other Releases on its cluster have rendered the commit.
  const body = { spec: { timeout: "5m" } };
  await system.client.patch(RELEASES, { namespace: NS, name: "fleet" }, { type: "merge", body });
  const moved = { "web/db.yaml": configMap("db", { v: "${VERSION}" }, NS), "hub/db.yaml": null };
  await system.repository.commit({ ...set("web", "v2", APPROVAL), ...moved, "hub/other.yaml": null });
  assert.match(
    await convoy(system, "sync fleet --wait"),
    /default\/db.* waits because ReleaseSet web is going to take over/,
  );
  await eventually(async () => await readVersion(system, "prod", "other") === undefined, WAIT);
  assert.equal(await readVersion(system, "prod", "db"), "v1");
});

Deno.test("a waiting approval does not keep a removed Release that has never rendered", async () => {
  await using system = await start(set("web", "v1", APPROVAL));
  await system.repository.commit(release("typo", "v1"));
  await convoy(system, "sync fleet --wait", 1);
  await system.repository.commit({ "hub/typo.yaml": null });
  await convoy(system, "sync fleet --wait");
  assert.doesNotMatch(await convoy(system, "get releases"), /typo/);
});

for (const child of [release("web", "v2", dependent("typo")), set("web", "v2", { template: dependent("typo") })]) {
  const { kind } = JSON.parse(child["hub/web.yaml"]!);
  Deno.test(`a ${kind} whose dependency does not exist times its parent out`, async () => {
    await using system = await start({});
    await system.repository.commit({ ...child, ...other("v2") });
    assert.match(await convoy(system, "sync fleet --wait", 1), /TimedOut/);
    assert.equal(await readVersion(system, "staging", "other"), "v1");
  });
}

Deno.test("a failed child fails its parent, and its cause is reported once", async () => {
  await using system = await start(release("web", "v1"));
  const broken = { "web/app.yaml": deployment("web", { image: "img:broken", namespace: NS }) };
  await system.repository.commit({ ...broken, ...release("web", "v2", { timeout: "10s" }), ...other("v2") });
  const failure = await convoy(system, "sync fleet --wait", 1);
  assert.match(failure, /Release\S* default\/web \(Degraded: Timed out after 10s: /);
  assert.doesNotMatch(failure, /RolloutSucceeded=|rule: /);
  assert.equal(await readVersion(system, "staging", "other"), "v1");
  const status = await convoy(system, "status");
  assert.equal(status.match(/img:broken/g)?.length, 1, status);
  assert.doesNotMatch(status, /Failing: Release fleet/);
  assert.match(
    await convoy(system, "status -o wide"),
    /Failing: Release fleet .*\n +It manages 1 failing object of this list\n/,
  );
});

Deno.test("a commit that edits a set of another source succeeds only once production has it", async () => {
  await using receiver = new Receiver();
  const web = (version: string, gates = {}) =>
    set("web", version, { template: app("web", version, "fixed"), ...gates });
  await using system = await start(web("v1"), { flags: { notificationHosts: receiver.url } });
  await addNotification(system, receiver);
  const sha = await system.repository.commit(web("v2", APPROVAL));
  const readStates = () => receiver.requests.filter(({ path }) => path.endsWith(sha)).map(({ body }) => body.state);
  await convoy(system, "sync fleet --wait");
  await convoy(system, "wait releaseset/web --timeout 60", 1);
  assert.deepEqual([...new Set(readStates())], ["pending"]);
  await convoy(system, "approve web");
  await eventually(() => readStates().includes("success"), WAIT);
  assert.equal(await readVersion(system, "prod", "web"), "v2");
});

Deno.test("the parent and the commit status name a set's approval, and a failed step or pin has its cause", async () => {
  await using receiver = new Receiver();
  await using system = await start(set("web", "v1"), { flags: { notificationHosts: receiver.url } });
  await addNotification(system, receiver);
  const commit = (image: string) =>
    system.repository.commit({
      "web/app.yaml": deployment("web", { image, namespace: NS }),
      ...set("web", "v2", { ...APPROVAL, template: { timeout: "10s" } }),
    }, "Update");
  const sha = await commit("img:1");
  const sentence = `Step 2 waits for approval of ${sha.slice(0, 7)} "Update" by test`;
  assert.match(await convoy(system, "sync fleet --wait"), new RegExp(`still waits: ${sentence}$`, "m"));
  const readTexts = () =>
    receiver.requests.filter(({ path }) => path.endsWith(sha)).map(({ body }) => body.description);
  await eventually(() => readTexts().length > 1, WAIT);
  await convoy(system, "approve web");
  await eventually(() => readTexts().includes("Rolled out to 3 Releases"), WAIT);
  assert.deepEqual(readTexts().slice(1, -1), [
    "ReleaseSet web waits at step 2: WaitingForApproval",
    "Rolling out to 3 Releases",
  ]);

  const broken = await commit("img:broken");
  const cause = "Deployment default/web is not ready: container \\w+ cannot pull image img:broken";
  await eventually(async () => {
    assert.match(
      await convoy(system, "get release fleet -o json"),
      new RegExp(`Step 1 failed on staging with ${broken.slice(0, 7)} .*: ${cause}`),
    );
    return true;
  }, WAIT);
  await convoy(system, `pin releaseset/web --step 2 --revision ${broken} --reason test --wait`, 1);
  for (const command of ["status", "history"]) {
    assert.match(
      await convoy(system, `${command} releaseset/web`),
      new RegExp(`failed on 1 cluster: prod \\(Timed out after 10s: ${cause}`),
    );
  }
});

/** Returns the statuses of a commit, each as its state and description. */
function listStatuses({ requests }: Receiver, sha: string): string[] {
  return requests.filter(({ path }) => path.endsWith(sha)).map(({ body }) => `${body.state}: ${body.description}`);
}

function untilMatch(read: () => Promise<string> | string | undefined, expected: RegExp): Promise<unknown> {
  return eventually(async () => {
    assert.match(await read() ?? "", expected);
    return true;
  }, { ...WAIT, timeout: 90_000 });
}

const webImage = (image: string) => ({ "web/app.yaml": deployment("web", { image, namespace: NS }) });

Deno.test("the Releases of a deleted set hold no commit status until another set adopts them", async () => {
  await using receiver = new Receiver();
  await using system = await start(set("web", "v1"), { flags: { notificationHosts: receiver.url } });
  await addNotification(system, receiver);
  const removal = await system.repository.commit({ "hub/web.yaml": null });
  await convoy(system, "sync fleet");
  await untilMatch(() => convoy(system, "status fleet"), /PruneBlocked/);
  await system.client.delete(RELEASE_SETS, { namespace: NS, name: "web" });
  await convoy(system, "sync fleet --wait");
  await untilMatch(() => listStatuses(receiver, removal).at(-1), /^success: Rolled out to 1 Release/);

  const body = { metadata: { labels: { [RELEASE_SET]: "shop" } } };
  for (const name of ["web-staging", "web-prod"]) {
    await system.client.patch(RELEASES, { namespace: NS, name }, { type: "merge", body });
  }
  const rename = await system.repository.commit(set("shop", "v2", { ...APPROVAL, template: app("web", "v2") }));
  await convoy(system, "sync fleet --wait");
  await untilMatch(() => listStatuses(receiver, rename).at(-1), /shop waits at step 2/);
  assert.doesNotMatch(listStatuses(receiver, rename).join(), /success/);
  await convoy(system, "approve shop");
  await untilMatch(() => listStatuses(receiver, rename).at(-1), /^success: Rolled out to 3 Releases/);
  assert.equal(await readVersion(system, "prod", "web"), "v2");
});

Deno.test("a commit status blames no later step for a rollback, and is pending during the retry", async () => {
  await using receiver = new Receiver();
  const web = set("web", "v1", { strategy: { onFailure: "Rollback" }, template: { timeout: "20s" } });
  await using system = await start(web, { flags: { notificationHosts: receiver.url } });
  const sha = await system.repository.commit(webImage("img:broken"));
  await untilMatch(() => convoy(system, "status fleet"), /was rolled back/);
  await addNotification(system, receiver);
  await untilMatch(
    () => listStatuses(receiver, sha)[0],
    /^failure: 1 of 2 Releases failed: web-staging\. .*img:broken/,
  );
  await convoy(system, "sync fleet");
  await convoy(system, "sync releaseset/web");
  await untilMatch(() => listStatuses(receiver, sha).slice(1).join(), /^pending: Rolling out to 2 Releases,failure/);

  const body = { spec: { releases: { names: ["web-prod"] }, commitStatus: { context: "prod" } } };
  await system.client.patch(NOTIFICATIONS, { namespace: NS, name: "github" }, { type: "merge", body });
  await untilMatch(() => listStatuses(receiver, sha).at(-1), /^failure: Failed in a step before web-prod$/);
});

Deno.test("a stuck step is named before a later approval, and does not keep a removed set", async () => {
  const strategy = { onChange: "Queue" };
  await using system = await start({ ...set("web", "v1", { strategy }), ...set("db", "v1"), "hub/other.yaml": "" });
  await system.repository.commit(set("web", "v2", { ...APPROVAL, strategy }));
  await convoy(system, "sync fleet --wait");
  await system.repository.commit(webImage("img:broken"), "Break");
  await untilMatch(() => convoy(system, "status fleet"), /Step 1 is rolling out [^"]*"/);

  const fix = await system.repository.commit({ ...webImage("img:1"), "hub/db.yaml": null }, "Fix");
  await convoy(system, "sync fleet");
  await untilMatch(
    () => convoy(system, "status fleet"),
    new RegExp(`Step 1 is still rolling out .*, so .*${fix.slice(0, 7)}.* is queued`),
  );
  await untilMatch(() => convoy(system, "status fleet"), /PruneBlocked/);
  await convoy(system, "sync fleet --confirm-prune");
  await untilMatch(() => convoy(system, "events fleet"), /Deleted 1 object: ReleaseSet\S* default\/db/);
  const status = await convoy(system, "status releaseset/web");
  assert.match(status, /State: +Progressing: Step 1 is still rolling out .* is queued/);
  assert.match(status, /convoy approve web/);
  await convoy(system, `${/^ +convoy (pin .*)/m.exec(status)![1]} --wait`);
  await convoy(system, /^ +convoy (unpin .*)/m.exec(status)![1]!);
  await convoy(system, `wait releaseset/web --step 1 --revision ${fix}`);
  assert.match(await convoy(system, "status releaseset/web"), /State: +WaitingForApproval/);
  assert.equal(await readVersion(system, "prod", "web"), "v1");
});
