/** Manages the Secret in the system namespace that stores the webhook receiver's credentials. @module */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import type { Secret } from "../../../shared/api/mod.ts";
import type { ApiHandler } from "../../generic/mod.ts";
import { sendLoopback } from "../../serving/mod.ts";
import { RESTORING } from "../../storage/mod.ts";

export const WEBHOOK_SECRET = "convoy-hooks";

interface WebhookKeys {
  /** The last path segment of the webhook URL. */
  token: string;
  /** The shared secret that Git providers use to sign requests. */
  secret: string;
}

const secretsPath = (namespace: string): string => `/api/v1/namespaces/${namespace}/secrets`;

/** Creates the webhook Secret with random values, unless this or another API server has already created it. */
export async function ensureWebhookKeys(api: ApiHandler, namespace: string): Promise<void> {
  const toBase64 = (value: string) => Buffer.from(value).toString("base64");
  const secret: Secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: WEBHOOK_SECRET, namespace },
    type: "Opaque",
    data: {
      token: toBase64(randomBytes(32).toString("hex")),
      // GitLab requires this format for signing tokens. Other providers accept any string.
      secret: toBase64(`whsec_${randomBytes(32).toString("base64")}`),
    },
  };
  const { status, body } = await sendLoopback(api, "POST", secretsPath(namespace), secret);
  // Secrets are unavailable during a restore, and the server must start so that the restore can finish.
  if (status !== 201 && status !== 409 && !String(body).includes(RESTORING)) {
    throw new Error(`Cannot create Secret ${WEBHOOK_SECRET}: ${status} ${String(body)}`);
  }
}

/** Reads the current webhook credentials. Returns undefined if the Secret or one of its keys is missing. */
export async function readKeys(api: ApiHandler, namespace: string): Promise<WebhookKeys | undefined> {
  const { status, body } = await sendLoopback(api, "GET", `${secretsPath(namespace)}/${WEBHOOK_SECRET}`);
  if (status === 404) return undefined;
  if (status !== 200) throw new Error(`Cannot read Secret ${WEBHOOK_SECRET}: ${status} ${String(body)}`);
  const { data } = JSON.parse(String(body)) as Secret;
  const value = (key: string) => Buffer.from(data?.[key] ?? "", "base64").toString("utf8").trim();
  const [token, secret] = [value("token"), value("secret")];
  return token && secret ? { token, secret } : undefined;
}
