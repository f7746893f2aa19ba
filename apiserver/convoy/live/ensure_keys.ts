/** Creates the keys for the connection to the `inspect` role. @module */
import { Buffer } from "node:buffer";
import { type Secret, SECRETS } from "../../../shared/api/mod.ts";
import { failure, hasReason, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { INSPECT_SECRET, INSPECT_SERVER_NAME, type InspectKeys, parseInspectKeys } from "../../../shared/role/mod.ts";
import { generatePeerCertificates } from "../../serving/mod.ts";

/** Returns the keys, and creates their Secret if it is missing. Concurrent callers get the same keys. @throws StatusError 503 */
export async function ensureInspectKeys(client: KubeClient, namespace: string): Promise<InspectKeys> {
  const key = { namespace, name: INSPECT_SECRET };
  async function create(): Promise<Secret> {
    const { caPem, server, client: peer } = await generatePeerCertificates(INSPECT_SERVER_NAME, "convoy-apiserver");
    const keys: InspectKeys = {
      "ca.crt": caPem,
      "server.crt": server.certPem,
      "server.key": server.keyPem,
      "client.crt": peer.certPem,
      "client.key": peer.keyPem,
    };
    const data = Object.fromEntries(Object.entries(keys).map(([k, pem]) => [k, Buffer.from(pem).toString("base64")]));
    return await client.create<Secret>(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: key, data })
      .catch((error) => hasReason(error, "AlreadyExists") ? client.get<Secret>(SECRETS, key) : Promise.reject(error));
  }
  try {
    const keys = parseInspectKeys(await ignoreNotFound(client.get<Secret>(SECRETS, key)) ?? await create());
    if (!keys) throw new Error("it lacks a field; delete it so that Convoy recreates it");
    return keys;
  } catch (error) {
    const message =
      `Cannot use Secret ${namespace}/${INSPECT_SECRET} to reach Convoy's inspect role, which reads live objects`;
    throw failure(503, "ServiceUnavailable", `${message}: ${(error as Error).message}`);
  }
}
