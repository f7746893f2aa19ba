/** Records what one Release with full history stores, and fills an etcd with distinct copies of it. @module */
import { create } from "@bufbuild/protobuf";
import { randomBytes } from "node:crypto";
import { toStored } from "../../../apiserver/generic/stored.ts";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { TxnRequestSchema } from "../../../apiserver/storage/etcd/gen/etcd.ts";
import { KeySpace } from "../../../apiserver/storage/etcd/key_space.ts";
import { TXN } from "../../../apiserver/storage/etcd/methods.ts";
import { plainCodec } from "../../../apiserver/storage/mod.ts";
import { GROUP, RELEASE_INVENTORIES, RELEASES, RENDERS } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { targetResource } from "../../../tests/harness/system.ts";
import { startVirtualSystem } from "../../../tests/harness/virtual_system.ts";
import { appManifests, NAMESPACE } from "../rollout/apps.ts";

export type StoredObject = [key: string, json: string];

const NAME = "app-000000";
/** The length of a full history. */
const ROLLOUTS = 20;
/** etcd allows 128 operations per transaction, and a Release has 12 objects. */
const RELEASES_PER_WRITE = 10;
const RELEASES_PER_NAMESPACE = 100;
const WRITERS = 4;
/** What differs between Releases: a Render's data, digests, commits, UIDs, the name and the namespace. */
const VARIABLE = new RegExp(`((?<="data":")[^"]+|[0-9a-f]{8}[0-9a-f-]{24,}|${NAME}|\\bdefault\\b)`);

/** Rolls out an application of four objects until its history is full. Returns its Release, inventory and Renders. */
export async function recordRelease(): Promise<StoredObject[]> {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } };
  await target.create(targetResource("", "v1", "namespaces", "Namespace", false), namespace);
  target.close();
  for (let version = 0; version < ROLLOUTS; version++) {
    const manifests = appManifests(NAME, `app: ${NAME}, version: v${version}`);
    const commit = await system.repository.commit({ [`${NAME}/app.yaml`]: manifests });
    if (version === 0) {
      await system.addRepository();
      await system.addRelease(NAME);
    }
    await system.until(NAME, ({ status }) => {
      const last = status?.history?.at(-1);
      return last?.result === "Succeeded" && last.revision?.endsWith(commit) === true;
    }, `the rollout of version ${version}`);
  }
  const objects: StoredObject[] = [];
  for (const resource of [RELEASES, RELEASE_INVENTORIES, RENDERS]) {
    // The GitRepository's list of commits is a Render too, which all Releases share.
    const { items } = await system.client.list(resource);
    for (const object of items.filter(({ metadata }) => (metadata.ownerReferences?.[0] ?? metadata).name === NAME)) {
      const key = `/${GROUP}/${resource.plural}/default/${object.metadata.name}`;
      objects.push([key, toStored(object as unknown as JsonObject)]);
    }
  }
  return objects;
}

/** Writes `count` copies of a recorded Release in the store's encoding. Returns the bytes of their keys and values. */
export async function fillEtcd(
  url: string,
  recorded: readonly StoredObject[],
  count: number,
  prefix = "/convoy",
): Promise<{ keys: number; values: number }> {
  const connection = new EtcdConnection([url], {});
  const space = new KeySpace(prefix, plainCodec);
  const templates = recorded.map(([key, json]) => ({ key: key.split(VARIABLE), json: json.split(VARIABLE) }));
  const bytes = { keys: 0, values: 0 };
  const encodeCopy = (index: number): { key: Uint8Array; value: Uint8Array }[] => {
    const substitute = createSubstitution(index);
    return templates.map((template) => {
      const key = substitute(template.key);
      const put = { key: space.key(key), value: space.encode(key, substitute(template.json)) };
      bytes.keys += put.key.length;
      bytes.values += put.value.length;
      return put;
    });
  };
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) {
      const puts = Array.from({ length: Math.min(RELEASES_PER_WRITE, count - next) }, () => encodeCopy(next++)).flat();
      const success = puts.map((value) => ({ request: { case: "requestPut" as const, value } }));
      await connection.call(TXN, create(TxnRequestSchema, { success }), 120_000);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write)).finally(() => connection.close());
  return bytes;
}

/** Equal texts get equal replacements, so references stay valid. The variable parts are those at odd positions. */
function createSubstitution(index: number): (parts: readonly string[]) => string {
  const replacements = new Map([
    [NAME, `app-${String(index).padStart(6, "0")}`],
    ["default", `team-${Math.floor(index / RELEASES_PER_NAMESPACE)}`],
  ]);
  return (parts) => parts.map((part, i) => i % 2 ? replacements.getOrInsertComputed(part, randomize) : part).join("");
}

function randomize(text: string): string {
  if (text.includes("-")) return crypto.randomUUID();
  // Random bytes compress as little as a Render's gzip data, and are much cheaper to produce.
  return randomBytes(text.length).toString(/^[0-9a-f]+$/.test(text) ? "hex" : "base64").slice(0, text.length);
}
