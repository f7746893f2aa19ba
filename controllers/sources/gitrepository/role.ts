/** Controller setup for the `gitrepository` role. @module */
import { join } from "node:path";
import {
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { withDependencies } from "../dependencies/mod.ts";
import type { Role } from "../../../shared/role/mod.ts";
import {
  cleanWorkDir,
  followSourceGrants,
  limitHosts,
  runSourceController,
  SyncRequests,
  watchFetchRequests,
} from "../common/mod.ts";
import { CloneCache, type fetchSource } from "../git/mod.ts";
import { startPullRequestLoop } from "./pull_requests/loop.ts";
import { GitSourceReconciler } from "./reconcile.ts";

export const gitRepositoryRole: Role = createGitRepositoryRole();

/** @param fetch replaces git, for simulations that keep their repositories in memory */
export function createGitRepositoryRole(fetch?: typeof fetchSource): Role {
  return withDependencies({
    name: "gitrepository",
    group: "controller-manager",
    async run(ctx, dependencies) {
      const { options } = ctx;
      const logger = ctx.logger.with({ role: "gitrepository" });
      const repositories = ctx.informers.for<GitRepository>(GIT_REPOSITORIES);
      const grants = followSourceGrants(ctx, GIT_REPOSITORIES);
      const releases = ctx.informers.for<Release>(RELEASES);
      const sets = ctx.informers.for<ReleaseSet>(RELEASE_SETS);
      const syncRequests = new SyncRequests(releases, GIT_REPOSITORIES.kind, grants.mayUse, sets);
      const workDir = join(options.dataDir, "git");
      const cloneDir = join(options.dataDir, "git-clones");
      await Promise.all([workDir, cloneDir].map(cleanWorkDir));
      await using clones = new CloneCache(cloneDir);
      const { lister, done } = startPullRequestLoop({ ...ctx, logger }, (key) => dependencies.requestWrite(key));
      const fetching = runSourceController({ ...ctx, logger }, {
        name: "gitrepository",
        informer: repositories,
        waitForInformers: [grants.informer],
        addHandlers: (
          enqueue,
        ) => [
          watchFetchRequests(repositories, enqueue),
          syncRequests.watch(enqueue),
          grants.watch(enqueue),
          dependencies.watch(enqueue),
        ],
      }, (onNewArtifact) =>
        limitHosts(
          options.namespaceLimits,
          new GitSourceReconciler({
            ...ctx,
            get: (key) => repositories.get(key),
            syncRequests: (key) => syncRequests.list(key),
            fetch: { workDir, allowFile: options.allowFileProtocol ?? false },
            artifactUrl: options.artifactUrl,
            clones,
            fetchSource: fetch,
            dependencies,
            amendStatus: (repository, status) => lister.amendStatus(repository, status),
            onNewArtifact,
          }),
        ));
      await Promise.all([fetching, done]);
    },
  }, "GitRepository");
}
