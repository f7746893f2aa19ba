/** Triggers for changes of the inputs of a render. @module */
import {
  awaitsFetch,
  type GitRepository,
  type HelmRegistry,
  type OCIRegistry,
  type Release,
} from "../../../shared/api/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import { releasesReadingFrom, releasesUsingSource } from "../../../shared/release/common/mod.ts";
import { dependenciesChanged, entryChanged, sourceChanged, type Trigger } from "./predicates.ts";

type Source = GitRepository | HelmRegistry | OCIRegistry;

/** Enqueues the users of a source when it has a new artifact, has fetched dependencies or has handled a sync request. */
export const onSourceChange: Trigger = (deps, enqueue) => {
  const add = (releases: Release[]): void => releases.forEach((release) => enqueue.add(keyOf(release)));
  function follow<T extends Source>(
    sources: Informer<T>,
    compare: (old: T, source: T, users: Release[]) => void,
  ): () => void {
    const listUsers = (source: T): Release[] =>
      releasesUsingSource(deps.releases, `${sources.resource.kind} ${keyOf(source)}`);
    return sources.addHandler({
      onAdd: (source) => add(listUsers(source)),
      onUpdate(old, source) {
        const users = listUsers(source);
        compare(old, source, users);
        const readers = users.flatMap((user) => [user, ...releasesReadingFrom(deps.releases, user)]);
        add(readers.filter((release) => awaitsFetch(release, old) && !awaitsFetch(release, source)));
        if (dependenciesChanged(old, source)) add(users.filter((user) => deps.waitingForCharts.has(keyOf(user))));
      },
      onDelete: (source) => add(listUsers(source)),
    });
  }
  return [
    deps.commits.start(enqueue),
    follow(deps.repositories, (old, source, users) => {
      if (sourceChanged(old, source)) deps.commits.schedule(users, old, source);
    }),
    ...Object.values(deps.registries).map((registries) =>
      follow(registries, (old, source, users) => add(users.filter(entryChanged(old, source))))
    ),
  ];
};

/**
 * Enqueues a Release when a ConfigMap or Secret that it references changes. Only the callback is set here, because
 * `ReferenceWatches` starts a watch when a reconcile first reads the reference.
 */
export const onReferenceChange: Trigger = ({ references }, enqueue) => {
  references.enqueue = (key) => enqueue.add(key);
  return [];
};
