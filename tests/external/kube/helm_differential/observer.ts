/** Reads an application from a cluster in a form that is comparable across clusters. @module */
import { stringifyJson } from "../../../../shared/base/json/mod.ts";
import { hasReason, type KubeObject } from "../../../../shared/kube/client/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import type { AuditedCluster } from "./cluster.ts";

/** The leaves of an object as JSON text, by dotted path. */
export type Fields = Map<string, string>;

/** An application after a step. */
export interface Observation {
  /** Live objects, by `KIND/NAME`. */
  objects: Map<string, Fields>;
  /** The objects that the step created, hooks included, in order. */
  created: string[];
}

/** What two runs of `helm template` show about a chart. */
export interface ChartTraits {
  /** `KIND/NAME PATH` of the fields with random values. */
  generated: Set<string>;
  /** `KIND/NAME` of the hooks. */
  hooks: Set<string>;
}

/** Bookkeeping that depends on the timing of the control plane. */
const VOLATILE = /^(status|metadata\.(managedFields|resourceVersion|creationTimestamp|generation))$/;

/** Values that each cluster allocates by itself. */
const ALLOCATED = /(\.uid|controller-uid|\.nodePort|^spec\.(clusterIP|clusterIPs\.\d|volumeName))$/;

function flatten(value: unknown, path = "", fields: Fields = new Map()): Fields {
  if (VOLATILE.test(path)) return fields;
  const entries = typeof value === "object" && value !== null ? Object.entries(value) : [];
  if (entries.length === 0) fields.set(path, stringifyJson(value));
  for (const [key, child] of entries) flatten(child, path ? `${path}.${key}` : key, fields);
  return fields;
}

/** Finds the hooks and the random fields of a chart. */
export function findTraits(firstOutput: string, secondOutput: string): ChartTraits {
  const parse = (text: string) =>
    parseDocuments(text, { duplicates: "report" }).flatMap(({ value }) =>
      value ? [value as unknown as KubeObject] : []
    );
  const traits: ChartTraits = { generated: new Set(), hooks: new Set() };
  const second = parse(secondOutput);
  for (const [index, object] of parse(firstOutput).entries()) {
    const id = `${object.kind}/${object.metadata?.name}`;
    if (object.metadata?.annotations?.["helm.sh/hook"]) traits.hooks.add(id);
    const other = flatten(second[index]);
    for (const [path, value] of flatten(object)) {
      if (other.get(path) !== value) traits.generated.add(`${id} ${path.replace(/^stringData/, "data")}`);
    }
  }
  return traits;
}

/**
 * Follows every object that an installer has written, and the volume claims in its namespace.
 *
 * A random or allocated value becomes `<value N>`: the Nth distinct value that its field has had. Two clusters then
 * agree exactly when a password or a UID stays, changes or returns in the same steps.
 */
export class ApplicationObserver {
  readonly #history = new Map<string, string[]>();
  readonly #kinds = new Map<string, string>();
  #stepStart = 0;

  /** `name` is both the installer and its namespace. */
  constructor(readonly cluster: AuditedCluster, readonly name: string, readonly traits: ChartTraits) {}

  beginStep(): void {
    this.#stepStart = this.cluster.listWrites(this.name).length;
  }

  async observe(): Promise<Observation> {
    const { client } = this.cluster;
    const claimsPath = `/api/v1/namespaces/${this.name}/persistentvolumeclaims`;
    const claims = await client.raw<{ items: KubeObject[] }>({ method: "GET", path: claimsPath });
    const writes = [...this.cluster.listWrites(this.name)];
    const paths = [...writes.map((w) => w.path), ...claims.items.map((c) => `${claimsPath}/${c.metadata.name}`)];
    const observation: Observation = { objects: new Map(), created: [] };
    await Promise.all(
      [...new Set(paths)].filter((path) => !isHelmRecord(path)).map(async (path) => {
        const object = await client.raw({ method: "GET", path }).catch(ignoreNotFound);
        const id = await this.#identify(path);
        if (object) observation.objects.set(id, this.#normalize(id, object));
      }),
    );
    for (const { path, created } of writes.slice(this.#stepStart)) {
      if (created && !isHelmRecord(path)) observation.created.push(await this.#identify(path));
    }
    return observation;
  }

  /** Deletes the cluster-scoped objects that an uninstall left, so that the chart can be installed from scratch. */
  async removeClusterScoped(): Promise<void> {
    const paths = new Set(
      this.cluster.listWrites(this.name).map((w) => w.path).filter((p) => !p.includes("/namespaces/")),
    );
    await Promise.all(
      [...paths].map((path) =>
        eventually(async () => !await this.cluster.client.raw({ method: "DELETE", path }).catch(ignoreNotFound), {
          timeout: 120_000,
          every: 250,
          on: `the deletion of ${path}`,
        })
      ),
    );
  }

  /** Turns an API path into `KIND/NAME`. The object may have been deleted. */
  async #identify(path: string): Promise<string> {
    const [version] = /^\/(api|apis\/[^/]+)\/[^/]+/.exec(path)!;
    const [resource, name] = path.split("/").slice(-2);
    if (!this.#kinds.has(`${version}/${resource}`)) {
      type Discovery = { resources: { name: string; kind: string }[] };
      const { resources } = await this.cluster.client.raw<Discovery>({ method: "GET", path: version });
      for (const { name, kind } of resources) this.#kinds.set(`${version}/${name}`, kind);
    }
    return `${this.#kinds.get(`${version}/${resource}`)}/${name}`;
  }

  #normalize(id: string, object: unknown): Fields {
    const fields = flatten(object);
    for (const [path, value] of fields) {
      const key = `${id} ${path}`;
      if (!this.traits.generated.has(key) && (!ALLOCATED.test(path) || value === '"None"')) continue;
      const history = this.#history.get(key) ?? [];
      if (!history.includes(value)) history.push(value);
      this.#history.set(key, history);
      fields.set(path, `<value ${history.indexOf(value) + 1}>`);
    }
    return fields;
  }
}

function ignoreNotFound(error: unknown): undefined {
  if (!hasReason(error, "NotFound")) throw error;
}

const isHelmRecord = (path: string): boolean => path.includes("/secrets/sh.helm.release.v1.");
