/** Obtains credentials from exec plugins that implement client.authentication.k8s.io v1 or v1beta1. @module */
import { isObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import { MissingProgramError, type Program, ProgramError, runProgram } from "../../../base/programs/mod.ts";
import { type Clock, type Logger, PausableTimer, pauseTimers } from "../../../base/runtime/mod.ts";
import { parseYaml } from "../../../base/yaml/mod.ts";
import { orAbort } from "../abort.ts";
import { TransportError } from "../contract.ts";
import type { Credential, CredentialSource } from "../http/transport_http.ts";
import { normalizePrivateKey } from "./pem.ts";

/** The `exec` section of a kubeconfig user. */
export interface ExecSpec extends Program {
  apiVersion: string;
  provideClusterInfo: boolean;
  installHint?: string;
}

/** The `cluster` section of a kubeconfig. */
export interface ClusterEntry {
  server: string;
  "certificate-authority-data"?: string;
  "insecure-skip-tls-verify"?: boolean;
  "tls-server-name"?: string;
  "proxy-url"?: string;
}

/** The cluster information that a plugin receives when `provideClusterInfo` is set. */
interface ExecClusterInfo extends ClusterEntry {
  config?: JsonValue;
}

interface ExecOptions {
  clock: Clock;
  /** Describes the origin of the kubeconfig in error messages. */
  label: string;
  /** Receives the standard error of a failed plugin. Without a logger, it goes to the terminal, as with kubectl. */
  logger?: Logger | undefined;
  /** The namespace of the kubeconfig's Secret. If it is set, the plugin waits for its turn. */
  namespace?: string | undefined;
  /** Runs the plugin. @default a child process */
  run?: typeof runProgram;
  /** Time after which the plugin is killed, unless a user may be signing in on the terminal. @default 60_000 */
  timeLimitMs?: number;
}

/**
 * Provides credentials from an exec plugin and caches them until they expire or the server responds with 401.
 * Concurrent callers share one run. Errors never include the plugin's output, because it may contain credentials.
 */
export function execCredentials(spec: ExecSpec, cluster: ExecClusterInfo, options: ExecOptions): CredentialSource {
  const { run = runProgram, timeLimitMs = 60_000, namespace } = options;
  const logger = options.logger?.with({ source: options.label });
  const closed = new AbortController();
  let cached: { credential: Credential; expires: number } | undefined;
  let running: Promise<Credential> | undefined;
  /** Resolves when the current run no longer waits for its turn. */
  let started = Promise.resolve();

  async function runWithTimeout(env: Record<string, string>): Promise<string> {
    const timeout = new AbortController();
    const { promise, resolve: onStart } = Promise.withResolvers<void>();
    if (namespace !== undefined) started = promise;
    const timer = new PausableTimer(
      options.clock,
      timeLimitMs,
      () => timeout.abort(new ProgramError(`the plugin was killed after ${timeLimitMs / 1000} s`)),
    );
    if (spec.interactive) timer.stop();
    const signal = AbortSignal.any([closed.signal, timeout.signal]);
    try {
      return await orAbort(timer.run(() => run({ ...spec, env }, { signal, logger, namespace, onStart })), signal);
    } finally {
      timer.stop();
      onStart();
    }
  }

  async function fetch(): Promise<Credential> {
    const info = {
      apiVersion: spec.apiVersion,
      kind: "ExecCredential",
      spec: { interactive: spec.interactive === true, ...(spec.provideClusterInfo ? { cluster } : {}) },
    };
    const env = { ...spec.env, KUBERNETES_EXEC_INFO: stringifyJson(info) };
    const fail = (cause: string): never => {
      throw new TransportError(`Cannot get credentials for ${options.label} from "${spec.command}": ${cause}`);
    };
    let output: string;
    try {
      output = await runWithTimeout(env);
    } catch (error) {
      const hint = spec.installHint && error instanceof MissingProgramError ? `; ${spec.installHint.trim()}` : "";
      const cause = error instanceof ProgramError ? error.message : "the plugin could not be started";
      return fail(cause + hint);
    }
    let response: unknown;
    try {
      // Like client-go, accept YAML and a missing kind.
      response = parseYaml(output, { duplicates: "report", maxDepth: 32, maxAliasNodes: 1000 }).value;
    } catch {
      // Reported below, because the parser's message quotes the output.
    }
    if (!isObject(response)) return fail("the plugin did not print JSON");
    if ((response.kind || "ExecCredential") !== "ExecCredential" || !isObject(response.status)) {
      return fail("the plugin did not print an ExecCredential with a status");
    }
    if (response.apiVersion !== spec.apiVersion) return fail(`the plugin did not return apiVersion ${spec.apiVersion}`);
    const { status } = response;
    const [token, cert, key] = [status.token, status.clientCertificateData, status.clientKeyData]
      .map((value) => typeof value === "string" ? value : "");
    if (!token && !(cert && key)) {
      return fail("the plugin returned neither a token nor a client certificate with its key");
    }
    const credential: Credential = {
      ...(token ? { authorization: `Bearer ${token.trim()}` } : {}),
      ...(cert && key ? { cert, key: normalizePrivateKey(key) } : {}),
    };
    const expires = typeof status.expirationTimestamp === "string" ? Date.parse(status.expirationTimestamp) : NaN;
    cached = { credential, expires: Number.isNaN(expires) ? Infinity : expires };
    return credential;
  }

  return {
    get(signal) {
      if (cached && options.clock.now() < cached.expires) return Promise.resolve(cached.credential);
      running ??= fetch().finally(() => running = undefined);
      // The wait for other plugins or for the user says nothing about the cluster, so it must not make the request time out.
      pauseTimers<unknown>(spec.interactive ? running.catch(() => {}) : started);
      // Aborting one caller must not kill the plugin, because other callers may be waiting for it.
      return orAbort(running, signal);
    },
    invalidate() {
      cached = undefined;
      return true;
    },
    close: () => closed.abort(new ProgramError("the plugin was killed because the client was closed")),
  };
}
