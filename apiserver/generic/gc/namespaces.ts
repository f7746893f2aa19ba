/** Implements namespace deletion. @module */
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { deleteObject } from "../handlers/delete.ts";
import { StatusError } from "../errors.ts";
import type { GcHost } from "./gc.ts";
import type { KeyQueue } from "./key_queue.ts";
import { editStored } from "./store_edit.ts";
import { getMetaString, listPages } from "../stored.ts";

const PREFIX = "/core/namespaces/";
/** The entry in a namespace's `spec.finalizers` that this worker removes. */
const NAMESPACE_FINALIZER = "kubernetes";
const MAX_NAMED = 10;

/** Deletes the contents of terminating namespaces and then finalizes them. */
export class NamespaceWorker {
  /** The storage keys of the objects that remain in each terminating namespace, as of its last scan. */
  #terminating = new Map<string, Set<string>>();
  /** The namespace being scanned, and the keys that were removed during the scan. */
  #scan: { name: string; keys: Set<string> } | undefined;

  constructor(private readonly host: GcHost, private readonly queue: KeyQueue) {}

  clear(): void {
    this.#terminating.clear();
  }

  /** Starts the cleanup if the terminating object is a Namespace. */
  onTerminating(key: string, object: JsonObject): void {
    if (!key.startsWith(PREFIX)) return;
    const name = getMetaString(object, "name");
    if (this.#terminating.has(name)) return;
    this.#terminating.set(name, new Set());
    this.#enqueue(name);
  }

  /** Records that an object was removed, and requeues its terminating namespace if no other objects remain. */
  onRemoved(key: string): void {
    if (this.#terminating.size === 0) return;
    if (key.startsWith(PREFIX)) this.#terminating.delete(key.slice(PREFIX.length));
    else {
      const namespace = key.split("/", 5)[3] ?? "";
      if (this.#scan?.name === namespace) this.#scan.keys.add(key);
      const remaining = this.#terminating.get(namespace);
      // Rescanning after every removal would take quadratic time.
      if (!remaining?.delete(key)) return;
      if (remaining.size === 0) this.#enqueue(namespace);
      else this.queue.add(`conditions of namespace ${namespace}`, () => this.#reportRemaining(namespace));
    }
  }

  #enqueue(name: string): void {
    this.queue.add(`namespace ${name}`, () => this.#finalize(name));
  }

  async #finalize(name: string): Promise<void> {
    const scan = this.#scan = { name, keys: new Set<string>() };
    const remaining = await this.#deleteContents(name).finally(() => this.#scan = undefined);
    for (const key of scan.keys) remaining.delete(key);
    if (this.#terminating.has(name)) this.#terminating.set(name, remaining);
    if (remaining.size > 0) return await this.#reportRemaining(name);
    if (this.queue.isPending(`namespace ${name}`)) return;
    await editStored(this.host.storage, PREFIX + name, (object) => {
      const spec = isObject(object.spec) ? object.spec : {};
      const finalizers = Array.isArray(spec.finalizers) ? spec.finalizers.filter((f) => f !== NAMESPACE_FINALIZER) : [];
      if (finalizers.length) spec.finalizers = finalizers;
      else delete spec.finalizers;
      object.spec = spec;
    });
  }

  /**
   * Sets a terminating namespace's `NamespaceContentRemaining` condition, which names the objects that remain in it.
   */
  async #reportRemaining(name: string): Promise<void> {
    const remaining = this.#terminating.get(name);
    if (!remaining?.size) return;
    const kinds = [...this.host.registry.all()];
    const names = remaining.values().take(MAX_NAMED).map((key) =>
      `${kinds.find(({ prefix }) => key.startsWith(prefix))?.def.kind} ${key.split("/").at(-1)}`
    ).toArray();
    if (remaining.size > MAX_NAMED) names.push("...");
    await editStored(this.host.storage, PREFIX + name, (object) => {
      const condition = {
        type: "NamespaceContentRemaining",
        status: "True",
        lastTransitionTime: getMetaString(object, "deletionTimestamp"),
        reason: "SomeResourcesRemain",
        message: `Some resources are remaining: ${names.join(", ")}`,
      };
      object.status = { ...isObject(object.status) && object.status, conditions: [condition] };
    });
  }

  /** Deletes the objects in a namespace and returns the keys of those that are waiting for finalizers. */
  async #deleteContents(name: string): Promise<Set<string>> {
    const remaining = new Set<string>();
    const kinds = [...this.host.registry.all()].filter((kind) => kind.def.namespaced && !kind.isView);
    for (const kind of kinds.sort((a, b) => Number(a.def.deleteLast ?? false) - Number(b.def.deleteLast ?? false))) {
      if (kind.def.deleteLast && remaining.size > 0) break;
      const served = { kind, version: kind.storage };
      for await (const page of listPages(this.host.storage, `${kind.prefix}${name}/`)) {
        for (const item of page.items) {
          const object = parseJson(item.value) as JsonObject;
          if (isObject(object.metadata) && object.metadata.deletionTimestamp !== undefined) {
            remaining.add(item.key);
            continue;
          }
          try {
            const { removed } = await deleteObject(this.host, served, name, getMetaString(object, "name"), {
              dryRun: false,
              propagationPolicy: "Background",
              uid: getMetaString(object, "uid"),
            });
            if (!removed) remaining.add(item.key);
          } catch (error) {
            if (!(error instanceof StatusError) || (error.code !== 404 && error.code !== 409)) throw error;
            // The object was recreated during the scan, so scan the namespace again.
            if (error.code === 409) this.#enqueue(name);
          }
        }
      }
    }
    return remaining;
  }
}
