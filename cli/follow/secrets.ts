/** Copies the Secrets that converted sources need from the cluster to the hub. @module */
import { Buffer } from "node:buffer";
import * as z from "zod";
import { CONFIG_MAPS, type ConfigMap, type Secret, SECRETS, SECRETS_FROM } from "../../shared/api/mod.ts";
import { unlessThrown } from "../../shared/base/errors/mod.ts";
import { ignoreNotFound, type KubeClient, type KubeObject } from "../../shared/kube/client/mod.ts";
import { type Change, planWrite } from "../cluster/changes.ts";
import type { ApiConnection } from "../common/connect.ts";
import type { SecretOrigin } from "./entry.ts";

/** Marks a copy, which a later run may replace. The value is the original's `NAMESPACE/NAME`. */
export const COPIED_FROM = "convoy.kumodo.io/copied-from";

/** A Secret or ConfigMap of Argo CD or Flux that is copied to Convoy's API server. The copy is always a Secret. */
type Origin = SecretOrigin & { kind?: "ConfigMap" | undefined };

const originsSchema = z.record(
  z.string(),
  z.object({
    kind: z.literal("ConfigMap").optional(),
    namespace: z.string(),
    name: z.string(),
    keys: z.record(z.string(), z.string()).optional(),
  }),
);

/** Returns the Secrets that a converted object needs, by their names on the hub. */
export function listNeededSecrets({ metadata }: KubeObject): [string, Origin][] {
  const value = unlessThrown(SyntaxError, () => JSON.parse(metadata.annotations?.[SECRETS_FROM] ?? "{}"));
  return Object.entries(originsSchema.safeParse(value).data ?? {});
}

/** Returns no change if the hub has a Secret of that name which is not a copy. @throws StatusError */
export async function planCopy(
  { client, namespace }: ApiConnection,
  target: KubeClient,
  name: string,
  origin: Origin,
): Promise<{ secret: Secret; change?: Change }> {
  const live = await ignoreNotFound(client.get<Secret>(SECRETS, { namespace, name }));
  if (live && !live.metadata.annotations?.[COPIED_FROM]) return { secret: live };
  const original = await readEncodedData(target, origin);
  const keys = origin.keys ? Object.entries(origin.keys) : [...original.keys()].map((key) => [key, key] as const);
  const data = Object.fromEntries(
    keys.filter(([, from]) => original.has(from)).map(([to, from]) => [to, original.get(from)!]),
  );
  if (origin.keys?.["identity"] === "sshPrivateKey") {
    const key = { namespace: origin.namespace, name: "argocd-ssh-known-hosts-cm" };
    const hosts = (await target.get<ConfigMap>(CONFIG_MAPS, key)).data?.["ssh_known_hosts"] ?? "";
    data["known_hosts"] = Buffer.from(hosts).toString("base64");
  }
  const metadata = { namespace, name, annotations: { [COPIED_FROM]: `${origin.namespace}/${origin.name}` } };
  const removed = Object.fromEntries(Object.keys(live?.data ?? {}).map((key) => [key, null]));
  const change = planWrite(client, SECRETS, { metadata, data: { ...removed, ...data } }, live);
  return {
    secret: { apiVersion: "v1", kind: "Secret", metadata, data },
    change: { ...change, summary: `${change.summary} (a copy of ${origin.namespace}/${origin.name})` },
  };
}

async function readEncodedData(target: KubeClient, { kind, namespace, name }: Origin): Promise<Map<string, string>> {
  if (!kind) return new Map(Object.entries((await target.get<Secret>(SECRETS, { namespace, name })).data ?? {}));
  const { data = {} } = await target.get<ConfigMap>(CONFIG_MAPS, { namespace, name });
  return new Map(Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString("base64")]));
}
