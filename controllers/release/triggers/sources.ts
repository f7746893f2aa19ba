/** Triggers for changes of the inputs of a render. @module */
import {
  awaitsFetch,
  type GitRepository,
  type HelmRegistry,
  type OCIRegistry,
  type Release,
} from "../../../shared/api/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import { releasesReadingFrom, releasesUsingSource } from "../../../shared/release/common/indexes.ts";
import type { ReconcilerDeps } from "../context.ts";
import { enqueueChangedFirst } from "./new_revision.ts";
import { dependenciesChanged, entryChanged, sourceChanged } from "./predicates.ts";
import type { Trigger } from "./types.ts";

type Source = GitRepository | HelmRegistry | OCIRegistry;

export const onArtifactChange: Trigger = (deps, enqueue) => {
  const { repositories } = deps;
  const add = (releases: Release[]): void => releases.forEach((release) => enqueue.add(keyOf(release)));
  return [
    repositories.addHandler({
      onAdd: (source) => add(listUsers(deps, repositories, source)),
      onUpdate(old, source) {
        if (!sourceChanged(old, source)) return;
        void enqueueChangedFirst(deps, enqueue, listUsers(deps, repositories, source), old, source);
      },
      onDelete: (source) => add(listUsers(deps, repositories, source)),
    }),
    ...Object.values(deps.registries).map((registries) =>
      registries.addHandler({
        onAdd: (source) => add(listUsers(deps, registries, source)),
        onUpdate: (old, source) => add(listUsers(deps, registries, source).filter(entryChanged(old, source))),
        onDelete: (source) => add(listUsers(deps, registries, source)),
      })
    ),
  ];
};

export const onFetchFinished: Trigger = (deps, enqueue) =>
  onSourceUpdate(deps, (old, source, users) => {
    for (const release of users().flatMap((user) => [user, ...releasesReadingFrom(deps.releases, user)])) {
      if (awaitsFetch(release, old) && !awaitsFetch(release, source)) enqueue.add(keyOf(release));
    }
  });

export const onRemoteDependencyChange: Trigger = (deps, enqueue) =>
  onSourceUpdate(deps, (old, source, users) => {
    if (!dependenciesChanged(old, source)) return;
    for (const key of users().map(keyOf)) if (deps.waitingForCharts.has(key)) enqueue.add(key);
  });

/**
 * Enqueues a Release when a ConfigMap or Secret that it references changes. Only the callback is set here, because
 * `ReferenceWatches` starts a watch when a reconcile first reads the reference.
 */
export const onReferenceChange: Trigger = ({ references }, enqueue) => {
  references.enqueue = (key) => enqueue.add(key);
  return [];
};

function onSourceUpdate(
  deps: ReconcilerDeps,
  handle: (old: Source, source: Source, users: () => Release[]) => void,
): (() => void)[] {
  return [deps.repositories, ...Object.values(deps.registries)].map((sources) =>
    sources.addHandler({
      onUpdate: (old: Source, source: Source) => handle(old, source, () => listUsers(deps, sources, source)),
    })
  );
}

function listUsers(deps: ReconcilerDeps, { resource }: Pick<Informer<Source>, "resource">, source: Source): Release[] {
  return releasesUsingSource(deps.releases, `${resource.kind} ${keyOf(source)}`);
}
