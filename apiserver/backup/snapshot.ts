/** Reads a consistent snapshot in pages, so that no request approaches the aggregator's time limit. @module */
import * as z from "zod";
import { CONFIG_MAPS, SECRETS } from "../../shared/api/mod.ts";
import { isObject, type JsonObject, type JsonValue, parseJson } from "../../shared/base/json/mod.ts";
import { failure, type Resource } from "../../shared/kube/client/mod.ts";
import { NAMESPACE_BINDINGS, RESTORING, StorageCompacted } from "../storage/mod.ts";
import { RESTORE_KEY } from "./gate.ts";
import { type BackupRecord, type BackupStore, encodeRecord, getConvoyNamespace, PLAN_PREFIX } from "./record.ts";

const PAGE_OBJECTS = 200;
const PAGE_BYTES = 8 * 2 ** 20;
/** Keys that expire, or that the server recreates. */
const OMITTED = ["/core/events/", "/coordination.k8s.io/leases/", PLAN_PREFIX, NAMESPACE_BINDINGS];
const KUBECONFIG_COPY = /^\/core\/secrets\/[^/]+\/convoy-retained\./;

export const backupRequest = z.object({
  revision: z.int().nonnegative().optional(),
  after: z.string().optional(),
  plaintext: z.boolean().optional(),
});
export type BackupRequest = z.infer<typeof backupRequest>;

export interface BackupPage {
  revision: number;
  aggregated: boolean;
  records: BackupRecord[];
  /** The storage keys of the host cluster's objects that these records refer to. */
  hostObjects: string[];
  /** The `after` of the next request. Unset on the last page. */
  after?: string | undefined;
}

/** Returns one page. An unreadable object fails the backup, so that no backup is incomplete. */
export async function readBackupPage(
  { storage, codec, aggregated, readFromHost }: BackupStore,
  { revision, after, plaintext }: BackupRequest,
): Promise<BackupPage> {
  const listed = await storage.list("/", { revision, after, limit: PAGE_OBJECTS }).catch((error) => {
    if (!(error instanceof StorageCompacted)) throw error;
    const fix = "Run the backup again, or raise the server's --history or --etcd-compaction-interval";
    throw failure(410, "Expired", `Revision ${revision} was compacted before the backup finished. ${fix}`);
  });
  const page: BackupPage = { revision: listed.revision, aggregated, records: [], hostObjects: [] };
  let bytes = 0;
  for (const { key, value } of listed.items) {
    if (key === RESTORE_KEY) throw failure(409, "Conflict", RESTORING);
    if (KUBECONFIG_COPY.test(key) || OMITTED.some((prefix) => key.startsWith(prefix))) continue;
    page.records.push(encodeRecord(key, value, plaintext ? undefined : codec));
    const namespace = getConvoyNamespace(key);
    if (aggregated && namespace) {
      const { spec } = parseJson(value) as JsonObject;
      page.hostObjects.push(`/core/namespaces/${namespace}`);
      for (const { key, resource, name, optional } of findReferences(spec, "", namespace)) {
        if (page.hostObjects.includes(key)) continue;
        if (!optional || !readFromHost || await readFromHost(resource, { namespace, name })) page.hostObjects.push(key);
      }
    }
    if ((bytes += value.length) > PAGE_BYTES) return { ...page, after: key };
  }
  return { ...page, after: listed.more ? listed.items.at(-1)!.key : undefined };
}

interface Reference {
  key: string;
  resource: Resource;
  name: string;
  optional: boolean;
}

/** Yields the Secrets and ConfigMaps that a spec, or its part named `field`, refers to. */
export function* findReferences(value: JsonValue | undefined, field: string, namespace: string): Iterable<Reference> {
  if (Array.isArray(value)) { for (const item of value) yield* findReferences(item, field, namespace); }
  // Chart values and mutations refer to objects on the target cluster.
  if (!isObject(value) || field === "values" || field === "mutations") return;
  const kind = field.endsWith("From") ? String(value.kind) : /secret(?=Ref$)|^configMap$/i.exec(field)?.[0];
  if (kind && /^(secret|configmap)$/i.test(kind) && /^[a-z0-9.-]+$/.test(String(value.name ?? ""))) {
    const resource = /^secret$/i.test(kind) ? SECRETS : CONFIG_MAPS;
    const name = String(value.name);
    yield { key: `/core/${resource.plural}/${namespace}/${name}`, resource, name, optional: value.optional === true };
  }
  for (const [name, child] of Object.entries(value)) yield* findReferences(child, name, namespace);
}
