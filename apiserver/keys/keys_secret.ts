/** Shares keys between API servers through a Secret. A key is used only after it is stored there. @module */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import { readFileIfExists } from "../serving/mod.ts";
import {
  DecryptionFailed,
  EncryptionCodec,
  type EncryptionFile,
  type EncryptionRule,
  scan,
  type Storage,
} from "../storage/mod.ts";
import { containsEntries, describeSecret, editSecret, type Host } from "./host_objects.ts";
import { completeKeys, dropExpiredKeys, finishRotation, KEY_TYPES, PROPAGATION_MS, startRotation } from "./rotation.ts";
import { CA_ENTRY, type Entries, parseKeys, type SharedKeys, SIGNING_ENTRY, toSecretEntries } from "./shared_keys.ts";

const ROTATE_ANNOTATION = "convoy.kumodo.io/rotate";
const ENCRYPTED_PREFIXES = ["/core/secrets/", "/convoy.kumodo.io/renders/", "/convoy.kumodo.io/plans/"];

interface KeysSecretOptions {
  host: Host;
  name: string;
  /** Whether new values are encrypted. Existing values are always decrypted. */
  encrypt: boolean;
  /** The keys in this folder are imported if the Secret lacks them. */
  pkiDir: string | undefined;
  maxTokenMs: number;
  clock: Clock;
  logger: Logger;
}

export class KeysSecret implements EncryptionFile {
  readonly codec: EncryptionCodec = new EncryptionCodec([]);
  readonly #options: KeysSecretOptions;
  readonly #source: string;
  #keys: SharedKeys | undefined;
  /** Times at which stored values must be checked against the current encryption key, in ascending order. */
  #rewriteAt: number[] = [];

  constructor(options: KeysSecretOptions) {
    this.#options = options;
    this.#source = describeSecret(options.host, options.name);
  }

  /** The active keys, which are available after {@link load}. */
  get keys(): SharedKeys {
    return this.#keys!;
  }

  /** Loads the existing encryption keys. Call it before opening the storage, which may cache what it decodes. */
  async loadCodec(): Promise<void> {
    const { host, name } = this.#options;
    const { encryption } = await editSecret(host, name, ({ entries }) => parseKeys(entries, this.#source));
    if (encryption) this.codec.rules = this.#toRules({ encryption });
  }

  /**
   * Reads the Secret, or creates it. Of several servers that start together, the first writer wins.
   * @param storage The storage that uses {@link codec}, if any.
   * @throws Error if `storage` holds values that the Secret cannot decrypt. The Secret is then left unchanged.
   */
  async load(storage: Storage | undefined): Promise<void> {
    const { host, name, clock } = this.#options;
    let rejected: Entries | undefined;
    let failure: DecryptionFailed | undefined;
    while (!this.#keys) {
      await editSecret(host, name, async (secret) => {
        // Another replica may add the key during the check, so a failure counts only if the Secret is still the same.
        if (failure && isDeepStrictEqual(secret.entries, rejected)) {
          throw new Error(
            `Cannot decrypt the stored object ${failure.key}: it needs the key ${
              JSON.stringify(failure.keyName)
            }, but ` +
              `${this.#source} ${
                secret.exists ? "has different keys" : "does not exist"
              }. Restore the original Secret, ` +
              "add that key to its encryption.yaml, or start with empty storage and run convoy restore",
          );
        }
        const stored = await parseKeys(secret.entries, this.#source);
        const keys = await completeKeys(
          stored,
          stored.ca && stored.signing ? {} : await this.#readPkiDir(),
          clock.now(),
        );
        // Nothing writes to the storage before this method returns, so the rules are only used for reading.
        const rules = this.#toRules(keys);
        if (!isDeepStrictEqual(rules, this.codec.rules)) {
          this.codec.rules = rules;
          for (const prefix of ENCRYPTED_PREFIXES) await storage?.reread?.(prefix);
        }
        failure = storage && await findMissingKey(storage, this.codec);
        rejected = secret.entries;
        if (failure) return;
        await secret.write(toSecretEntries(keys), {});
        this.#keys = keys;
      });
    }
    // During a rolling update, other replicas on the same etcd still write with the previous value of --encrypt.
    if (storage?.reread) this.#rewriteAt = [clock.monotonic() + PROPAGATION_MS];
  }

  /** Adopts changes of the Secret, restores what was deleted from it, and advances rotations. */
  async sync(): Promise<void> {
    const { host, name, maxTokenMs, clock, logger } = this.#options;
    await editSecret(host, name, async (secret) => {
      const now = clock.now();
      const requested = secret.annotations[ROTATE_ANNOTATION]?.split(",").map((type) => type.trim()) ?? [];
      const isValid = requested.every((type) => KEY_TYPES.includes(type));
      const current = containsEntries(secret.entries, toSecretEntries(this.keys))
        ? this.keys
        : await completeKeys(await parseKeys(secret.entries, this.#source), this.keys, now);
      const rotated = current.rotation
        ? finishRotation(current, now)
        : await startRotation(current, isValid ? requested : [], now);
      const keys = dropExpiredKeys(rotated, maxTokenMs, now);
      // A request stays in place until the pending rotation has finished.
      await secret.write(toSecretEntries(keys), isValid && !current.rotation ? { [ROTATE_ANNOTATION]: undefined } : {});
      if (!secret.exists) logger.info("Recreated the deleted keys Secret", { name });
      this.#activate(keys);
      if (!isValid) {
        throw new Error(
          `Cannot rotate the keys in ${this.#source}: the annotation ${ROTATE_ANNOTATION} takes a comma-separated list of ${
            KEY_TYPES.join(", ")
          }`,
        );
      }
    });
  }

  /** Returns true once for each time that stored values may need to be rewritten. */
  reload(): boolean {
    const isDue = (this.#rewriteAt[0] ?? Infinity) <= this.#options.clock.monotonic();
    if (isDue) this.#rewriteAt.shift();
    return isDue;
  }

  #activate(keys: SharedKeys): void {
    const { name, logger } = this.#options;
    const previous = this.keys;
    this.#keys = keys;
    if (!isDeepStrictEqual(keys.encryption, previous.encryption)) {
      this.codec.rules = this.#toRules(keys);
      this.#rewriteAt.unshift(-Infinity);
    }
    if (keys.rotation?.activateAt === previous.rotation?.activateAt) return;
    if (keys.rotation) logger.info("Key rotation started", { name, activateAt: keys.rotation.activateAt });
    else logger.info("Key rotation finished", { name });
  }

  #toRules({ encryption: { resources, keys } }: Pick<SharedKeys, "encryption">): EncryptionRule[] {
    const providers: EncryptionRule["providers"] = [{ kind: "aesgcm", keys }, { kind: "identity" }];
    return [{ resources, providers: this.#options.encrypt ? providers : providers.reverse() }];
  }

  async #readPkiDir(): Promise<Partial<SharedKeys>> {
    const { pkiDir } = this.#options;
    const entries: Entries = {};
    if (pkiDir === undefined) return {};
    for (const file of [CA_ENTRY, SIGNING_ENTRY]) entries[file] = await readFileIfExists(join(pkiDir, file));
    return await parseKeys(entries, pkiDir);
  }
}

/** Finds a value whose key is missing or wrong. A corrupt value does not count if its key decrypts other values. */
async function findMissingKey(storage: Storage, codec: EncryptionCodec): Promise<DecryptionFailed | undefined> {
  const keys = codec.rules.flatMap((rule) => rule.providers).flatMap((p) => p.kind === "aesgcm" ? p.keys : []);
  const failures = new Map<string, DecryptionFailed>();
  try {
    for (const prefix of ENCRYPTED_PREFIXES) {
      await scan(storage, prefix, () => {}, (error) => {
        if (!(error instanceof DecryptionFailed)) return;
        if (!keys.some((key) => key.name === error.keyName)) throw error;
        failures.set(error.keyName, error);
      }, { needsValue: () => false });
    }
  } catch (error) {
    if (error instanceof DecryptionFailed) return error;
    throw error;
  }
  return failures.values().find((error) => !codec.verifiedKeys.has(error.keyName));
}
