/** Reads the Secrets of sources, Notifications and checks. Error messages contain key names but never values. @module */
import { Buffer } from "node:buffer";
import { tryDecodeText } from "../../../shared/base/text/mod.ts";
import { type Secret, SECRETS } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { SourceFailure } from "./failure.ts";

/**
 * Reads a Secret.
 * @param field The spec field that references the Secret, for the error message.
 * @throws SourceFailure (SecretMissing)
 */
export async function readSecret(
  client: KubeClient,
  key: { namespace: string; name: string },
  field: string,
  signal: AbortSignal,
): Promise<Secret> {
  const secret = await ignoreNotFound(client.get<Secret>(SECRETS, key, { signal }));
  if (secret) return secret;
  throw new SourceFailure(
    "SecretMissing",
    `Cannot read Secret ${key.namespace}/${key.name}: it does not exist; create it or correct ${field}.name`,
  );
}

export class SecretValues {
  /** The Secret's `namespace/name`, or undefined if there is no Secret. */
  readonly name: string | undefined;
  constructor(private readonly secret: Secret | undefined) {
    this.name = secret && `${secret.metadata.namespace}/${secret.metadata.name}`;
  }

  keys(): string[] {
    return Object.keys(this.secret?.data ?? {});
  }
  bytes(key: string): Uint8Array | undefined {
    const data = this.secret?.data;
    return data && Object.hasOwn(data, key) ? Buffer.from(data[key]!, "base64") : undefined;
  }
  /** Returns the text of the first of `keys` that exists. Callers that scan all keys also receive binary ones. */
  get(...keys: string[]): string | undefined {
    for (const key of keys) {
      const bytes = this.bytes(key);
      if (bytes) return tryDecodeText(bytes) ?? Buffer.from(bytes).toString("utf8");
    }
    return undefined;
  }
  /** Like `get`, but rejects a value that is not text. */
  text(key: string): string | undefined {
    const bytes = this.bytes(key);
    const text = bytes && tryDecodeText(bytes);
    if (bytes && text === undefined) throw this.invalid(key, "an unsupported encoding; save it as UTF-8");
    return text;
  }
  /** Returns a single-line value without the trailing newline that `kubectl --from-file` often includes. */
  line(key: string): string | undefined {
    const value = this.text(key)?.replace(/\r?\n$/, "");
    // deno-lint-ignore no-control-regex
    if (value !== undefined && /[\x00-\x1f\x7f]/.test(value)) {
      throw this.invalid(key, "a line break or control character");
    }
    return value === "" ? undefined : value;
  }
  missing(key: string): SourceFailure {
    return new SourceFailure("SecretMissing", `Cannot use Secret ${this.name}: required key "${key}" is missing`);
  }
  invalid(key: string, problem: string): SourceFailure {
    return new SourceFailure("SecretInvalid", `Cannot use Secret ${this.name}: key "${key}" has ${problem}`);
  }
}
