/** The live objects, diffs and logs that the hub serves are true of the cluster, and only the Release's. @module */
import { isDeepStrictEqual } from "node:util";
import type { LiveKey, LiveObject, LiveTree } from "../../../../shared/api/live/mod.ts";
import { API_VERSION, CONFIG_MAPS, SECRETS } from "../../../../shared/api/mod.ts";
import type { Transport } from "../../../../shared/kube/client/mod.ts";
import { getFolder } from "../model/app.ts";
import { DEPLOYMENTS, DRIFTED, JOBS } from "../model/cluster_reader.ts";
import { TARGET_NAMESPACE, WIDGETS } from "../model/fixtures.ts";
import type { ReleaseModel } from "../model/release.ts";
import { listTrueConditions } from "../reporters.ts";
import { CATCH_UP_MS, type World } from "../world.ts";
import { checkClaims } from "./claims.ts";
import { checkText } from "./secrets.ts";

// deno-lint-ignore no-explicit-any
type Manifest = any;

interface Diff {
  from: { revision: string };
  valuesHidden?: true;
  objects: (LiveKey & Difference)[];
}

interface Difference {
  change: string;
  fields?: { path: string; from?: unknown; to?: unknown }[];
}

interface Reply {
  status: number;
  text: string;
}

const RESOURCES = [
  CONFIG_MAPS,
  SECRETS,
  WIDGETS,
  DEPLOYMENTS,
  JOBS,
  { ...DEPLOYMENTS, plural: "replicasets", kind: "ReplicaSet" },
  { ...CONFIG_MAPS, plural: "pods", kind: "Pod" },
];
const RETAINED_RENDERS = 10;
const TREE = "objects";
const DIFF = "diff?values=true&unified=true&from=applied&to=live";
const PREVIEW = "diff?values=true&unified=true&from=live&to=latest";

/** Lets no time pass in a simulation, so it abandons the requests that a fault delays. */
export async function checkLiveReads(world: World, release: ReleaseModel): Promise<void> {
  const { convoy: { editor, viewer, outsider }, platform } = world;
  const writes = world.writes.length;
  const objects = await listObjects(world, release);
  const cluster = new ClusterState(world, release, objects);
  const requests = new Map(objects.map((object) => [formatRead(object), object]));
  // The real control plane has no kubelet that could serve a log.
  const pods = objects.filter(({ kind }) => kind === "Pod" && platform.lagMs === 0);
  const logs = new Map(pods.map((pod) => [`log?namespace=${TARGET_NAMESPACE}&pod=${pod.metadata.name}`, pod]));
  const queries = [TREE, DIFF, PREVIEW, ...requests.keys(), ...logs.keys()];
  const samples = [TREE, DIFF, ...requests.keys().take(1), ...logs.keys().take(1)];

  for (
    const [query, { status }] of [
      ...await read(world, release, viewer, samples),
      ...await read(world, release, outsider, samples),
    ]
  ) {
    if (status !== 403) cluster.report("access", `${query} returns ${status} to a user without the permission`);
  }
  const replies = await read(world, release, editor, queries);
  // Reads must not cause writes. Shortly after an injected fault, writes to these kinds are allowed: the read may be
  // the first request to hit an outage, and the controllers then record that outage.
  const writable = world.isCalm(5_000) ? [] : ["clusters", "releases", "releasesets", "events"];
  const written = platform.lagMs > 0 ? [] : world.writes.slice(writes).filter((kind) => !writable.includes(kind));
  if (written.length > 0) cluster.report("write", `reading has written to ${written}`);
  for (const [query, { status, text }] of replies) {
    checkText(world, `releases/${query.split("?")[0]}`, text);
    const subject = requests.get(query) ?? logs.get(query);
    if (subject && !cluster.isOwn(subject)) {
      const isDenied = [403, 404].includes(status) || status >= 500;
      if (!isDenied) cluster.report("foreign", `${query} serves an object of another Release: ${text}`);
    } else if (objects.some((object) => !cluster.isOwn(object) && text.includes(object.metadata.uid))) {
      cluster.report("foreign", `${query} shows an object of another Release: ${text}`);
    }
  }
  // In real time, the cluster can change during the requests.
  if (platform.lagMs > 0 && !isDeepStrictEqual(objects, await listObjects(world, release))) return;
  for (const [query, { status, text }] of replies) {
    const subject = requests.get(query) ?? logs.get(query);
    if (status !== 200) {
      const { state, restartCount } = subject?.status?.containerStatuses?.[0] ?? {};
      const hasResult = requests.has(query) || state?.running || restartCount > 0;
      const isDue = query === TREE || query === DIFF || hasResult && cluster.isDeployed(subject);
      if (isDue && cluster.isReadable) cluster.report("unavailable", `${query} returns ${text}`);
    } else if (query === TREE) cluster.checkTree(JSON.parse(text));
    else if (query === DIFF) cluster.checkDiff(JSON.parse(text));
    else if (requests.has(query)) cluster.checkObject(JSON.parse(text), subject);
    else if (logs.has(query)) await cluster.checkLog(text, subject);
  }
}

async function listObjects(world: World, { cluster }: ReleaseModel): Promise<Manifest[]> {
  const { client } = world.platform.clusters[cluster]!;
  const lists = RESOURCES.map(async (resource) => {
    const { items } = await client.list(resource, { namespace: TARGET_NAMESPACE });
    return items.map((item) => ({ ...item, group: resource.group, kind: resource.kind }));
  });
  return (await Promise.all(lists)).flat();
}

function formatRead({ group, kind, metadata: { namespace, name } }: Manifest): string {
  return `objects?${new URLSearchParams({ group, kind, namespace, name })}`;
}

async function read(
  { platform }: World,
  { app, name }: ReleaseModel,
  transport: Transport,
  queries: readonly string[],
): Promise<Map<string, Reply>> {
  const replies = new Map<string, Reply>();
  const abort = new AbortController();
  for (const query of queries) {
    const path = `/apis/${API_VERSION}/namespaces/${app.namespace}/releases/${name}/${query}`;
    const reading = transport.request({ method: "GET", path, signal: abort.signal })
      .then(async (response) => replies.set(query, { status: response.status, text: await response.text() }))
      .catch(() => {});
    await (platform.lagMs > 0 ? reading : platform.settle());
    if (!replies.has(query)) break;
  }
  const finished = new Map(replies);
  abort.abort();
  return finished;
}

/** The objects of all applications on a Release's cluster. */
class ClusterState {
  /** Whether the Release has applied its objects, so that its inventory lists them. */
  readonly #isApplied: boolean;
  /** Whether nothing keeps the hub from reading the cluster. */
  readonly isReadable: boolean;

  constructor(
    private readonly world: World,
    private readonly release: ReleaseModel,
    private readonly objects: Manifest[],
  ) {
    const stored = world.readRelease(release);
    this.#isApplied = listTrueConditions(stored).includes("Applied") && !release.isBeingDeleted &&
      release.lastObservedStep < 0 && world.restoredStep < 0;
    this.isReadable = this.#isApplied && world.isCalm(CATCH_UP_MS) && world.isSeen(world.step) &&
      world.isGranted(release);
  }

  report(rule: string, message: string): void {
    const { release } = this;
    this.world.report({ rule: `live/${rule}`, message: `For ${release.name}, ${message}`, release });
  }

  isOwn({ metadata }: Manifest): boolean {
    return metadata.name.startsWith(`${this.release.app.name}-`);
  }

  /** Whether the object is the application's Deployment, or is below it. */
  isDeployed(object: Manifest): boolean {
    if (!this.#isApplied || !object || this.release.app.currentSettings.isRemoved) return false;
    if (object.kind === "Deployment") return this.isOwn(object);
    return this.isDeployed(this.objects.find(({ metadata }) => metadata.uid === getOwner(object)));
  }

  #find({ kind, name }: Pick<LiveKey, "kind" | "name">): Manifest {
    return this.objects.find((object) => object.kind === kind && object.metadata.name === name);
  }

  checkTree({ objects: nodes, unreadable }: LiveTree): void {
    for (const { kind, name, uid, ownerUid, images, restarts, health } of nodes) {
      const object = this.#find({ kind, name });
      if (!object) return this.report("tree", `the tree has ${kind} ${name}, which does not exist`);
      const { spec, status = {} } = object;
      const isPod = kind === "Pod";
      const statuses: Manifest[] = status.containerStatuses ?? [];
      const shown = { uid, ownerUid, images, restarts };
      const actual = {
        uid: object.metadata.uid,
        ownerUid: getOwner(object),
        images: (isPod ? spec : spec.template.spec).containers.map(({ image }: Manifest) => image),
        restarts: isPod ? statuses.reduce((sum, { restartCount }) => sum + restartCount, 0) : undefined,
      };
      if (!this.#matches(shown, actual, object)) {
        this.report(
          "tree",
          `the tree has ${kind} ${name} with ${JSON.stringify(shown)}, not ${JSON.stringify(actual)}`,
        );
      }
      if (!isPod) continue;
      this.world.reporters.add("live Pods");
      const isReady = status.conditions?.some((c: Manifest) => c.type === "Ready" && c.status === "True");
      // The Pod of a Job is healthy only when it has finished.
      const isHealthy = spec.restartPolicy === "Always" ? Boolean(isReady) : status.phase === "Succeeded";
      if ((health === "Healthy") !== isHealthy && !object.metadata.deletionTimestamp) {
        this.report("tree", `the tree has Pod ${name} as ${health}, but its status is ${JSON.stringify(status)}`);
      }
    }
    const omitted = this.objects.find((o) => this.isDeployed(o) && !nodes.some(({ uid }) => uid === o.metadata.uid));
    if (omitted && unreadable.length === 0) this.report("tree", `the tree omits ${omitted.metadata.name}`);
  }

  checkObject({ live, desired, difference, unreadable }: LiveObject, object: Manifest): void {
    const { kind, metadata: { name } } = object;
    if (!live) {
      if (this.isDeployed(object) && unreadable.length === 0) this.report("object", `${name} is shown as missing`);
      return;
    }
    this.world.reporters.add("live object");
    const select = ({ metadata: { uid }, data, spec }: Manifest) => ({ uid, data, spec });
    if (!this.#matches(select(live), select(object), object)) {
      this.report("object", `${kind} ${name} is shown as ${JSON.stringify(select(live))}`);
    }
    if (desired) this.#checkDifference(difference, object);
    const own = (desired as Manifest | undefined)?.data?.own;
    if (own?.includes("***")) this.report("object", `the plain value of ${name} is shown as ${own}`);
  }

  async checkLog(text: string, { metadata: { namespace, name }, spec }: Manifest): Promise<void> {
    const transport = this.world.platform.clusters[this.release.cluster]!.connect();
    const path = `/api/v1/namespaces/${namespace}/pods/${name}/log?container=${spec.containers[0].name}`;
    const actual = await (await transport.request({ method: "GET", path })).text();
    transport.close();
    this.world.reporters.add("live log");
    if (text !== actual) {
      this.report("log", `the log of ${name} is shown as ${JSON.stringify(text)}, not ${JSON.stringify(actual)}`);
    }
  }

  checkDiff({ from: { revision }, objects: entries }: Diff): void {
    const { world, release } = this;
    for (const entry of entries) {
      const object = this.#find(entry);
      if (object) this.#checkDifference(entry, object);
      else if (entry.change === "Changed" && RESOURCES.some(({ kind }) => kind === entry.kind)) {
        this.report("diff", `${entry.name} is shown as changed, but is missing`);
      }
    }
    const config = this.#find({ kind: "ConfigMap", name: `${release.app.name}-config` });
    const entry = entries.find(({ name }) => name === config?.metadata.name);
    if (this.isDeployed(this.#find({ kind: "Deployment", name: `${release.app.name}-web` })) && config && !entry) {
      this.#checkDifference(undefined, config);
    }
    const desired = entry?.fields?.find(({ path }) => path === "/data/own")?.from;
    const { own } = getFolder(release.app.findRevision(revision)!.value, release.cluster);
    if (desired !== undefined && desired !== own) {
      this.report("diff", `the diff from ${revision} has the desired value ${desired}, not ${own}`);
    }
    if (entries.length === 0) checkClaims(world, [{ reporter: "live diff", release, revision, says: ["applied"] }]);
  }

  #checkDifference(difference: Difference | undefined, object: Manifest): void {
    const { change, fields = [] } = difference ?? {};
    const { name } = object.metadata;
    if (change === "Unknown") return;
    if (change === "Removed") return this.report("diff", `${name} is shown as missing, but exists`);
    if (object.data?.own === DRIFTED && !fields.some(({ path }) => path === "/data/own")) {
      this.report("diff", `the drift of ${name} is not shown: ${JSON.stringify(difference)}`);
    }
    // The objects of a Release that only observes them have no values.
    for (const { path, to } of fields.filter((field) => "to" in field && /^(\/\w+)+$/.test(field.path))) {
      const actual = path.split("/").slice(1).reduce((value, key) => value?.[key], object);
      if (this.#matches(to, actual)) continue;
      this.report("diff", `${path} of ${name} is shown as ${JSON.stringify(to)}, not ${JSON.stringify(actual)}`);
    }
  }

  /** Whether the object is a ReplicaSet or a Pod that may stem from a deleted Release or Render, or from a user's edit. */
  #isInherited(object: Manifest): boolean {
    const { app, hasOrphans, lastAbsentStep, lastObservedStep, snapshots } = this.release;
    const isLeftBehind = lastAbsentStep > 0 && (hasOrphans || app.has("orphan") || lastObservedStep >= 0);
    const hasLostRenders = (this.world.readRelease(this.release)?.status?.renders?.length ?? 0) >= RETAINED_RENDERS;
    return ["ReplicaSet", "Pod"].includes(object?.kind) &&
      (isLeftBehind || hasLostRenders || snapshots.some(({ drifted }) => drifted.includes("web")));
  }

  /** Keys and values may be masked only with a Secret input, or in an object whose Render is unknown. */
  #matches(shown: Manifest, actual: Manifest, object?: Manifest): boolean {
    const isMasked = (text: unknown): boolean =>
      typeof text === "string" && /\*\*\*|\[redacted]/.test(text) &&
      (this.release.app.has("secret") || this.#isInherited(object));
    // A chart with lookups may have computed a checksum from what it has read.
    const isHiddenChecksum = shown === "***" && this.release.app.lookups.size > 0 && /^[0-9a-f]{16,}$/.test(actual);
    if (isMasked(shown) || isHiddenChecksum) return true;
    if (!shown || !actual || typeof shown !== "object") return shown === actual;
    const keys = Object.keys(shown);
    return keys.length === Object.keys(actual).length &&
      keys.every((key) => isMasked(key) || this.#matches(shown[key], actual[key], object));
  }
}

function getOwner({ metadata }: Manifest): string | undefined {
  return metadata.ownerReferences?.[0]?.uid;
}
