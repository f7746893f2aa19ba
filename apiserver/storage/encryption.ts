/**
 * Implements encryption at rest as a {@link ValueCodec} that wraps {@link plainCodec}.
 *
 * An encrypted value has the layout `2, key name length, key name, salt (16), nonce (12), ciphertext, tag (16)`. Each
 * value is encrypted with its own derived key, HMAC-SHA256(key, label ‖ salt). The salt and the nonce provide 224
 * random bits, so keys never need to be rotated to avoid nonce reuse. The storage key is the additional authenticated
 * data, so a ciphertext that is copied to another object fails to decrypt.
 * @module
 */
import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from "node:crypto";
import { describeReadError, readTextFileSync } from "../../shared/base/text/mod.ts";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import { StorageUnreadable } from "./contract.ts";
import {
  type EncryptionKey,
  type EncryptionRule,
  findEncryptionRule,
  parseEncryptionConfig,
  parseKeyResource,
} from "./encryption_config.ts";
import { type EncodedValue, ENCRYPTED, plainCodec, type ValueCodec } from "./value_codec.ts";

const SALT_BYTES = 16;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const LABEL = "convoy value key v1";

/** The key that a value names is missing or does not decrypt it. */
export class DecryptionFailed extends StorageUnreadable {
  constructor(key: string, readonly keyName: string, reason: string) {
    super(key, reason);
  }
}

export class EncryptionCodec implements ValueCodec {
  /** Names of the keys that have decrypted a value. A failure with such a key means corruption, not a wrong key. */
  readonly verifiedKeys: Set<string> = new Set();
  /** Has no limit, because a store with a cache decodes a value only once, and a rotation must not miss it. */
  readonly #stale = new Set<string>();
  readonly #cache = new Map<string, EncryptionRule | undefined>();
  #rules: readonly EncryptionRule[];

  constructor(rules: readonly EncryptionRule[]) {
    this.#rules = rules;
  }

  get rules(): readonly EncryptionRule[] {
    return this.#rules;
  }

  set rules(rules: readonly EncryptionRule[]) {
    this.#rules = rules;
    this.#cache.clear();
  }

  encode(key: string, value: string): EncodedValue {
    const plain = plainCodec.encode(key, value);
    this.#stale.delete(key);
    const writeKey = getWriteKey(this.#findRule(key));
    return writeKey ? encrypt(writeKey, key, plain) : plain;
  }

  decode(key: string, encoded: EncodedValue, isReplaced = false): string {
    const rule = this.#findRule(key);
    const writeKey = getWriteKey(rule);
    if (typeof encoded === "string" || encoded[0] !== ENCRYPTED) {
      if (rule && !rule.providers.some((p) => p.kind === "identity")) {
        throw new StorageUnreadable(
          key,
          "it is not encrypted, and the encryption configuration has no identity provider for its resource. Add {identity: {}} as the last provider until all objects have been rewritten",
        );
      }
      if (writeKey && !isReplaced) this.#stale.add(key);
      return plainCodec.decode(key, encoded);
    }
    const { name, text } = decrypt(key, encoded, rule);
    this.verifiedKeys.add(name);
    if (name !== writeKey?.name && !isReplaced) this.#stale.add(key);
    return plainCodec.decode(key, text);
  }

  /** Reports whether the value must be rewritten to match the current encryption rules, and clears that flag. */
  takeStale(key: string): boolean {
    return this.#stale.delete(key);
  }

  #findRule(key: string): EncryptionRule | undefined {
    const resource = parseKeyResource(key);
    if (!this.#cache.has(resource)) {
      if (this.#cache.size > 1000) this.#cache.clear();
      this.#cache.set(resource, findEncryptionRule(this.#rules, resource));
    }
    return this.#cache.get(resource);
  }
}

/** Returns the encryption key for new writes, or undefined if they are stored unencrypted. */
function getWriteKey(rule: EncryptionRule | undefined): EncryptionKey | undefined {
  const first = rule?.providers[0];
  return first?.kind === "aesgcm" ? first.keys[0] : undefined;
}

function deriveValueKey(key: EncryptionKey, salt: Uint8Array): Uint8Array {
  return createHmac("sha256", key.secret).update(LABEL).update(salt).digest().subarray(0, 32);
}

function encrypt(key: EncryptionKey, storeKey: string, plain: EncodedValue): Uint8Array {
  const name = Buffer.from(key.name, "utf8");
  if (name.length > 255) {
    throw new Error(`Cannot encrypt with the key ${JSON.stringify(key.name)}: its name exceeds 255 bytes`);
  }
  const random = randomBytes(SALT_BYTES + NONCE_BYTES);
  const salt = random.subarray(0, SALT_BYTES);
  const nonce = random.subarray(SALT_BYTES);
  const cipher = createCipheriv("aes-256-gcm", deriveValueKey(key, salt), nonce);
  cipher.setAAD(Buffer.from(storeKey, "utf8"));
  // The first plaintext byte records whether the value is text or binary.
  const form = Uint8Array.of(typeof plain === "string" ? 0 : 1);
  const parts = [cipher.update(form), cipher.update(typeof plain === "string" ? Buffer.from(plain, "utf8") : plain)];
  parts.push(cipher.final());
  const joined = Buffer.concat([Uint8Array.of(ENCRYPTED, name.length), name, random, ...parts, cipher.getAuthTag()]);
  return new Uint8Array(joined.buffer, joined.byteOffset, joined.length);
}

function decrypt(
  storeKey: string,
  encoded: Uint8Array,
  rule: EncryptionRule | undefined,
): { name: string; text: EncodedValue } {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  const start = 2 + (bytes[1] ?? 0);
  if (bytes.length < start + SALT_BYTES + NONCE_BYTES + TAG_BYTES + 1) {
    throw new StorageUnreadable(storeKey, "its ciphertext is truncated");
  }
  const name = bytes.toString("utf8", 2, start);
  const keys = (rule?.providers ?? []).flatMap((p) => p.kind === "aesgcm" ? p.keys : []).filter((k) => k.name === name);
  if (keys.length === 0) {
    throw new DecryptionFailed(
      storeKey,
      name,
      `it is encrypted with the key ${JSON.stringify(name)}, but the encryption configuration ${
        rule ? "does not list that key" : "has no rule"
      } for its resource. Add that key to the configuration, after the current write key`,
    );
  }
  const salt = bytes.subarray(start, start + SALT_BYTES);
  const nonce = bytes.subarray(start + SALT_BYTES, start + SALT_BYTES + NONCE_BYTES);
  for (const key of keys) {
    try {
      const decipher = createDecipheriv("aes-256-gcm", deriveValueKey(key, salt), nonce);
      decipher.setAAD(Buffer.from(storeKey, "utf8"));
      decipher.setAuthTag(bytes.subarray(bytes.length - TAG_BYTES));
      const head = decipher.update(bytes.subarray(start + SALT_BYTES + NONCE_BYTES, bytes.length - TAG_BYTES));
      const plain = Buffer.concat([head, decipher.final()]);
      return { name, text: plain[0] === 0 ? plain.toString("utf8", 1) : new Uint8Array(plain.subarray(1)) };
    } catch {
      // Another provider may have a key with the same name.
    }
  }
  throw new DecryptionFailed(
    storeKey,
    name,
    `decryption with the key ${
      JSON.stringify(name)
    } failed. The key is wrong, or the value is corrupt or was copied from another object`,
  );
}

export interface EncryptionFile {
  codec: EncryptionCodec;
  /** Reloads the file and returns true if the rules changed. If the file is invalid, the previous rules stay active. */
  reload(): boolean;
}

const ENCRYPTION_RELOAD_MS = 1_000;

/** Loads an encryption configuration file. @throws Error if the file is unreadable or invalid. */
export function loadEncryptionFile(path: string, logger: Logger): EncryptionFile {
  const read = () => {
    let text: string;
    try {
      text = readTextFileSync(path);
    } catch (error) {
      throw new Error(`Cannot read the encryption configuration ${path}: ${describeReadError(error)}`, {
        cause: error,
      });
    }
    return { text, rules: parseEncryptionConfig(text, path) };
  };
  let last = read();
  const codec = new EncryptionCodec(last.rules);
  let invalidText: string | undefined;
  return {
    codec,
    reload() {
      try {
        const text = readTextFileSync(path);
        if (text === last.text || text === invalidText) return false;
        invalidText = text;
        last = read();
        invalidText = undefined;
        codec.rules = last.rules;
        logger.info("Reloaded the encryption configuration", { file: path });
        return true;
      } catch (error) {
        logger.error("Cannot reload the encryption configuration, keeping the previous one", error, { file: path });
        return false;
      }
    },
  };
}

/** Polls the file and calls `onChange` whenever the rules change. Returns a function that stops polling. */
export function watchEncryptionFile(file: EncryptionFile, clock: Clock, onChange: () => void): () => void {
  let cancel = () => {};
  const schedulePoll = () => {
    cancel = clock.after(ENCRYPTION_RELOAD_MS, () => {
      if (file.reload()) onChange();
      schedulePoll();
    });
  };
  schedulePoll();
  return () => cancel();
}
