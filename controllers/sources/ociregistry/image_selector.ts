/** Resolves followed images to a tag and a digest. @module */
import { getImageName, type ImagePolicy, parseImageReference } from "../../../shared/api/mod.ts";
import { type ImageSelector, SourceFailure, unlessMissing, UntrustedSelection } from "../common/mod.ts";
import { PRE_RELEASE_HINT, type RegistryClient, repositoryPath, type Verifier } from "../registry/mod.ts";
import { createTagSelector } from "./select_tag.ts";

/** Creates the selector of one session. It lists each repository, resolves each tag and verifies each digest once. */
export function createImageSelector(
  url: string,
  client: RegistryClient,
  verifier: Verifier | undefined,
): ImageSelector {
  const results = new Map<string, Promise<unknown>>();
  const once = <T>(key: string, signal: AbortSignal, request: () => Promise<T>): Promise<T> => {
    // The other images that share the request have their own signals, so they need a failure that they can report.
    const reportAbort = (error: unknown): never => {
      const message = "Cannot fetch: the fetch took longer than spec.timeout; increase it or check the network";
      throw signal.aborted ? new SourceFailure("Timeout", message) : error;
    };
    return results.getOrInsertComputed(key, () => request().catch(reportAbort)) as Promise<T>;
  };
  const resolve = (repository: string, tag: string, signal: AbortSignal): Promise<string> =>
    once(`${repository}:${tag}`, signal, () => client.resolve(repository, tag, signal));

  async function findTag(
    repository: string,
    policy: ImagePolicy,
    previous: string | undefined,
    signal: AbortSignal,
  ): Promise<string> {
    const select = createTagSelector(policy);
    const tags = await once(repository, signal, () => client.tags(repository, signal, { rejectLoops: true }));
    const tag = select(tags);
    if (tag === undefined) {
      const hint = policy.semver ? `versions need three numbers, and ${PRE_RELEASE_HINT}` : "check pattern and extract";
      const message = `Cannot select a tag of ${repository}: none of its ${tags.length} tags matches; ${hint}`;
      throw new SourceFailure("VersionNotFound", message);
    }
    const isDowngrade = previous !== undefined && previous !== tag && select([previous, tag]) === previous;
    if (isDowngrade && await unlessMissing(resolve(repository, previous, signal))) {
      const detail = `the registry's list is incomplete, because it omits the existing tag ${previous}`;
      throw new SourceFailure("FetchFailed", `Cannot fetch the tags of ${repository}: ${detail}; it will be retried`);
    }
    return tag;
  }

  /** Returns why `NAME:TAG@DIGEST` has no trusted signature. @throws SourceFailure if that cannot be determined */
  async function findRejection(
    repository: string,
    revision: string,
    signal: AbortSignal,
  ): Promise<SourceFailure | void> {
    const digest = revision.split("@")[1]!;
    try {
      if (verifier) await once(`${repository}@${digest}`, signal, () => verifier(client, repository, digest, signal));
    } catch (error) {
      if (error instanceof SourceFailure && error.reason.startsWith("Signature")) return error;
      throw error;
    }
  }

  return async ({ name, reference }, previous, signal) => {
    const repository = repositoryPath(client.address, name);
    const policy = parseImageReference(reference)!;
    const version = policy.tag ?? await findTag(repository, policy, previous?.version, signal);
    const digest = await resolve(repository, version, signal);
    const revision = `${getImageName(url, name)}:${version}@${digest}`;
    const isVerified = previous?.sameSpec && previous.revision === revision;
    const rejection = isVerified ? undefined : await findRejection(repository, revision, signal);
    if (!rejection) return { version, revision };
    const isUntrusted = previous && !previous.sameSpec && await findRejection(repository, previous.revision, signal);
    const Failure = isUntrusted ? UntrustedSelection : SourceFailure;
    throw new Failure(rejection.reason, `Tag ${version} is not selected. ${rejection.message}`);
  };
}
