import assert from "node:assert/strict";
import { createTestCa } from "../../tests/support/base/mod.ts";
import { withTempDir } from "../../tests/support/apiserver/server.ts";
import { startProcess } from "./process.ts";
import { completeRunOptions, type RunFlags } from "./run_options.ts";
import { type Logger, silentLogger } from "../../shared/base/runtime/mod.ts";

function start(
  dataDir: string,
  flags: Partial<RunFlags>,
  logger = silentLogger,
  signal = new AbortController().signal,
  env: Record<string, string> = {},
) {
  const options = completeRunOptions({
    role: ["apiserver"],
    listen: "127.0.0.1:0",
    issue: [],
    dataDir,
    metricsListen: "none",
    simclusters: "1",
    workersPerCluster: "2",
    resync: "600",
    logFormat: "text",
    logLevel: "info",
    ...flags,
  });
  return startProcess(options, { logger, signal, env });
}

Deno.test("startProcess() names --data-dir when the directory cannot be created", () =>
  withTempDir(async (dir) => {
    const file = `${dir}/file`;
    await Deno.writeTextFile(file, "");
    await assert.rejects(start(file, {}), (e: Error) =>
      e.message.startsWith(`Cannot create the directory ${file} (--data-dir): `));
  }));

Deno.test("startProcess() releases the store after a failed or canceled start", () =>
  withTempDir(async (dir) => {
    const flags = { role: ["apiserver,simcluster"] };
    await Deno.mkdir(`${dir}/sim-1.kubeconfig`);
    await assert.rejects(start(dir, flags), /sim-1\.kubeconfig/);
    await Deno.remove(`${dir}/sim-1.kubeconfig`);
    const signal = AbortSignal.abort();
    await assert.rejects(start(dir, flags, silentLogger, signal), (error) => error === signal.reason);
    const running = await start(dir, flags);
    await running.stop();
    assert.deepEqual(Object.keys(running.ready), ["ready", "roles", "pid", "url", "kubeconfig", "simclusters"]);
  }));

Deno.test("startProcess() applies --workers to every loop, and each loop's default without it", () =>
  withTempDir(async (dir) => {
    const defaults = {
      cluster: 64,
      untracked: 8,
      release: 64,
      releaseset: 8,
      notifier: 8,
      gitrepository: 8,
      helmregistry: 8,
      ociregistry: 8,
      drift: 8,
      health: 8,
    };
    for (const workers of [undefined, 3]) {
      const sizes = new Map<unknown, unknown>();
      const started = Promise.withResolvers<void>();
      const createLogger = (bound: Record<string, unknown>): Logger => ({
        ...silentLogger,
        with: (fields) => createLogger({ ...bound, ...fields }),
        info(message, fields) {
          if (message === "Loop started") sizes.set(bound.loop, fields?.workers);
          if (Object.keys(defaults).every((loop) => sizes.has(loop))) started.resolve();
        },
      });
      const running = await start(
        dir,
        { role: ["all"], ...(workers ? { workers: String(workers) } : {}) },
        createLogger({}),
      );
      await started.promise;
      await running.stop();
      for (const [loop, size] of Object.entries(defaults)) assert.equal(sizes.get(loop), workers ?? size, loop);
    }
  }));

Deno.test("startProcess() recommends the allowlist when --allow-exec-plugins is set", () =>
  withTempDir(async (dir) => {
    const warnings: unknown[] = [];
    const logger: Logger = { ...silentLogger, info: (_, fields) => void warnings.push(fields?.["warning"]) };
    const running = await start(dir, { role: ["apiserver,cluster"], allowExecPlugins: true }, logger);
    await running.stop();
    assert.match(warnings.join(), /--allow-exec-plugins is unsafe; .* --credential-plugins/);
  }));

Deno.test("startProcess() warns about an SSL_CERT_FILE that it cannot use", () =>
  withTempDir(async (dir) => {
    await Deno.writeTextFile(`${dir}/text`, "not PEM");
    await Deno.writeTextFile(`${dir}/valid`, (await createTestCa()).ca);
    const warnings: unknown[] = [];
    const logger: Logger = { ...silentLogger, info: (_, fields) => void warnings.push(fields?.["warning"] ?? []) };
    for (const name of ["missing", "text", "valid"]) {
      await (await start(dir, {}, logger, undefined, { SSL_CERT_FILE: `${dir}/${name}` })).stop();
    }
    assert.deepEqual(warnings.flat().filter((text) => String(text).includes("SSL_CERT_FILE")), [
      `Cannot read ${dir}/missing (SSL_CERT_FILE): ENOENT; correct the path or its permissions, and restart Convoy`,
      `${dir}/text (SSL_CERT_FILE) has no valid PEM certificate; save it as PEM in UTF-8, and restart Convoy`,
    ]);
  }));
