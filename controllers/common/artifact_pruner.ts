/** Deletes artifacts that no source or Release references. @module */
import {
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  type HelmRegistry,
  OCI_REGISTRIES,
  type OCIRegistry,
  type Release,
  RELEASES,
  SOURCE_RESOURCES,
} from "../../shared/api/mod.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";

/** Delay between the first prune request and the prune. */
const PRUNE_AFTER_MS = 600_000;

/** The running pruners of each store. That of a shard sees only some Releases, so it must respect the others. */
const prunersByStore = new WeakMap<ArtifactStore, Set<Pruner>>();

type PrunerContext = Pick<RoleContext, "informers" | "artifacts" | "clock" | "logger">;

interface ArtifactUsers {
  repositories: Iterable<GitRepository>;
  registries: Iterable<HelmRegistry | OCIRegistry>;
  releases: Iterable<Release>;
}

export function referencedDigests({ repositories, registries, releases }: ArtifactUsers): Set<string> {
  const keep = new Set<string>();
  const add = (entries: { digest?: string | undefined }[] = []) => {
    for (const { digest } of entries) if (digest !== undefined) keep.add(digest);
  };
  for (const { status } of repositories) {
    add([...status?.artifact ? [status.artifact] : [], ...status?.dependencies ?? []]);
  }
  for (const { status } of registries) add([...status?.artifacts ?? [], ...status?.dependencies ?? []]);
  for (const { status } of releases) if (status?.source?.digest) keep.add(status.source.digest);
  return keep;
}

/**
 * Creates the pruner of a role. The roles in a process share one artifact store, so each pruner considers all
 * source kinds. Pruning waits until all informers have synced, because an incomplete cache would miss references.
 * @param listRetained returns the digests that the role uses although no object references them
 */
export function createPruner(ctx: PrunerContext, listRetained?: () => string[]): Pruner {
  const repositories = ctx.informers.for<GitRepository>(GIT_REPOSITORIES);
  const charts = ctx.informers.for<HelmRegistry>(HELM_REGISTRIES);
  const artifacts = ctx.informers.for<OCIRegistry>(OCI_REGISTRIES);
  const releases = ctx.informers.for<Release>(RELEASES);
  const all = [repositories, charts, artifacts, releases];
  return new Pruner({
    ...ctx,
    needed: () =>
      all.every((informer) => informer.synced)
        ? referencedDigests({
          repositories: repositories.list(),
          registries: [...charts.list(), ...artifacts.list()],
          releases: releases.list(),
        }).union(new Set(listRetained?.()))
        : undefined,
  });
}

/**
 * Prunes after startup and after sources change, until the returned function is called. This is for roles that download
 * artifacts, because their process may not run a source role.
 */
export function pruneDownloads(ctx: PrunerContext): () => void {
  const pruner = createPruner(ctx);
  const request = () => pruner.request();
  const removers = SOURCE_RESOURCES.map((resource) =>
    ctx.informers.for(resource).addHandler({ onUpdate: request, onDelete: request })
  );
  request();
  return () => {
    for (const remove of removers) remove();
    void pruner.stop();
  };
}

/** Coalesces prune requests into one delayed prune of the artifact store. */
export class Pruner {
  readonly #peers: Set<Pruner>;
  #cancel: (() => void) | undefined;
  #running: Promise<void> = Promise.resolve();

  constructor(
    private readonly options: {
      artifacts: ArtifactStore;
      clock: Clock;
      logger: Logger;
      needed: () => Set<string> | undefined;
    },
  ) {
    this.#peers = (prunersByStore.get(options.artifacts) ?? new Set<Pruner>()).add(this);
    prunersByStore.set(options.artifacts, this.#peers);
  }

  /** Schedules a prune unless one is already scheduled. */
  request(): void {
    this.#cancel ??= this.options.clock.after(PRUNE_AFTER_MS, () => {
      this.#cancel = undefined;
      const needed = [...this.#peers].map((pruner) => pruner.options.needed());
      // The informers have not synced yet, so try again later.
      if (needed.includes(undefined)) return this.request();
      this.#running = this.options.artifacts.prune(new Set(needed.flatMap((digests) => [...digests!]))).catch(
        (error) => {
          this.options.logger.error("Failed to prune artifacts", error);
        },
      );
    });
  }

  /** Cancels the scheduled prune and waits for a running one to finish. */
  async stop(): Promise<void> {
    this.#peers.delete(this);
    this.#cancel?.();
    this.#cancel = undefined;
    await this.#running;
  }
}
