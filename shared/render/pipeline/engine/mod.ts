/** Runs the WebAssembly builds of Helm, Kustomize and Jsonnet in workers. @module */
import { generateKeyPair } from "node:crypto";
import { promisify } from "node:util";
import { decodeText, describeReadError, isUtf16 } from "../../../base/text/mod.ts";
import { type JsonValue, parseJson } from "../../../base/json/mod.ts";
import { systemClock } from "../../../base/runtime/mod.ts";
import type {
  EngineFile,
  EngineLimits,
  Engines,
  HelmJob,
  HelmOutput,
  JsonnetJob,
  KustomizeJob,
  KustomizeOutput,
} from "./contract.ts";
import {
  EngineError,
  formatSchemaError,
  type InvalidValues,
  isRemoteFragmentError,
  RejectedValuesError,
  TemplateError,
} from "./failure.ts";
import { decodeResult, encodeJob } from "./frame.ts";
import { getWorkerUrl, readBinary, readMemory } from "./load.ts";
import { EnginePool } from "./pool.ts";
import { removeFragments } from "./remote_schemas.ts";
import { SharedResults } from "./shared_results.ts";

export type * from "./contract.ts";
export { encodeJob };
export * from "./failure.ts";

/** RSA keys are limited because each takes seconds of CPU time that the engine's timeout does not cover. */
const MAX_RSA_KEYS = 16;
const MIB = 2 ** 20;
/**
 * The label that the Kustomize library writes for `buildMetadata: [managedByLabel]`. Unlike the executable, the library
 * does not know its version and writes "(devel)", which is invalid in a label value. Convoy therefore replaces this
 * label with `VERSIONED_LABEL` in the output.
 */
const UNVERSIONED_LABEL = '"app.kubernetes.io/managed-by":"kustomize-(devel)"';
const VERSIONED_LABEL = '"app.kubernetes.io/managed-by":"kustomize-v5.8.3"';
/** A worker is reused only while its memory stays within this size. Most renders need less. */
const MAX_REUSE_BYTES = 160 * MIB;

export interface EngineOptions {
  /** The maximum number of concurrent jobs. A tenant that has no running job may start one more. @default 2 */
  workers?: number;
  /** The maximum size of one result, in bytes. @default 64 MiB */
  outputBytes?: number;
  /** Whether one worker stays running after the first job, so that a later one need not wait for its start. @default false */
  keepsWorker?: boolean | undefined;
  /**
   * Whether workers use Go's garbage collector settings for large jobs from the start. These settings cost 15 MiB. If
   * this is false, the pool replaces its worker when the first large job arrives.
   * @default false
   */
  expectsLargeJobs?: boolean;
  /** Whether the first worker starts before its first job. @default false */
  startsNow?: boolean;
  /** Called each time an engine runs a job. It is not called if a job reuses the result of an identical job. */
  onRun?: (engine: string) => void;
}

/** Creates the engines. Workers start on demand, and identical jobs share a result unless it has generated values. */
export function createEngines(
  { workers = 2, outputBytes = 64 * MIB, keepsWorker = false, expectsLargeJobs = false, startsNow, onRun }:
    EngineOptions = {},
): Engines {
  const options = {
    program: getWorkerUrl(),
    binary: readBinary,
    memory: readMemory,
    workers,
    maxReuseBytes: MAX_REUSE_BYTES,
    outputBytes,
    keepsWorker,
    expectsLargeJobs,
    // The main thread and the first worker each use a core.
    hasSpareCores: navigator.hardwareConcurrency > 2,
    clock: systemClock,
  };
  const pool = new EnginePool(options);
  if (startsNow) void pool.startIdleWorker();
  return new WasmEngines(pool, onRun);
}

/** Generates the result of `genPrivateKey "rsa"` in native code. */
async function generateRsaKey(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)("rsa", { modulusLength: 4096 });
  return privateKey.export({ type: "pkcs1", format: "pem" }).toString();
}

/** Helm rejects such output too, when it parses the manifests. @throws EngineError */
function decodeOutput({ path, data }: EngineFile): string {
  try {
    return decodeText(data, path);
  } catch (error) {
    throw new EngineError(`the output of ${path} cannot be read: ${describeReadError(error)}`);
  }
}

/** The body of a result's header, as encoded by `shared/render/engines/wire`. */
interface EngineResponse<T> {
  result: T;
  error?: string;
  warnings: string[] | null;
}

class WasmEngines implements Engines {
  readonly #shared = new SharedResults();

  constructor(private readonly pool: EnginePool, private readonly onRun: EngineOptions["onRun"]) {}

  async helm(job: HelmJob, limits: EngineLimits = {}): Promise<HelmOutput> {
    try {
      return await this.#helm(job, limits, MAX_RSA_KEYS);
    } catch (error) {
      if (!isRemoteFragmentError(error)) throw error;
      return await this.#helm({ ...job, files: await removeFragments(job.files) }, limits, MAX_RSA_KEYS);
    }
  }

  async #helm({ files, ...job }: HelmJob, limits: EngineLimits, keysLeft: number): Promise<HelmOutput> {
    type Reported = "random" | "lookups" | "generated" | "checksums" | "snippets" | "values" | "notes" | "hookSamples";
    type Result =
      & { crds: number; error?: string; missingKeys: string[] | null; invalidValues?: InvalidValues }
      & Pick<HelmOutput, "reads">
      & { [K in Reported]: HelmOutput[K] | null };
    const body = { revision: 1, ...job };
    // Passwords, keys and certificates must differ between Releases.
    const isRepeatable = ({ generated, missingKeys }: Result) =>
      (job.placeholders === true || !generated?.length) && !missingKeys;
    const { result, files: out, warnings } = await this.#run<Result>("helm", body, files, limits, isRepeatable);
    if (result.invalidValues) throw new RejectedValuesError(out[0]!, result.invalidValues);
    if (result.missingKeys) {
      const left = keysLeft - result.missingKeys.length;
      const replay = [...result.generated ?? []];
      if (left < 0) {
        throw new EngineError(`the chart generates more than ${MAX_RSA_KEYS} RSA keys: supply them in its values`);
      }
      for (const call of result.missingKeys) replay.push({ call, value: await generateRsaKey() });
      return await this.#helm({ ...job, files, replay }, limits, left);
    }
    // Helm finds no `{{` in UTF-16, so it returns such a template without executing it.
    const skipped = out.slice(0, out.length - result.crds).find(({ data }) => isUtf16(data));
    if (skipped) throw new EngineError(`${skipped.path} is UTF-16, which Helm cannot execute; save it as UTF-8`);
    const texts = out.map((f) => ({ path: f.path, text: decodeOutput(f) }));
    const output: HelmOutput = {
      manifests: texts.slice(0, texts.length - result.crds),
      crds: texts.slice(texts.length - result.crds),
      reads: result.reads,
      lookups: result.lookups ?? [],
      random: result.random ?? [],
      generated: result.generated ?? [],
      checksums: result.checksums ?? {},
      snippets: result.snippets ?? [],
      values: result.values || "{}",
      notes: result.notes ?? "",
      hookSamples: result.hookSamples ?? {},
      warnings,
    };
    if (result.error !== undefined) throw new TemplateError(result.error, output);
    return output;
  }

  async kustomize({ files, path }: KustomizeJob, limits: EngineLimits = {}): Promise<KustomizeOutput> {
    const { files: [out], warnings } = await this.#run("kustomize", { path }, files, limits);
    const text = new TextDecoder().decode(out!.data).replaceAll(UNVERSIONED_LABEL, VERSIONED_LABEL);
    return { objects: parseJson(text) as JsonValue[], warnings };
  }

  async jsonnet({ files, ...job }: JsonnetJob, limits: EngineLimits = {}): Promise<EngineFile[]> {
    return (await this.#run("jsonnet", job, files, limits)).files;
  }

  close(): void {
    this.pool.close();
    this.#shared.clear();
  }

  async #run<T>(
    engine: string,
    input: unknown,
    files: readonly EngineFile[],
    limits: EngineLimits,
    isRepeatable: (result: T) => boolean = () => true,
  ) {
    const { timeoutMs = 30_000, tenant } = limits;
    const job = encodeJob(engine, input, files);
    let decoded: { body: EngineResponse<T>; files: EngineFile[] } | undefined;
    const response = await this.#shared.get(job, limits, async (signal, onWait) => {
      this.onRun?.(engine);
      const output = await this.pool.run({ job, timeoutMs, signal, tenant, onWait });
      const { body } = decoded = decodeResult<EngineResponse<T>>(output);
      return { output, isRepeatable: body.error === undefined && isRepeatable(body.result) };
    });
    limits.signal?.throwIfAborted();
    // Each caller decodes the response, so that no objects are shared.
    const { body, files: out } = decoded ?? decodeResult<EngineResponse<T>>(response);
    if (body.error !== undefined) throw new EngineError(formatSchemaError(body.error));
    return { result: body.result, files: out, warnings: [...new Set(body.warnings ?? [])] };
  }
}
