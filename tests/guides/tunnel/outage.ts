/** Cuts tunnels during rollouts, and compares what Convoy reports with the cluster. @module */
import assert from "node:assert/strict";
import { type Cluster, CLUSTERS, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient, type Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { describeFailure, listPaths, LiveReads } from "../../harness/fixtures/live_reads.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, type System, targetResource } from "../../harness/system.ts";
import { POD_LOG, WAIT } from "./sites.ts";

// deno-lint-ignore no-explicit-any
type Manifest = any;

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const PODS = targetResource("", "v1", "pods", "Pod");
const EVENTS = targetResource("", "v1", "events", "Event");

/** The timeout of the interrupted rollouts. It expires before dropped packets close the tunnel. */
const TIMEOUT = "25s";

export interface Tunnel {
  cluster: string;
  /** Cuts the tunnel, and returns a function that restores it. */
  cut(): Promise<() => unknown>;
}

/** A Release, which has a namespace of its name. `held` is the part whose Pod is running when the tunnel is cut. */
interface App {
  name: string;
  cluster: string;
  held?: "hook" | "wave";
  spec?: object;
}

function renderApp({ name, held }: App, version: string): Record<string, string> {
  const metadata = (object: string, annotations = {}) => ({ name: object, namespace: name, annotations });
  const template = (part: string) => ({
    metadata: { labels: { part } },
    spec: {
      containers: [{ name: "c", image: `app:${version}` }],
      restartPolicy: part === "hook" ? "Never" : "Always",
      schedulingGates: part === held && version === "2" ? [{ name: "example.com/test" }] : [],
    },
  });
  const hook = {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: metadata("migrate", { "convoy.kumodo.io/hook": "PreApply" }),
    spec: { template: template("hook") },
  };
  const web = {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: metadata("web"),
    spec: { selector: { matchLabels: { part: "wave" } }, template: template("wave") },
  };
  const last = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: metadata("last", { "convoy.kumodo.io/wave": "1" }),
    data: { version },
  };
  const objects = held
    ? [hook, web, last].map((object) => JSON.stringify(object))
    : [configMap("last", { version }, name)];
  return { [`${name}/app.yaml`]: [namespace(name), ...objects].join("\n---\n") };
}

/** Records every version of the objects of a resource. */
async function record(client: KubeClient, resource: Resource, signal: AbortSignal): Promise<Manifest[]> {
  const seen: Manifest[] = [];
  const events = await client.watch(resource, { signal });
  (async () => {
    for await (const { type, object } of events) if (type !== "BOOKMARK") seen.push(object);
  })().catch((error) => signal.aborted || Promise.reject(error));
  return seen;
}

export async function testOutages(system: System, target: KubeClient, tunnels: Tunnel[]): Promise<void> {
  const interrupted = tunnels.flatMap(({ cluster }) =>
    (["hook", "wave"] as const).flatMap((held): App[] => [
      { name: `${cluster}-${held}`, cluster, held },
      { name: `${cluster}-${held}-rollback`, cluster, held, spec: { remediation: { rollback: true } } },
    ])
  );
  const changed = tunnels.map(({ cluster }): App => ({ name: `${cluster}-changed`, cluster }));
  const deleted = tunnels.map(({ cluster }): App => ({ name: `${cluster}-deleted`, cluster }));
  const apps = [...interrupted, ...changed, ...deleted];
  const forEach = <T>(items: T[], step: (item: T) => Promise<unknown>) => Promise.all(items.map(step));
  const commit = (some: App[], version: string): Promise<string> =>
    system.repository.commit(Object.assign({}, ...some.map((app) => renderApp(app, version))));
  const readVersion = async ({ name }: App): Promise<string | undefined> =>
    (await ignoreNotFound(target.get<Manifest>(CONFIG_MAPS, { namespace: name, name: "last" })))?.data.version;
  const findHeldPod = async ({ name }: App): Promise<Manifest> =>
    (await target.list<Manifest>(PODS, { namespace: name })).items.find(({ spec }) => spec.schedulingGates?.length);

  await commit(apps, "1");
  await system.addRepository();
  await forEach(apps, (app) => system.addRelease(app.name, app));
  await forEach(apps, ({ name }) => system.untilRolledOut(name, WAIT.timeout));
  await forEach(interrupted, (app) => system.addRelease(app.name, { ...app, spec: { ...app.spec, timeout: TIMEOUT } }));
  await forEach(apps, ({ name }) => system.untilRolledOut(name, WAIT.timeout));

  const abort = new AbortController();
  using _ = { [Symbol.dispose]: () => abort.abort() };
  const statuses: Release[] = await record(system.client, RELEASES, abort.signal);
  const jobs = await record(target, JOBS, abort.signal);
  await commit(interrupted, "2");
  const heldPods = await forEach(interrupted, (app) => eventually(() => findHeldPod(app), WAIT)) as Manifest[];
  const restores = await Promise.all(tunnels.map((tunnel) => tunnel.cut()));

  // The cluster finishes its part, which Convoy cannot see.
  const body = { spec: { schedulingGates: null } };
  await forEach(heldPods, (pod) => target.patch(PODS, pod.metadata, { type: "merge", body }));
  await commit(changed, "2");
  await forEach(deleted, ({ name }) => system.client.delete(RELEASES, { namespace: NS, name }));

  await forEach(tunnels, ({ cluster: name }) =>
    eventually(async () => {
      const { status } = await system.client.get<Cluster>(CLUSTERS, { namespace: NS, name });
      const { reason, message } = status!.conditions!.find(({ type }) => type === "Reachable")!;
      assert.match(`${reason}: ${message}`, /^Unreachable: .*the proxy proxy\.convoy-tunnel\.svc:1000\d/);
      return true;
    }, WAIT));
  await forEach(apps, async (app) => {
    const isReported = (release: Release): boolean =>
      deleted.includes(app)
        ? hasCondition(release, "Applied", "Unknown", "ClusterUnreachable")
        : ["Applied", "InSync", "Healthy"].every((type) =>
          hasCondition(release, type, "Unknown", "ClusterUnreachable")
        );
    await system.until(app.name, isReported, "the outage to be reported", WAIT.timeout);
  });
  await forEach(interrupted.filter(({ held }) => held === "wave"), ({ name }) => {
    const hasTimedOut = (release: Release): boolean => hasCondition(release, "RolloutSucceeded", "False", "TimedOut");
    return system.until(name, hasTimedOut, "the outage to outlast the timeout", WAIT.timeout);
  });
  for (const app of apps) assert.equal(await readVersion(app), "1", app.name);
  for (const { name } of deleted) assert.ok((await system.release(name)).metadata.deletionTimestamp);
  for (const { cluster } of tunnels) {
    const tree = new LiveReads(system.client, NS, `${cluster}-wave`).tree();
    assert.match(await describeFailure(tree), /^503 .*the proxy/);
  }
  for (const { metadata, status } of statuses) {
    const claims = status!.history!.filter((entry) =>
      entry.result === "Succeeded" && entry.renderRef !== status!.history![0]!.renderRef
    );
    assert.deepEqual(claims, [], `${metadata.name} reported a success that it cannot have seen`);
  }

  const timeouts = statuses.flatMap(({ status }) => status!.conditions!).filter(({ reason }) => reason === "TimedOut");
  for (const { message } of timeouts) assert.match(message!, /cannot be reached|Cannot reach/);

  for (const restore of restores) await restore();
  await forEach([...interrupted, ...changed], async (app) => {
    const isDone = ({ status }: Release): boolean =>
      status!.history!.length > 1 && status!.history!.at(-1)!.result === "Succeeded";
    const { status } = await system.until(app.name, isDone, "the second rollout to succeed", WAIT.timeout);
    assert.equal(await readVersion(app), "2", `${app.name}: ${JSON.stringify(status)}`);
    await system.untilRolledOut(app.name, WAIT.timeout);
  });
  await forEach(deleted, async (app) => {
    await eventually(async () => !await ignoreNotFound(system.release(app.name)), WAIT);
    assert.equal(await readVersion(app), undefined);
  });

  // A rollout that has exceeded its timeout reports that until it succeeds.
  const isFalseReport = ({ reason, message }: { reason: string; message?: string }): boolean =>
    /Fail|Roll.*Back|Drift|Missing|Degraded/i.test(reason) && !message!.startsWith("Timed out after");
  const { items: events } = await system.client.list<Manifest>(EVENTS, { namespace: NS });
  const reports = [
    ...statuses.flatMap(({ metadata, status }) =>
      status!.conditions!.map((entry) => ({ ...entry, of: metadata.name }))
    ),
    ...events.map((event) => ({ ...event, of: event.involvedObject.name })),
  ];
  const falseReports = reports.filter(isFalseReport).map(({ of, reason, message }) => `${of}: ${reason}: ${message}`);
  assert.deepEqual([...new Set(falseReports)], []);
  for (const { name } of interrupted) {
    const runs = jobs.filter((job) =>
      job.metadata.namespace === name && job.spec.template.spec.containers[0].image === "app:2"
    );
    assert.equal(new Set(runs.map((job) => job.metadata.uid)).size, 1, `the runs of the hook of ${name}`);
    const web = await target.get<Manifest>(DEPLOYMENTS, { namespace: name, name: "web" });
    assert.deepEqual([web.metadata.generation, web.spec.template.spec.containers[0].image], [2, "app:2"], name);
  }

  for (const { cluster } of tunnels) {
    const name = `${cluster}-wave`;
    const live = new LiveReads(system.client, NS, name);
    const tree = await live.tree();
    assert.ok(listPaths(tree).includes("Deployment/web > ReplicaSet > Pod"));
    const pod = tree.objects.find((object) => object.kind === "Pod" && object.name.startsWith("web"))!.name;
    assert.equal(await live.text("log", { namespace: name, pod }), POD_LOG);
  }
}
