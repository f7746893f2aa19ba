/** Starts the selected roles in order (health endpoints, servers, loops) and stops them in reverse. @module */
import { createKubeClient, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Environment, findCertFileProblem } from "../../shared/base/net/mod.ts";
import {
  canOpenFiles,
  type Clock,
  createMetrics,
  findImportProblem,
  type Logger,
  OUT_OF_FILES,
  raiseOpenFileLimit,
  serveHealth,
  sleep,
  systemClock,
} from "../../shared/base/runtime/mod.ts";
import { type BaseContext, Readiness, type ServerEndpoints, type ServerRole } from "../../shared/role/mod.ts";
import { type RunningLoops, startLoops } from "./loops.ts";
import { selectRoles } from "./roles.ts";
import type { RunOptions } from "./run_options.ts";
import { createDataDirectory } from "../common/data_directory.ts";

/** Limit on how long startup waits for the loops to become ready. */
const SETTLE_MS = 2_000;

/** The JSON line that a process prints when it is ready. */
interface ReadyLine {
  ready: true;
  roles: string[];
  /** URL of the API server, if this process runs it. */
  url?: string;
  /** Path of the administrator's kubeconfig. */
  kubeconfig?: string;
  /** The `HOST:PORT` that serves /metrics, /healthz and /readyz. */
  metrics?: string;
  /** Kubeconfig paths of the simulated clusters, by cluster name. */
  simclusters?: Record<string, string>;
  pid: number;
}

export interface RunningProcess {
  ready: ReadyLine;
  /** An administrator's client, if this process runs the API server. */
  admin?: KubeClient;
  /** Resolves when the process has stopped. */
  done: Promise<void>;
  stop(): Promise<void>;
}

/** Starts the roles and resolves when the process is ready. On failure, it stops the roles that already started. */
export async function startProcess(
  options: RunOptions,
  { logger, signal, clock = systemClock, env }: {
    logger: Logger;
    signal: AbortSignal;
    clock?: Clock;
    env?: Environment;
  },
): Promise<RunningProcess> {
  raiseOpenFileLimit();
  const warning = findCertFileProblem(env);
  if (warning) logger.info("The CA certificates in SSL_CERT_FILE are not trusted", { warning });
  createDataDirectory(options.dataDir);
  const ctx: BaseContext<RunOptions> = { options, clock, logger, metrics: createMetrics(), signal };
  const roles = await Promise.all(selectRoles(options.roles).map(({ load }) => load()));
  const loopRoles = roles.filter((role) => "group" in role);
  const cleanups: (() => Promise<void> | void)[] = [];
  const stopLoops = new AbortController();
  const stop = async () => {
    stopLoops.abort(new DOMException("The process is shutting down", "AbortError"));
    // The loops stop first, because they need the API server to flush events and release their Leases.
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  };
  try {
    const ready: ReadyLine = { ready: true, roles: [...options.roles], pid: Deno.pid };
    const readiness = new Readiness(clock, logger);
    const servers = new Map<string, ServerEndpoints>();
    let connect: ServerEndpoints["connect"];
    let loops: RunningLoops | undefined;
    let isStarted = false;
    const notReady = async (): Promise<string[]> => {
      if (stopLoops.signal.aborted) return ["the process is shutting down"];
      if (!isStarted) return ["the process is starting"];
      for (const [name, server] of servers) {
        await server.checkReady?.().then(() => readiness.report(name), (error) => readiness.report(name, error));
      }
      // The loops reach an aggregated server through its Service, which has no endpoint until this process is ready.
      return readiness.problems(options.apiServer.aggregated ? servers : undefined);
    };
    if (options.metricsListen) {
      const health = await serveHealth({
        listen: options.metricsListen,
        metrics: ctx.metrics,
        notReady,
        unhealthy: () => [canOpenFiles() ? [] : OUT_OF_FILES, findImportProblem() ?? []].flat(),
        handlers: [(request, response) => loops?.serveArtifact(request, response) ?? Promise.resolve(false)],
      });
      cleanups.push(() => health.close());
      ready.metrics = health.address;
      const advertised = health.address.replace(/^.*(?=:)/, (host) => options.advertiseAddress ?? host);
      ctx.options = { ...options, artifactUrl: `http://${advertised}` };
    }
    for (const role of roles) {
      if ("group" in role) continue;
      const server = await startServer(role, ctx, stopLoops.signal);
      cleanups.push(server.stop);
      // A server that was canceled during startup is already closing, so nothing may be started on top of it.
      signal.throwIfAborted();
      Object.assign(ready, server.readyFields);
      servers.set(role.name, server);
      connect ??= server.connect;
    }
    if (options.shutdownDelayMs > 0) cleanups.push(() => isStarted ? sleep(clock, options.shutdownDelayMs) : undefined);
    if (loopRoles.length > 0) {
      loops = await startLoops(loopRoles, { ...ctx, signal: stopLoops.signal }, connect, readiness);
      cleanups.push(loops.close);
      await readiness.whenSettled(SETTLE_MS);
    }
    isStarted = true;
    const admin = connect && createKubeClient(connect("admin"));
    if (admin) cleanups.push(() => admin.close());
    const done = Promise.withResolvers<void>();
    let stopped: Promise<void> | undefined;
    const stopOnce = () => stopped ??= stop().finally(done.resolve);
    if (signal.aborted) await stopOnce();
    else signal.addEventListener("abort", () => void stopOnce(), { once: true });
    return { ready, ...(admin ? { admin } : {}), done: done.promise, stop: stopOnce };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Runs a server role until it is ready. `ctx.signal` cancels only the startup, so that the server outlives the loops. */
async function startServer(
  role: ServerRole<RunOptions>,
  ctx: BaseContext<RunOptions>,
  draining: AbortSignal,
): Promise<ServerEndpoints & { stop(): Promise<void> }> {
  ctx.signal.throwIfAborted();
  const abort = new AbortController();
  const ready = Promise.withResolvers<ServerEndpoints>();
  const cancel = () => abort.abort(ctx.signal.reason);
  ctx.signal.addEventListener("abort", cancel);
  const running = role.run({ ...ctx, signal: abort.signal, draining, ready: ready.resolve });
  const endpoints = await Promise.race([ready.promise, running])
    .finally(() => ctx.signal.removeEventListener("abort", cancel));
  if (!endpoints) throw new Error(`The ${role.name} role stopped before it was ready`);
  return {
    ...endpoints,
    stop() {
      cancel();
      return running;
    },
  };
}
