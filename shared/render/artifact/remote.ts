/** The client side of the artifact endpoint. @module */
import { HttpSession } from "../../base/net/mod.ts";
import { type Sink, unpackTar } from "./archive.ts";
import type { ArtifactRef } from "./contract.ts";
import { ArtifactError } from "./error.ts";
import type { ArtifactLimits } from "./limits.ts";
import { Tree, type TreeChanges, type TreeEntry } from "./tree.ts";

const FETCH_TIMEOUT_MS = 300_000;
/** The address of a deleted pod often drops packets instead of refusing the connection. */
const RESPONSE_TIMEOUT_MS = 10_000;

/**
 * In a request, lists the digests that the client has. In a response, names the one that the archive is relative to.
 * Without it, a response has the complete artifact.
 */
export const BASE_HEADER = "convoy-artifact-base";
/** The directories of an archive of changes. */
const WRITTEN = "+/";
const REMOVED = "-/";

/** Returns the entries of an archive of changes. A removed path is a symlink, which needs no content. */
export function toChangeEntries({ written, removed }: TreeChanges): TreeEntry[] {
  return [
    ...written.map((entry) => ({ ...entry, path: WRITTEN + entry.path })),
    ...removed.map((path): TreeEntry => ({ path: REMOVED + path, mode: "120000", sha256: "", size: 1, link: "." })),
  ];
}

function fromChangeEntries(entries: readonly TreeEntry[]): TreeChanges {
  const listUnder = (prefix: string): TreeEntry[] =>
    entries.filter(({ path }) => path.startsWith(prefix)).map((e) => ({ ...e, path: e.path.slice(prefix.length) }));
  return { written: listUnder(WRITTEN), removed: listUnder(REMOVED).map(({ path }) => path) };
}

export interface FetchOptions {
  /** Returns the artifact access key, or undefined if it has not been created. */
  accessKey?: () => Promise<string | undefined>;
  /** Cancels all downloads. */
  signal?: AbortSignal;
}

/**
 * Downloads an artifact from the process that stores it, never through a proxy. The caller must verify the digest.
 * @param bases stored trees by digest. If one is similar, only the changes are downloaded.
 * @throws ArtifactError if the artifact has no URL or the download fails
 */
export async function fetchTree(
  ref: ArtifactRef,
  bases: ReadonlyMap<string, Tree>,
  limits: ArtifactLimits,
  sink: Sink,
  options: FetchOptions,
): Promise<Tree> {
  const session = new HttpSession({ direct: true });
  try {
    const { headers, body } = await requestArchive(session, ref, [...bases.keys()], options);
    const entries = await unpackTar(body!, sink, { limits, links: "any" });
    const base = bases.get(headers.get(BASE_HEADER) ?? "");
    return base ? base.with(fromChangeEntries(entries)) : Tree.from(entries);
  } finally {
    session.close();
  }
}

async function requestArchive(
  session: HttpSession,
  ref: ArtifactRef,
  bases: readonly string[],
  options: FetchOptions,
): Promise<Response> {
  const prefix = `Cannot fetch the artifact ${ref.revision}`;
  if (!ref.url) {
    throw new ArtifactError("NotFound", `${prefix}: it is not stored locally and its source reports no URL`);
  }
  const url = URL.parse(ref.url);
  if (!url || !/^https?:$/.test(url.protocol)) {
    throw new ArtifactError("FetchFailed", `${prefix}: its URL must use http or https`);
  }
  const { host } = url;
  const key = await options.accessKey?.();
  const silent = new AbortController();
  const timer = setTimeout(() => silent.abort(), RESPONSE_TIMEOUT_MS);
  let response: Response;
  try {
    response = await session.send(url, {
      headers: { [BASE_HEADER]: bases.join(), ...key ? { authorization: `Bearer ${key}` } : {} },
      signal: AbortSignal.any([silent.signal, AbortSignal.timeout(FETCH_TIMEOUT_MS), options.signal ?? []].flat()),
    }).finally(() => clearTimeout(timer));
  } catch (error) {
    const reason = error instanceof DOMException ? "the request timed out" : "the connection failed";
    throw new ArtifactError(
      "FetchFailed",
      `${prefix} from ${host}: ${reason}; check that the source controller is running`,
      { cause: error },
    );
  }
  if (response.status !== 200 || !response.body) {
    await response.body?.cancel();
    const hint = response.status === 401
      ? "this process and the source controller use different keys from Secret convoy-artifacts"
      : response.status === 404
      ? "the artifact is not stored there; see the source controller's log"
      : "expected HTTP 200";
    throw new ArtifactError("FetchFailed", `${prefix} from ${host}: HTTP ${response.status}; ${hint}`);
  }
  return response;
}
