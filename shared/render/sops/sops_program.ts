/**
 * Decrypts data keys with cloud and Vault keys, through the sops program.
 *
 * The program never receives a user's file, whose metadata could name any host. It receives a file without values that has
 * one allowed key, and `sops updatekeys` encrypts the data key again for a temporary age key. Convoy then decrypts the values.
 * @module
 */
import { createHash } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LRUCache } from "lru-cache";
import { canonicalJson, isObject, parseJson, stringifyJson } from "../../base/json/mod.ts";
import { type PluginAllowlist, type Program, ProgramError, runProgram } from "../../base/programs/mod.ts";
import { type Clock, importLazily, limitEntries, type Logger, Semaphore } from "../../base/runtime/mod.ts";
import { CREDENTIALS, readProviderVariables } from "./credentials.ts";
import { KeyServiceError } from "./error.ts";
import { AgeIdentities } from "./identities.ts";
import { readMetadata } from "./metadata.ts";
import type { ServiceKey } from "./service_keys.ts";

export const TIMEOUT_MS = 30_000;
/** A render needs every file's data key, even if only one file changed. Revoked access is noticed after this time. */
const CACHE_MS = 600_000;
/** The number of a file's allowed keys that are tried. */
const MAX_ATTEMPTS = 3;
const MAX_PROCESSES = 4;
/** Required by the file format. `updatekeys` neither checks nor uses it. */
const TIMESTAMP = "2000-01-01T00:00:00Z";

export class SopsProgram {
  readonly #dataKeys = new LRUCache<string, { at: number; dataKey: Uint8Array }>(limitEntries(10_000));
  readonly #processes = new Semaphore(MAX_PROCESSES, { hasSpare: true });
  readonly #abort = new AbortController();

  constructor(private readonly deps: { allowlist: PluginAllowlist | undefined; clock: Clock; logger: Logger }) {}

  /** Kills the running processes. */
  close(): void {
    this.#abort.abort();
  }

  /**
   * Returns a file's data key, or undefined if the namespace may use none of the file's keys.
   * @param secret the credentials in the Release's decryption Secret. They replace Convoy's identity
   * @throws KeyServiceError if the program fails, or SopsError if the credentials are invalid
   */
  async decrypt(
    namespace: string,
    keys: readonly ServiceKey[],
    secret: Readonly<Record<string, string>> = {},
    signal?: AbortSignal,
  ): Promise<Uint8Array | undefined> {
    const { allowlist, clock } = this.deps;
    const attempts = keys.flatMap((key) => {
      const program = allowlist?.authorizeKey(namespace, key.id, CREDENTIALS[key.provider].inheritEnv);
      return program ? [{ key, program }] : [];
    }).slice(0, MAX_ATTEMPTS).map(({ key, program }) => {
      const env = readProviderVariables(key.provider, secret);
      const id = createHash("sha256").update(canonicalJson([namespace, key.entry, env])).digest("hex");
      return { id, key, program: { ...program, env } };
    });
    const cached = attempts.map(({ id }) => this.#dataKeys.get(id)).find((e) =>
      e && clock.monotonic() - e.at < CACHE_MS
    );
    if (cached) return cached.dataKey;
    let failure: string | undefined;
    for (const { id, key, program } of attempts) {
      try {
        const dataKey = await this.#run(
          program,
          key,
          namespace,
          AbortSignal.any([this.#abort.signal, ...signal ? [signal] : []]),
        );
        this.#dataKeys.set(id, { at: clock.monotonic(), dataKey });
        return dataKey;
      } catch (error) {
        if (!(error instanceof ProgramError)) throw error;
        failure ??= `sops cannot decrypt the data key with ${key.id}: ${error.message}`;
      }
    }
    if (failure) throw new KeyServiceError(`${failure}; check the credentials. The controller's log has the details`);
    return undefined;
  }

  async #run(
    program: Program,
    { provider, entry }: ServiceKey,
    namespace: string,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const { generateIdentity, identityToRecipient } = await importLazily(() => import("age-encryption"));
    const { clock, logger } = this.deps;
    const timeout = new AbortController();
    using cleanup = new DisposableStack();
    cleanup.defer(await this.#processes.acquire(signal, namespace));
    const onTimeout = () => timeout.abort(new ProgramError(`it timed out after ${TIMEOUT_MS / 1000}s`));
    cleanup.defer(clock.after(TIMEOUT_MS, onTimeout));
    const identity = await generateIdentity();
    const dir = await mkdtemp(join(tmpdir(), "convoy-sops-"));
    try {
      const config = join(dir, "config.yaml");
      const file = join(dir, "key.json");
      const sops = {
        [provider]: [{ ...entry, created_at: TIMESTAMP }],
        lastmodified: TIMESTAMP,
        mac: "",
        version: "3.9.0",
      };
      await writeFile(file, stringifyJson({ sops }));
      await writeFile(config, stringifyJson({ creation_rules: [{ age: await identityToRecipient(identity) }] }));
      await runProgram({ ...program, args: ["--config", config, "updatekeys", "--yes", file] }, {
        signal: AbortSignal.any([timeout.signal, signal]),
        logger,
      });
      const result = parseJson(await readFile(file, "utf8"));
      const metadata = readMetadata(isObject(result) && isObject(result.sops) ? result.sops : {});
      const dataKey = await new AgeIdentities([identity]).tryDecrypt(metadata);
      if (dataKey) return dataKey;
      throw new ProgramError("it returned no data key");
    } finally {
      await rm(dir, { recursive: true, force: true });
    }
  }
}
