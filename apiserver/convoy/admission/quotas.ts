/** Limits the number of Releases, ReleaseSets and sources of a namespace. @module */
import { GROUP, ORIGINAL_REPOSITORY_ANNOTATION } from "../../../shared/api/mod.ts";
import { getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import { type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { describeQuota, findQuota, type NamespaceLimits, type Quota, QUOTA_CAUSE } from "../../../shared/role/mod.ts";
import { type AdmissionRequest, forbidden } from "../../generic/mod.ts";
import { listStoragePages, type Storage } from "../../storage/mod.ts";
import type { Permission } from "./permissions.ts";

/**
 * Counts the stored objects for each create. A server makes one counted create at a time per namespace and quota, so
 * only creates on different servers can pass the same count.
 */
export class Quotas {
  /** The end of the last create, by namespace and quota. */
  readonly #queues = new Map<string, Promise<unknown>>();

  constructor(private readonly storage: Storage, private readonly limits: NamespaceLimits | undefined) {}

  /** Makes a create fail with a 403 if the quota is used up. Returns the permissions that an exemption needs. */
  admit(object: JsonObject, old: JsonObject | undefined, request: AdmissionRequest): Permission[] {
    const { kind, resource, namespace = "" } = request;
    const quota = findQuota(kind);
    const max = quota && this.limits?.getQuota(namespace, quota.name);
    if (!quota || max === undefined) return [];
    const isExempt = kind === "GitRepository" && isSnapshot(object);
    if (!old && !isExempt) {
      request.guardCreate?.((name, create) =>
        this.#enqueue(`${namespace} ${quota.name}`, async () => {
          const count = await this.#count(namespace, quota);
          // A name that is in use fails with AlreadyExists, which an apply retries as an update.
          if (count < max || await this.storage.get(`/${GROUP}/${resource}/${namespace}/${name}`)) {
            return await create();
          }
          const message = describeQuota(quota, namespace, count, max);
          throw forbidden({ group: GROUP, resource }, name, message, [{ reason: QUOTA_CAUSE, message }]);
        })
      );
    }
    const identify = (source: JsonObject | undefined): string | undefined =>
      source && isSnapshot(source) ? getString(source, "spec", "url") : undefined;
    if (kind !== "GitRepository" || identify(object) === identify(old)) return [];
    const why = `a GitRepository with the annotation ${ORIGINAL_REPOSITORY_ANNOTATION} is exempt from maxSources, ` +
      "so only a ReleaseSet may create one, add the annotation or change its URL; create a GitRepository without the annotation";
    return [{ verb: "update", subresource: "status", why }];
  }

  #enqueue<T>(key: string, task: () => Promise<T>): Promise<T> {
    const result = (this.#queues.get(key) ?? Promise.resolve()).then(task);
    const ended: Promise<void> = result.catch(() => {}).then(() => {
      if (this.#queues.get(key) === ended) this.#queues.delete(key);
    });
    this.#queues.set(key, ended);
    return result;
  }

  async #count(namespace: string, { resources }: Quota): Promise<number> {
    let count = 0;
    for (const { kind, plural } of resources) {
      const prefix = `/${GROUP}/${plural}/${namespace}/`;
      const page = kind === "GitRepository" ? undefined : await this.storage.list(prefix, { limit: 1 });
      if (page && (!page.more || page.remaining !== undefined)) {
        count += page.items.length + (page.remaining ?? 0);
        continue;
      }
      for await (const items of listStoragePages(this.storage, prefix)) {
        count += items.filter(({ value }) => page || !isSnapshot(parseJson(value) as JsonObject)).length;
      }
    }
    return count;
  }
}

/** A ReleaseSet needs a snapshot for each commit that it rolls out, so a quota would stop its existing Releases. */
export function isSnapshot(repository: JsonObject): boolean {
  const annotations = getObject(repository, "metadata", "annotations");
  return getString(annotations, ORIGINAL_REPOSITORY_ANNOTATION) !== "";
}
