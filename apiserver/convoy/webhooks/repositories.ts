/** Tracks the URL and ref of every GitRepository that is not suspended, to match them against pushes. @module */
import { type GitRepository, type GitRepositorySpec, ORIGINAL_REPOSITORY_ANNOTATION } from "../../../shared/api/mod.ts";
import { isObject, parseJson } from "../../../shared/base/json/mod.ts";
import { normalizeGitUrl } from "../../../shared/base/net/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { matchesRepository, type Push } from "./push.ts";
import { SourceIndex } from "./source_index.ts";

interface Entry {
  namespace: string;
  name: string;
  address: string;
  ref: NonNullable<GitRepositorySpec["ref"]>;
  listsPullRequests: boolean;
}

export class RepositoryIndex extends SourceIndex<Entry> {
  constructor() {
    super(parseEntry);
  }

  findMatching(push: Push): { namespace: string; name: string }[] {
    return this.list().filter(({ address, ref, listsPullRequests }) =>
      matchesRepository(address, push) && (affectsRef(ref, push) || listsPullRequests && affectsPullRequests(push))
    );
  }
}

function parseEntry(value: string): Entry | undefined {
  const { metadata: { namespace = "", name, annotations }, spec, status } = parseJson(
    value,
  ) as unknown as GitRepository;
  // There are copies for each ReleaseSet, and no push changes their commit.
  const isCopy = annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] !== undefined;
  if (isCopy && findCondition(status?.conditions, "Ready")?.status === "True") return undefined;
  const address = typeof spec.url === "string" && !spec.suspend ? normalizeGitUrl(spec.url) : undefined;
  const ref = isObject(spec.ref) ? spec.ref as Entry["ref"] : {};
  if (address === undefined) return undefined;
  return { namespace, name, address, ref, listsPullRequests: !!spec.pullRequests };
}

/** Any branch can be the head of a pull request. */
function affectsPullRequests({ refs }: Push): boolean {
  return [...refs ?? []].some((name) => /^refs\/(heads|pull|merge-requests)\//.test(name));
}

/** Reports whether the push may have changed the commit that `spec.ref` resolves to. */
function affectsRef(ref: Entry["ref"], { refs, defaultBranch }: Push): boolean {
  if (!refs) return true;
  // Any push may add a pinned commit that was previously missing.
  if (ref.commit !== undefined) return true;
  if (ref.name !== undefined) return refs.has(ref.name);
  if (ref.branchOrTag && ["heads", "tags"].some((kind) => refs.has(`refs/${kind}/${ref.branch ?? ref.tag}`))) {
    return true;
  }
  if (ref.tag !== undefined) return refs.has(`refs/tags/${ref.tag}`);
  if (ref.semver !== undefined) return [...refs].some((name) => name.startsWith("refs/tags/"));
  if (ref.branch !== undefined) return refs.has(`refs/heads/${ref.branch}`);
  return defaultBranch === undefined
    ? [...refs].some((name) => name.startsWith("refs/heads/"))
    : refs.has(`refs/heads/${defaultBranch}`);
}
