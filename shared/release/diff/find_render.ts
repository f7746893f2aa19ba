/** Resolves a user-supplied reference to one of a Release's Renders, and loads it. @module */
import { GROUP, type Release, removeImageName } from "../../api/mod.ts";
import { describeMissingPreview, readAwaitedRevision } from "../../api/preview/mod.ts";
import { failure, type KubeClient, type StatusError } from "../../kube/client/mod.ts";
import { getRender, RenderStoreError, type StoredRender } from "../../render/pipeline/mod.ts";

export interface RetainedRender {
  renderRef: string;
  /** The source revision, or "" if the Release status does not record it. */
  revision: string;
  valuesRevision?: string | undefined;
  images?: Record<string, string> | undefined;
}

/** Minimum length of an abbreviated digest or commit hash. */
const MIN_PREFIX_LENGTH = 4;
const MAX_LISTED = 5;

/**
 * Resolves `ref` against the Release status. `ref` is `applied` or "" (the last fully applied Render), `latest` (the
 * last one whose rollout started), `previous` (the one before `applied`), `next`, a Render name or digest, or a
 * revision or the tag of a followed image (its newest Render).
 * Digests and commit hashes may be abbreviated. The preview of a ReleaseSet's revision is
 * `next` if no other Render is pending.
 * @throws StatusError 404 if nothing matches, 400 if a prefix is ambiguous
 */
export function findRender(release: Release, ref: string): RetainedRender {
  const renders = release.status?.renders ?? [];
  const applied = release.status?.renderRef;
  if (ref === "" || ref === "applied") {
    if (applied === undefined) throw notFound(release, "no Render has been fully applied yet");
    return { renderRef: applied, revision: renders.find((r) => r.renderRef === applied)?.revision ?? "" };
  }
  if (ref === "latest" || ref === "previous") {
    const index = ref === "latest" ? renders.length - 1 : renders.findIndex((r) => r.renderRef === applied) - 1;
    if (!renders[index]) throw notFound(release, `there is no ${ref} Render`);
    return renders[index];
  }
  const next = release.status?.next;
  const awaited = readAwaitedRevision(release);
  const { renderRef, revision = "", valuesRevision, images } = awaited?.preview ?? {};
  const preview = renderRef === undefined ? undefined : { renderRef, revision, valuesRevision, images };
  const missing = awaited && !preview ? describeMissingPreview(awaited) : undefined;
  if (ref === "next") {
    const pending = next ?? preview;
    if (!pending) throw notFound(release, missing ?? "no Render is pending (status.next is not set)");
    return pending;
  }
  // The preview comes first, so that a revision selects a Render that can be pinned if it has one.
  const all: RetainedRender[] = [preview ?? [], renders, next ?? []].flat();
  const digest = ref.replace(/^sha256[-:]/, "");
  const matches = digest.length < MIN_PREFIX_LENGTH
    ? []
    : all.filter((r) => r.renderRef.startsWith(`sha256-${digest}`));
  // After a rollback, the pending Render is also a retained one.
  const count = new Set(matches.map((r) => r.renderRef)).size;
  if (count > 1) {
    throw failure(400, "BadRequest", `${JSON.stringify(ref)} matches ${count} Renders: use a longer prefix`);
  }
  const commits = new Set(all.map((r) => parseHash(r.revision)).filter((hash) => hash?.startsWith(ref)));
  if (count === 0 && ref.length >= MIN_PREFIX_LENGTH && commits.size > 1) {
    throw failure(400, "BadRequest", `${JSON.stringify(ref)} matches ${commits.size} revisions: use a longer prefix`);
  }
  const found = matches[0] ?? all.findLast((r) => matchesRevision(r.revision, ref)) ??
    all.findLast((r) => r.valuesRevision !== undefined && matchesRevision(r.valuesRevision, ref)) ??
    all.findLast((r) =>
      Object.values(r.images ?? {}).some((image) => image === ref || matchesRevision(removeImageName(image), ref))
    );
  if (!found) {
    throw notFound(release, `nothing matches ${JSON.stringify(ref.slice(0, 253))}${missing ? `, and ${missing}` : ""}`);
  }
  return found;
}

function parseHash(revision: string): string | undefined {
  return /(?:sha1|sha256):([0-9a-f]+)$/.exec(revision)?.[1];
}

function matchesRevision(revision: string, ref: string): boolean {
  const hash = parseHash(revision);
  const [name] = revision.split("@");
  return revision === ref || name === ref || (ref.length >= MIN_PREFIX_LENGTH && hash?.startsWith(ref) === true);
}

function notFound({ metadata: { name }, status }: Release, detail: string): StatusError {
  const renders = status?.renders ?? [];
  const listed = renders.slice(-MAX_LISTED).map((r) => `${r.renderRef.slice(0, 19)} (${r.revision})`).join(", ");
  const list = renders.length > 0
    ? `; retained Renders ${renders.length > MAX_LISTED ? "include" : "are"} ${listed}`
    : "";
  return failure(404, "NotFound", `Release "${name}" has no such Render: ${detail}${list}`, {
    name,
    group: GROUP,
    kind: "releases",
  });
}

/** Loads a Render's objects. @throws StatusError 404 if the Render was deleted, 500 if it is corrupt */
export async function readRender(
  client: KubeClient,
  release: Release,
  { renderRef }: RetainedRender,
): Promise<StoredRender> {
  try {
    const found = await getRender(client, release.metadata.namespace ?? "", renderRef);
    // Permission to read one Release must not expose the Renders of another.
    if (found.release !== release.metadata.name) throw notFound(release, `${renderRef} belongs to another Release`);
    return found;
  } catch (error) {
    if (!(error instanceof RenderStoreError)) throw error;
    if (error.problem === "NotFound") throw notFound(release, `${renderRef} is no longer stored`);
    throw failure(500, "InternalError", error.message);
  }
}
