/**
 * Runs all roles in virtual time, with real git and registry clients. Time advances while the test waits in `eventually`
 * or `runConvoy`, and only when Convoy is idle, so the speed of the machine has no effect.
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createPlanRole } from "../../controllers/plan/mod.ts";
import { RegistryReconciler } from "../../controllers/sources/common/registry_reconciler.ts";
import { DependencyReconciler } from "../../controllers/sources/dependencies/dependency_reconciler.ts";
import { fetchSource } from "../../controllers/sources/git/mod.ts";
import { createGitRepositoryRole } from "../../controllers/sources/gitrepository/mod.ts";
import { GitSourceReconciler } from "../../controllers/sources/gitrepository/reconcile.ts";
import { helmRegistryRole } from "../../controllers/sources/helmregistry/mod.ts";
import { ociRegistryRole } from "../../controllers/sources/ociregistry/mod.ts";
import { LimitedFetcher } from "../../controllers/sources/plan/limited_fetcher.ts";
import { HostAllowlist } from "../../shared/base/net/mod.ts";
import { NamespaceLimits } from "../../shared/role/mod.ts";
import { TestRepository } from "../support/sources/repository.ts";
import { FullInstallation, PROCESSES } from "./full_installation.ts";
import { patch } from "./platform/patch.ts";
import { startSimulatedPlatform } from "./platform/simulated.ts";
import { SHORT_DELAYS, System, type SystemOptions } from "./system.ts";

export interface VirtualSystemOptions extends Pick<SystemOptions, "clusters" | "delays" | "namespaceLimits"> {
  flags?: { notificationHosts: string };
}

/** `startVirtualSystem`, or `startSystem` for real time. */
export type StartSystem = (options: VirtualSystemOptions) => Promise<System>;

/** The classes that start programs or use sockets. */
const FETCHERS = [GitSourceReconciler, RegistryReconciler, DependencyReconciler, LimitedFetcher];

/** Starts Convoy and its target clusters. Use `await using` to stop them. Only one can exist at a time. */
export async function startVirtualSystem(
  options: VirtualSystemOptions = {},
): Promise<System & { convoy: FullInstallation }> {
  await using stack = new AsyncDisposableStack();
  const platform = stack.use(
    await startSimulatedPlatform(options.clusters ?? ["c1"], false, {
      cluster: { delays: { ...SHORT_DELAYS, ...options.delays }, nodes: 2 },
      repeatsRenders: true,
      cliUser: "convoy-admin",
    }),
  );
  for (const { prototype } of FETCHERS) platform.time.trackMethods(prototype);
  // Virtual time must not advance while a dependency is fetched. The fetch continues in the background after
  // `reconcile` returns, so it is tracked separately.
  stack.use(
    patch(DependencyReconciler.prototype, "reconcile", (reconcile) =>
      function (this: DependencyReconciler, key) {
        return reconcile.call(this, key).finally(() => void platform.time.track(this.settled()));
      }),
  );
  stack.use(patch(TestRepository.prototype, "git", (git) =>
    function (this: TestRepository, ...args) {
      return platform.time.track(git.apply(this, args));
    }));
  const roles = [createGitRepositoryRole(fetchIfMoved), helmRegistryRole, ociRegistryRole, createPlanRole()];
  const limits = NamespaceLimits.parse(JSON.stringify(options.namespaceLimits ?? []));
  const convoy = stack.use(await FullInstallation.start({ ...platform, sources: { roles } }, undefined, limits));
  await platform.connectCli(convoy.server);
  const roleOptions = options.flags && { notificationHosts: new HostAllowlist([options.flags.notificationHosts]) };
  for (const name of PROCESSES) convoy.startProcess(name, roleOptions);
  const clusters = new Map(Object.entries(platform.clusters).map(([name, { sim }]) => [name, sim]));
  const system = new System(
    platform.dir,
    convoy.client,
    { kubeconfig: join(platform.dir, "kubeconfig") },
    { clusters, cluster: (name) => clusters.get(name)! },
    await TestRepository.create(platform.dir),
    () => started.disposeAsync(),
  );
  for (const [name, cluster] of clusters) await system.addCluster(name, cluster.kubeconfig());
  const started = stack.move();
  return Object.assign(system, { convoy });
}

/** Starts git only if a local branch has moved. A poll in each virtual second would cost more than the scenario. */
const fetchIfMoved: typeof fetchSource = async (spec, secrets, previous, ctx, signal) => {
  const ref = `refs/heads/${spec.ref?.branch}`;
  const isUnchanged = previous?.sameSpec && previous.sameKeys &&
    previous.revision === `${spec.ref?.branch}@sha1:${readRef(spec.url, ref)}`;
  if (isUnchanged && await ctx.artifacts.has(previous.digest)) return { ...previous, ref, pointers: [] };
  return await fetchSource(spec, secrets, previous, ctx, signal);
};

function readRef(url: string, ref: string): string | undefined {
  try {
    return readFileSync(new URL(`${url}/.git/${ref}`), "utf8").trim();
  } catch {
    return undefined;
  }
}
