/** Explains that a ReleaseSet cannot read its newest commit because one of its GitRepositories is failing. @module */
import type { GitRepository, ReleaseSet } from "../../api/mod.ts";
import { formatRepositoryFailure } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";

/**
 * Returns a message about the first of the ReleaseSet's GitRepositories whose `Ready` condition is False, if any.
 * @param getRepository looks a GitRepository up by its `namespace/name` key
 */
export async function describeFailedRepository(
  { metadata, status }: ReleaseSet,
  getRepository: (key: string) => GitRepository | undefined | Promise<GitRepository | undefined>,
): Promise<string | undefined> {
  for (const { kind, name, namespace = metadata.namespace } of status?.sources ?? []) {
    if (kind !== "GitRepository") continue;
    const key = `${namespace}/${name}`;
    const ready = findCondition((await getRepository(key))?.status?.conditions, "Ready");
    if (ready?.status === "False") return formatRepositoryFailure(key, ready);
  }
}
