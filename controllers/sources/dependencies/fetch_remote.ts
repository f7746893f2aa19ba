/** Downloads the Git repositories and files that kustomizations reference. @module */
import type { GitRepository, GitRepositorySpec, HelmRegistry, Secret } from "../../../shared/api/mod.ts";
import { isObject } from "../../../shared/base/json/mod.ts";
import { tryDecodeText } from "../../../shared/base/text/mod.ts";
import { type NewEntry, sha256 } from "../../../shared/render/artifact/mod.ts";
import { getDownloadPath, isCommit, type MissingDependency } from "../../../shared/render/pipeline/mod.ts";
import type { SessionDeps } from "../charts/mod.ts";
import { type FetchedArtifact, type PreviousArtifact, readSecret, SecretValues, SourceFailure } from "../common/mod.ts";
import {
  type Address,
  type AuthorizeRemote,
  fetchSource,
  type GitHubApps,
  parseRevision,
  type SubmoduleCheck,
} from "../git/mod.ts";
import { HttpClient, readBody, readCredentials, requireOk } from "../registry/mod.ts";
import { tryParseDocuments } from "../../../shared/base/yaml/mod.ts";
import { formatAuthorization } from "../../common/remote/mod.ts";

const MAX_FILE_BYTES = 32 * 2 ** 20;

export interface RemoteDeps extends SessionDeps {
  githubApps: GitHubApps;
  /** Whether a `file://` repository may be read. */
  allowFile: boolean;
  /** Whether a URL without a matching source must be on a public HTTPS server. */
  isRestricted: boolean;
  checkSubmodule?: SubmoduleCheck | undefined;
  authorize?: AuthorizeRemote | undefined;
}

/** Fetches a ref, or the commit in `previous.version`. @throws SourceFailure */
export async function fetchRepository(
  deps: RemoteDeps,
  { repository, reference, skipSubmodules }: MissingDependency,
  owner: GitRepository | undefined,
  previous: Partial<PreviousArtifact>,
  signal: AbortSignal,
): Promise<FetchedArtifact> {
  const url = owner?.spec.url ?? repository;
  const { revision, digest, version, sameSpec = false } = previous;
  // A commit alone has no tag to verify. That is needed only if it has not been verified under this spec.
  const isPinned = version !== undefined && (sameSpec || !owner?.spec.verify?.mode.startsWith("Tag"));
  const verify = isPinned && sameSpec ? undefined : owner?.spec.verify;
  const keys = verify && await readOwnSecret(deps, owner, verify.secretRef, "spec.verify.secretRef", signal);
  const secret = await readOwnSecret(deps, owner, owner?.spec.secretRef, "spec.secretRef", signal);
  const isPublicOnly = ({ protocol, host }: Address, root: Address) =>
    deps.isRestricted && !(owner && protocol === root.protocol && host === root.host);
  const { artifacts, workDir, allowFile, checkSubmodule, authorize } = deps;
  const context = { artifacts, workDir, allowFile, isPublicOnly, checkSubmodule, authorize };
  const stored = revision && digest ? { revision, digest, message: "", sameSpec, sameKeys: true } : undefined;
  for (const ref of listRefs(isPinned ? version : reference)) {
    const spec = { url, ref, verify, recurseSubmodules: !skipSubmodules };
    try {
      const found = await deps.githubApps.withLogin(
        secret,
        url,
        signal,
        (login) => fetchSource(spec, { login, keys }, stored, context, signal),
      );
      const { commit } = parseRevision(found.revision);
      return { version: commit, revision: isPinned && revision || found.revision, digest: found.digest };
    } catch (error) {
      if (!(error instanceof SourceFailure) || error.reason !== "RefNotFound" || error.cause) throw error;
    }
  }
  const ref = isPinned ? version : reference;
  const detail = `the repository has no branch, tag or full commit hash "${ref}"; correct ?ref= in the kustomization`;
  throw new SourceFailure("RefNotFound", `Cannot fetch: ${detail}`);
}

/** Returns the meanings of a ref. As in `git fetch`, a tag takes precedence over a branch. */
function listRefs(ref: string): NonNullable<GitRepositorySpec["ref"]>[] {
  if (isCommit(ref)) return [{ commit: ref }];
  if (ref === "HEAD") return [{}];
  if (ref.startsWith("refs/")) return [{ name: ref }];
  return [{ tag: ref }, { branch: ref }, ...ref.includes("/") ? [{ name: `refs/${ref}` }] : []];
}

/** Fetches a file. A `Resource` must contain Kubernetes objects. @throws SourceFailure */
export async function fetchFile(
  deps: RemoteDeps,
  dependency: MissingDependency,
  owner: GitRepository | HelmRegistry | undefined,
  signal: AbortSignal,
): Promise<FetchedArtifact> {
  const { type, name, repository, reference, query } = dependency;
  const url = new URL(repository + (query ?? ""));
  if (reference !== "" && query === undefined) {
    throw new SourceFailure(
      "FetchFailed",
      "Cannot fetch: the URL's query is not known until the kustomization is read",
    );
  }
  const secret = await readOwnSecret(deps, owner, owner?.spec.secretRef, "spec.secretRef", signal);
  const data = await deps.githubApps.withLogin(secret, owner?.spec.url ?? repository, signal, async (login) => {
    const credentials = readCredentials(new SecretValues(login), { host: url.host, path: url.pathname.slice(1) });
    const authorization = formatAuthorization(credentials);
    const http = new HttpClient(url.origin, credentials, { ...deps.limits, publicOnly: deps.isRestricted && !owner });
    try {
      const response = await http.send(url, { authorization, signal });
      await requireOk(response, name);
      const body = await readBody(response, MAX_FILE_BYTES, name);
      const isWebPage = /^\s*<(!doctype html|html)/i.test(new TextDecoder().decode(body.subarray(0, 256)));
      if (type === "Resource" ? hasObjects(body) : !isWebPage || /\.html?$/.test(name)) return body;
      const detail = `${url.host} did not return a manifest, but possibly a web page; use the URL of the raw file`;
      throw new SourceFailure("InvalidArtifact", `Cannot fetch ${name}: ${detail}`);
    } finally {
      http.close();
    }
  }).catch((error) => {
    if (!(error instanceof SourceFailure) || error.reason !== "HostNotAllowed") throw error;
    const detail = "it is not a public HTTPS server, or it redirects to a server that is not; " +
      "to allow it, create a GitRepository or HelmRegistry whose URL is a prefix of this URL";
    throw new SourceFailure("HostNotAllowed", `Cannot fetch from ${url.host}: ${detail}`);
  });
  async function* listEntries(): AsyncGenerator<NewEntry> {
    yield { path: getDownloadPath(dependency), executable: false, data };
  }
  return { revision: `sha256:${sha256(data)}`, digest: await deps.artifacts.putEntries(listEntries()) };
}

function hasObjects(data: Uint8Array): boolean {
  const documents = tryParseDocuments(tryDecodeText(data) ?? "") ?? [];
  return documents.some((value) => isObject(value) && typeof value.kind === "string");
}

export async function readOwnSecret(
  { client }: RemoteDeps,
  owner: GitRepository | HelmRegistry | undefined,
  ref: { name: string } | undefined,
  field: string,
  signal: AbortSignal,
): Promise<Secret | undefined> {
  return ref && await readSecret(client, { namespace: owner?.metadata.namespace ?? "", ...ref }, field, signal);
}
