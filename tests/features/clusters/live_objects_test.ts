/** The hub serves a Release's live objects, diff and logs, and nothing that the Release does not own. */
import assert from "node:assert/strict";
import { MAX_LOG_LINE_BYTES, TRUNCATION_MARKER } from "../../../shared/api/live/mod.ts";
import { API_VERSION, GRANTS, NAMESPACES, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { describeFailure, listPaths, LiveReads } from "../../harness/fixtures/live_reads.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, startSystem, targetResource } from "../../harness/system.ts";

const WAIT = { every: 50 };
const PODS = targetResource("", "v1", "pods", "Pod");
const EVENTS = targetResource("", "v1", "events", "Event");
const JOBS = targetResource("batch", "v1", "jobs", "Job");
const CRON_JOBS = targetResource("batch", "v1", "cronjobs", "CronJob");
const STATEFUL_SETS = targetResource("apps", "v1", "statefulsets", "StatefulSet");
const DATABASES = targetResource("example.com", "v1", "databases", "Database");

const POD_SPEC = { containers: [{ name: "c", image: "img:1" }] };
const JOB_SPEC = { template: { spec: { ...POD_SPEC, restartPolicy: "Never" } } };
const DATABASE_CRD = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "databases.example.com" },
  spec: {
    group: "example.com",
    scope: "Namespaced",
    names: { kind: "Database", plural: "databases" },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
  },
};

function build({ group, version, kind }: Resource, path: string, rest: object = {}, metadata: object = {}): KubeObject {
  const [namespace, name] = path.split("/");
  const apiVersion = group ? `${group}/${version}` : version;
  return { apiVersion, kind, metadata: { namespace, name, ...metadata }, ...rest } as KubeObject;
}
const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: KubeObject, change: object = {}): object => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true, ...change }],
});
const toFile = (...objects: (string | object)[]): string =>
  objects.map((object) => typeof object === "string" ? object : `${JSON.stringify(object)}\n`).join("---\n");

Deno.test("two teams that share a cluster read only their own live objects", async (t) => {
  await using system = await startSystem();
  const cluster = system.cluster();
  const target = await cluster.client();
  const create = (resource: Resource, path: string, rest?: object, metadata?: object): Promise<KubeObject> =>
    target.create(resource, build(resource, path, rest, metadata));
  const patch = (resource: Resource, path: string, body: object): Promise<unknown> =>
    target.patch(resource, build(resource, path).metadata, { type: "merge", body }, { fieldManager: "kubectl-edit" });
  const grant = (team: string, targetNamespaces: string[]): Promise<unknown> =>
    system.apply(GRANTS, {
      apiVersion: API_VERSION,
      kind: "Grant",
      metadata: { namespace: NS, name: team },
      spec: {
        namespaces: [team],
        clusters: { selector: {} },
        targetNamespaces,
        sources: [{ kind: "GitRepository", name: "apps" }],
      },
    });
  async function deploy(
    team: string,
    name: string,
    condition: [string, string],
    spec: object = {},
  ): Promise<LiveReads> {
    const source = { namespace: NS, git: { repository: "apps", path: name } };
    const metadata = { namespace: team, name };
    const full = { cluster: { namespace: NS, name: "c1" }, source, ...spec };
    await system.apply(RELEASES, { apiVersion: API_VERSION, kind: "Release", metadata, spec: full });
    await eventually(async () => {
      const release = await system.client.get<Release>(RELEASES, metadata);
      assert.ok(hasCondition(release, ...condition), JSON.stringify(release.status?.conditions));
      return true;
    }, WAIT);
    return new LiveReads(system.client, team, name);
  }
  const untilPod = (reads: LiveReads, prefix: string, status: string) =>
    eventually(async () => {
      const { objects } = await reads.tree();
      return objects.find((node) => node.kind === "Pod" && node.name.startsWith(prefix) && node.status === status);
    }, { ...WAIT, on: `a Pod ${prefix} that is ${status}` });

  for (const name of ["apps", "private"]) await target.create(NAMESPACES, build(NAMESPACES, `/${name}`));
  await target.create(
    targetResource("apiextensions.k8s.io", "v1", "customresourcedefinitions", "", false),
    DATABASE_CRD,
  );
  await create(CONFIG_MAPS, "apps/manual", { data: { note: "not-for-red", extra: "not-for-red" } });
  const hook = build(JOBS, "apps/migrate", { spec: JOB_SPEC }, {
    annotations: { "convoy.kumodo.io/hook": "PreApply" },
  });
  await system.repository.commit({
    "web/all.yaml": toFile(
      deployment("web"),
      configMap("settings", { level: "info" }),
      build(CRON_JOBS, "apps/report", { spec: { schedule: "0 0 * * *", jobTemplate: { spec: JOB_SPEC } } }),
      build(DATABASES, "apps/db"),
    ),
    "bank/all.yaml": toFile(
      deployment("bank", { image: "not-for-red:1" }),
      deployment("vault", { namespace: "private" }),
    ),
    "hooked/all.yaml": toFile(hook, configMap("hooked", {})),
    "copy/all.yaml": toFile(deployment("bank")),
    "watch/all.yaml": toFile(deployment("bank"), configMap("manual", { note: "a guess" })),
  });
  await system.addRepository();
  for (const team of ["red", "blue"]) await system.apply(NAMESPACES, build(NAMESPACES, `/${team}`));
  await Promise.all([grant("red", ["apps"]), grant("blue", ["apps", "private"])]);
  cluster.faults.set({ crash: [{ name: "migrate" }] });
  const [web, bank, hooked] = await Promise.all([
    deploy("red", "web", ["Applied", "True"]),
    deploy("blue", "bank", ["Applied", "True"]),
    deploy("red", "hooked", ["Applied", "False"]),
  ]);
  const webPod = await untilPod(web, "web-", "Running");
  const bankPod = await untilPod(bank, "bank-", "Running");
  const vaultPod = await untilPod(bank, "vault-", "Running");
  const webLog = { namespace: "apps", pod: webPod.name };

  await t.step("the tree leads to the Pods of workloads, CronJobs and custom resources", async () => {
    const report = await target.get(CRON_JOBS, { namespace: "apps", name: "report" });
    const db = await target.get(DATABASES, { namespace: "apps", name: "db" });
    await create(JOBS, "apps/report-1", { spec: JOB_SPEC }, ownedBy(report));
    const labels = { app: "db" };
    const spec = {
      serviceName: "db",
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: POD_SPEC },
    };
    await create(STATEFUL_SETS, "apps/db", { spec }, ownedBy(db));
    const job = await untilPod(web, "report-1-", "Succeeded");
    await untilPod(web, "db-0", "Running");
    const tree = await web.tree();
    assert.deepEqual(listPaths(tree).filter((path) => path.endsWith("Pod")), [
      "CronJob/report > Job > Pod",
      "Database/db > StatefulSet > Pod",
      "Deployment/web > ReplicaSet > Pod",
    ]);
    assert.deepEqual([tree.unreadable, webPod.health, webPod.images], [[], "Healthy", ["img:1"]]);
    assert.match(await web.text("log", { namespace: "apps", pod: job.name }), /Finished\n$/);
    assert.match(await web.text("log", { namespace: "apps", pod: "db-0", tailLines: "1" }), /^Ready\n$/);
    const selected = (await web.tree({ labelSelector: "app=db" })).objects.filter(({ kind }) => kind === "Pod");
    assert.deepEqual(selected.map(({ name }) => name), ["db-0"]);
  });

  await t.step("a failed hook has its cause, its events and its previous log", async () => {
    const pod = await untilPod(hooked, "migrate-", "CrashLoopBackOff");
    assert.match(pod.cause!, /container c failed with exit code 1/);
    assert.deepEqual([pod.health, pod.restarts, pod.containers![0]!.hasPrevious], ["Degraded", 3, true]);
    assert.match(await hooked.text("log", { namespace: "apps", pod: pod.name, previous: "true" }), /simulated crash/);
    const involvedObject = { kind: "Pod", namespace: "apps", name: pod.name, uid: "an-earlier-pod" };
    await create(EVENTS, "apps/namesake", { involvedObject, reason: "Namesake", message: "not-for-red" });
    const events = await eventually(async () => {
      const { events } = await hooked.object("Pod", "apps", pod.name);
      return events.some(({ reason }) => reason === "BackOff") ? events : undefined;
    }, WAIT);
    assert.deepEqual(events.map(({ reason }) => reason), ["BackOff"]);
    const { desired, live, difference } = await hooked.object("Job.batch", "apps", "migrate");
    assert.deepEqual([desired?.["kind"], live?.["kind"], difference], ["Job", "Job", undefined]);
  });

  await t.step("drift has values, and a mutation is part of the desired manifest", async () => {
    await patch(CONFIG_MAPS, "apps/settings", { data: { level: "debug" } });
    const fields = [{ path: "/data/level", from: "info", to: "debug" }];
    const settings = await web.object("ConfigMap", "apps", "settings");
    assert.deepEqual(settings.difference?.fields, fields);
    assert.doesNotMatch(JSON.stringify(settings), /managedFields/);
    const report = await web.diff({ unified: "true" });
    assert.deepEqual([report.objects.map((o) => o.fields), report.summary.unchanged], [[fields], 3]);
    assert.match(report.text!, /^- {2}level: info\n\+ {2}level: debug$/m);
    const preview = await web.diff({ from: "live", to: "applied" });
    assert.deepEqual(preview.objects[0]!.fields, [{ path: "/data/level", from: "debug", to: "info" }]);

    const mutations = [{
      name: "quiet",
      target: { kind: "ConfigMap", name: "settings" },
      mergePatch: { data: { level: "warn" } },
    }];
    await system.client.patch(RELEASES, web, { type: "merge", body: { spec: { mutations } } });
    await eventually(async () => {
      const { desired, live, difference } = await web.object("ConfigMap", "apps", "settings");
      assert.deepEqual([desired?.["data"], live?.["data"], difference], [
        { level: "warn" },
        { level: "warn" },
        undefined,
      ]);
      return true;
    }, WAIT);
  });

  await t.step("an object of another team is answered like a missing one", async () => {
    const owner = await target.get(DEPLOYMENTS, { namespace: "apps", name: "web" });
    const bankOwner = await target.get(DEPLOYMENTS, { namespace: "apps", name: "bank" });
    // The finalizer keeps the garbage collector from removing a Pod whose owner does not exist.
    const finalizers = ["example.com/keep"];
    const shared = [ownedBy(bankOwner), ownedBy(owner, { controller: false })].flatMap((m) => Object.values(m).flat());
    const forged: Record<string, object> = {
      "apps/same-labels": { labels: { app: "web", ...owner.metadata.labels } },
      "apps/other-uid": { finalizers, ...ownedBy(owner, { uid: "another" }) },
      "apps/second-owner": { ownerReferences: shared },
      "apps/other-release": { labels: bankOwner.metadata.labels, ...ownedBy(owner) },
      "private/other-namespace": { finalizers, ...ownedBy(owner) },
    };
    for (const [path, metadata] of Object.entries(forged)) await create(PODS, path, { spec: POD_SPEC }, metadata);
    const paths = ["apps/missing", `apps/${bankPod.name}`, `private/${vaultPod.name}`, ...Object.keys(forged)];
    const odd = ["..", "%2e%2e", `${webPod.name}/../${bankPod.name}`, `${bankPod.name}?x=`].map((name) =>
      `apps/${name}`
    );
    for (const path of [...paths, ...odd]) {
      const [, namespace = "", pod = ""] = /^(\w+)\/(.*)/.exec(path)!;
      const expected = `404 Pod/${path} does not exist or does not belong to Release web`;
      assert.equal(await describeFailure(web.text("log", { namespace, pod })), expected);
      assert.equal(await describeFailure(web.object("Pod", namespace, pod)), expected);
    }
    for (
      const [kind, namespace, name] of [["Deployment.apps", "apps", "bank"], ["ConfigMap", "apps", "manual"], [
        "Namespace",
        "",
        "apps",
      ]]
    ) {
      assert.match(await describeFailure(web.object(kind!, namespace!, name!)), /^404 /);
    }
    assert.equal((await web.tree()).objects.filter(({ kind }) => kind === "Pod").length, 3);
  });

  await t.step("an inventory entry that was not applied, or is only observed, reveals nothing", async () => {
    const [copy, watch] = await Promise.all([
      deploy("red", "copy", ["Applied", "False"]),
      deploy("red", "watch", ["InSync", "False"], { observeOnly: true }),
    ]);
    for (const [reads, ref] of [[copy, "latest"], [watch, "next"]] as const) {
      assert.deepEqual((await reads.tree()).objects, []);
      assert.match(await describeFailure(reads.text("log", { namespace: "apps", pod: bankPod.name })), /^404 /);
      const responses = [
        await describeFailure(reads.object("Deployment.apps", "apps", "bank")),
        await describeFailure(reads.object("ConfigMap", "apps", "manual")),
        await reads.diff({ from: ref, to: "live", unified: "true" }),
        await reads.diff({ from: "live", to: ref, unified: "true" }),
      ];
      assert.doesNotMatch(JSON.stringify(responses), /not-for-red/);
    }
    const { objects, valuesHidden } = await watch.diff({ from: "next" });
    assert.deepEqual([objects.find(({ name }) => name === "manual")?.fields, valuesHidden], [
      [{ path: "/data/note" }],
      true,
    ]);
    assert.deepEqual((await watch.object("ConfigMap", "apps", "manual")).desired?.["data"], { note: "a guess" });
  });

  await t.step("bad parameters and unreadable kinds are named", async () => {
    const failures = await Promise.all(
      [{ stream: "Stderr" }, { tailLines: "-1" }, { container: "x" }, { previous: "true" }]
        .map((query) => describeFailure(web.text("log", { ...webLog, ...query as object }))),
    );
    assert.match(failures[0]!, /^400 The query parameter "stream" is unknown; use namespace, pod/);
    assert.match(failures[1]!, /^400 .*"tailLines" must be an integer of at least 0/);
    assert.match(failures[2]!, /^400 .*has no container "x"; use c$/);
    assert.match(failures[3]!, /^400 previous terminated container/);
    cluster.faults.update({
      refuse: [{ verb: "list", resource: "replicasets", code: 403, message: "no ReplicaSets" }],
    });
    const { unreadable } = await web.tree().finally(() => cluster.faults.update({ refuse: [] }));
    assert.deepEqual(unreadable, [{ group: "apps", kind: "ReplicaSet", namespace: "apps", message: "no ReplicaSets" }]);
  });

  await t.step("waiting requests leave the drift loop its connection to the cluster", async () => {
    const { promise: isOpen, resolve: open } = Promise.withResolvers<void>();
    const handle = cluster.handle.bind(cluster);
    let held = 0;
    cluster.handle = async (request) => {
      if (request.path.includes("/namespaces/apps/cronjobs?")) {
        held++;
        await isOpen;
      }
      return await handle(request);
    };
    const trees = Promise.all(Array.from({ length: 20 }, () => web.tree()));
    try {
      await eventually(() => held >= 3, WAIT);
      await patch(DEPLOYMENTS, "private/vault", { spec: { replicas: 0 } });
      await eventually(
        async () => hasCondition(await system.client.get<Release>(RELEASES, bank), "InSync", "False"),
        WAIT,
      );
      assert.equal(held, 3);
    } finally {
      open();
      await trees;
    }
  });

  await t.step("a long line is truncated, and the log continues", async () => {
    const long = "ü".repeat(MAX_LOG_LINE_BYTES);
    cluster.logSource = () => ReadableStream.from(["first\n\nx", long, long, "\nlast"]);
    const start = `x${long.slice(0, MAX_LOG_LINE_BYTES / 2 - 1)}`;
    assert.ok(await web.text("log", webLog) === `first\n\n${start}${TRUNCATION_MARKER}\nlast`);
    assert.ok(await web.text("log", { ...webLog, truncate: "false" }) === `first\n\nx${long}${long}\nlast`);
  });

  await t.step("a reader that stops blocks only its own log, and its cancellation reaches the cluster", async () => {
    let sent = 0;
    let signal: AbortSignal | undefined;
    cluster.logSource = async function* (request) {
      signal = request.signal;
      for (; sent < 1_000; sent++) yield `${"x".repeat(63)}\n`.repeat(1024);
    };
    const abort = new AbortController();
    await (await web.open("log", { ...webLog, follow: "true" }, abort.signal))[Symbol.asyncIterator]().next();
    for (let i = 0; i < 10; i++) await web.tree();
    assert.ok(sent < 100, `the cluster sent ${sent} chunks of 64 KiB`);
    abort.abort();
    await eventually(() => signal!.aborted, WAIT);
  });

  await t.step("a revoked Grant ends an idle log and rejects further requests", async () => {
    let signal: AbortSignal | undefined;
    cluster.logSource = async function* (request) {
      signal = request.signal;
      yield "waiting\n";
      await new Promise((resolve) => signal!.addEventListener("abort", resolve));
    };
    const chunks = (await web.open("log", { ...webLog, follow: "true" }))[Symbol.asyncIterator]();
    assert.equal((await chunks.next()).value, "waiting\n");
    await system.client.delete(GRANTS, { namespace: NS, name: "red" });
    await assert.rejects(chunks.next());
    await eventually(() => signal!.aborted, WAIT);
    for (const request of [() => web.tree(), () => web.diff(), () => web.text("log", webLog)]) {
      assert.match(await describeFailure(request()), /^403 .*Grant/);
    }
    assert.ok(listPaths(await bank.tree()).includes("Deployment/bank > ReplicaSet > Pod"));
  });
  target.close();
});

Deno.test("Secret values stay masked in live objects, also after their Render is deleted", async (t) => {
  await using system = await startSystem();
  const target = await system.cluster().client();
  const reads = new LiveReads(system.client, NS, "shop");
  const key = { namespace: "apps", name: "web" };
  const LEAK = /hunter2|aHVudGVy|pin 4711/i;
  const manifests = (env: Record<string, string>, count = 0): Record<string, string> => ({
    "shop/all.yaml": toFile(
      namespace(),
      deployment("web").replace(
        "name: c,",
        `name: c, env: ${JSON.stringify(Object.entries(env).map(([name, value]) => ({ name, value })))},`,
      ),
      build(SECRETS, "apps/web", { stringData: { key: "hunter2-in-git" } }),
      ...Array.from({ length: count }, (_, i) => configMap(`c${i}`, { url: "db://hunter2-in-git@db", i: `${i}` })),
    ),
  });
  async function readEverything(): Promise<string> {
    const tree = await reads.tree();
    const nodes = [...tree.objects, { group: "", kind: "Secret", name: "web" }];
    const objects = await Promise.all(
      nodes.map(({ group, kind, name }) => reads.object(`${kind}.${group}`, "apps", name)),
    );
    return JSON.stringify([tree, objects, await reads.diff({ unified: "true" })]);
  }
  await system.apply(
    SECRETS,
    build(SECRETS, `${NS}/inputs`, { stringData: { PASSWORD: "hunter2-input", PIN: "4711" } }),
  );
  await system.repository.commit(
    manifests({ DB_URL: "db://${PASSWORD}@db", UPPER: "${PASSWORD^^}", PIN: "pin ${PIN}", "X_${PASSWORD^^}": "1" }),
  );
  await system.addRepository();
  const render = { substitute: { variablesFrom: [{ kind: "Secret", name: "inputs" }] } };
  await system.addRelease("shop", { spec: { render, retentionPolicy: { count: 1 } } });
  await system.untilRolledOut("shop");

  await t.step("with a Secret input, only public values are shown", async () => {
    const { metadata: { uid } } = await target.get(DEPLOYMENTS, key);
    const involvedObject = { kind: "Deployment", ...key, uid };
    await target.create(
      EVENTS,
      build(EVENTS, "apps/e", { involvedObject, message: "cannot connect to db://hunter2-input@db" }),
    );
    const annotations = { "kubectl.kubernetes.io/last-applied-configuration": "hunter2-old", copy: "hunter2-old" };
    const edit = (resource: Resource, body: object) => target.patch(resource, key, { type: "strategic", body });
    await edit(SECRETS, { metadata: { annotations }, stringData: { key: "hunter2-edited" } });
    await edit(DEPLOYMENTS, { spec: { replicas: 3 } });
    assert.doesNotMatch(await readEverything(), LEAK);
    const { difference, events, live, valuesHidden } = await reads.object("Deployment.apps", "apps", "web");
    assert.match(JSON.stringify(live), /\{"name":"DB_URL","value":"db:\/\/\*\*\*@db"\}/);
    assert.deepEqual([difference?.fields, valuesHidden], [[{ path: "/spec/replicas", from: 1, to: 3 }], true]);
    assert.deepEqual((await reads.tree()).objects[0]!.images, ["img:1"]);
    assert.equal(events[0]!.message, "cannot connect to [redacted]");
    const secret = await reads.object("Secret", "apps", "web");
    assert.deepEqual(secret.difference?.fields, [{ path: "/data/key", from: "*** (before)", to: "*** (after)" }]);
  });

  await t.step("an old ReplicaSet stays masked when the Release has no Secret input anymore", async () => {
    const commit = await system.repository.commit(manifests({ URL: "https://example.com" }, 30));
    await system.until("shop", (r) => r.status?.history?.at(-1)?.revision.endsWith(commit) === true, "the commit");
    await system.addRelease("shop", { spec: { retentionPolicy: { count: 1 } } });
    const last = await system.repository.commit(manifests({ URL: "https://example.org" }, 30));
    await system.until(
      "shop",
      ({ status }) => status?.renders?.every((r) => r.revision.endsWith(last)) === true,
      "one Render",
    );
    await system.untilRolledOut("shop");
    await target.patch(CONFIG_MAPS, { ...key, name: "c7" }, { type: "merge", body: { data: { i: "seven" } } });
    assert.ok((await reads.tree()).objects.filter(({ kind }) => kind === "ReplicaSet").length > 1);
    assert.doesNotMatch(await readEverything(), LEAK);
    assert.match(JSON.stringify((await reads.object("Deployment.apps", "apps", "web")).live), /https:\/\/example\.org/);
    assert.deepEqual((await reads.object("ConfigMap", "apps", "c7")).live?.["data"], {
      url: "db://***@db",
      i: "seven",
    });
  });

  await t.step("the diff of many objects reads only those that may differ", async () => {
    system.cluster().faults.set({ refuse: [{ resource: "configmaps", name: "c1*", code: 403 }] });
    const { objects, summary } = await reads.diff();
    assert.deepEqual(objects.map(({ name, fields }) => [name, fields]), [["c7", [{
      path: "/data/i",
      from: "7",
      to: "seven",
    }]]]);
    assert.equal(summary.unchanged, 32);
  });
  target.close();
});
