/** Formats names, versions, reasons and messages. @module */
import { shortenCommits } from "../../../../../shared/base/format/mod.ts";
import { HUB_CLUSTER } from "../../../../../shared/api/browser/mod.ts";
import { splitAtReferences } from "./phrases.ts";

/** Shortens the hash in a revision such as `main@sha1:…`, also within a message. */
export function abbreviateRevision(revision: string): string {
  return shortenCommits(revision).replace(/(?<=^|@| of )sha\d+:([0-9a-f]{7})[0-9a-f]+/g, "$1");
}

export { shortenCommits };

/** The maximum length of a problem's message in a list. It is long enough for a message with a full image reference. */
export const MAX_CAUSE_LENGTH = 360;

/**
 * Returns the commit hash in a revision such as `main@sha1:HASH` or a bare `HASH`, or undefined if it has none.
 * @param isGit whether the source is a GitRepository. If not, a `sha256:` hash is an artifact's digest, not a commit.
 */
export function parseVersionCommit(revision: string, isGit = false): string | undefined {
  const [, algorithm, hash] = /^(?:(?:.*@)?(sha\d+):)?([0-9a-f]{7,})$/.exec(revision) ?? [];
  return isGit || algorithm !== "sha256" ? hash : undefined;
}

/**
 * Shortens a revision for display. A Git revision becomes a hash of seven characters, and a chart, an OCI artifact or
 * an image becomes its version. A tag that is not a version number keeps a short digest, as in `latest@3f9a1c0`.
 */
export function formatVersion(revision: string): string {
  const commit = parseVersionCommit(revision);
  if (commit) return commit.slice(0, 7);
  const [, name, hash] = /^(?:(.*)@)?sha\d+:([0-9a-f]{7})[0-9a-f]*$/.exec(revision) ?? [];
  if (!name) return hash ?? revision;
  const short = name.replace(/^.*\//, "");
  return /(^|:)v?\d+\.\d/.test(short) ? short : `${short}@${hash}`;
}

const REASONS: Partial<Record<string, string>> = {
  EmptyRender: "No manifests",
  RenderFailed: "Rendering failed",
  SlowRender: "Slow rendering",
  Suspended: "Paused",
  SpecChange: "Settings changed",
  NewRevision: "New version",
  ObserveOnly: "Only observed",
  NotGranted: "Access not granted",
};

/** Matches the Kubernetes reasons that are shown unchanged, because users search for exactly this spelling. */
const KUBERNETES_REASON = /BackOff$|^(OOMKilled|ErrImage|CreateContainer)/;

/** Returns "Waiting for approval" for `WaitingForApproval`. */
export function formatReason(reason: string): string {
  if (Object.hasOwn(REASONS, reason)) return REASONS[reason]!;
  if (KUBERNETES_REASON.test(reason) || !/^\w+$/.test(reason)) return reason;
  return reason.split(/(?<=[a-z\d])(?=[A-Z])(?<!Config(?=Map)|(?:Release|Replica)(?=Set))|(?<=[A-Z])(?=[A-Z][a-z])/)
    .map((word, index) => index > 0 && /^[A-Z][a-z]+$/.test(word) ? word.toLowerCase() : word).join(" ");
}

/** Matches an RFC 3339 time. The capture group makes `split` keep the time in its result. */
export const TIMESTAMP = /\b(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d))/g;

/** Returns a time such as "Jan 8, 3:04 PM UTC" in the browser's zone. Unlike "in 3h", it fits after "until" or "at". */
export function formatLocalTime(at: string): string {
  const date = new Date(at);
  if (Number.isNaN(date.getTime())) return at;
  return date.toLocaleString("en", {
    year: date.getFullYear() === new Date().getFullYear() ? undefined : "numeric",
    month: "short",
    day: "numeric",
    hour: "numeric",
    minute: "2-digit",
    timeZoneName: "short",
  });
}

/**
 * Rewords a controller's message for the UI, and cuts its commit hashes to seven characters. For example, "run convoy
 * restart" becomes "choose Restart".
 * @param keepsDigests whether to leave the digests of images and charts at full length, instead of cutting them too
 */
export function shortenHashes(text: string, keepsDigests = false): string {
  const short = splitAtReferences(text).map((part, index) =>
    index % 2 === 1 && parseVersionCommit(part)?.slice(0, 7) || part
  ).join("");
  return keepsDigests ? short : abbreviateRevision(short);
}

/**
 * Returns a controller's message as plain text, with the UI's wording, local times and short hashes. Use it where the
 * `<Message>` component does not fit, such as in a tooltip or a label.
 */
export function formatMessage(text: string, keepsDigests = false): string {
  return shortenHashes(text, keepsDigests).replace(TIMESTAMP, formatLocalTime);
}

export function formatCluster(name: string): string {
  return name === HUB_CLUSTER ? "Convoy itself" : name;
}

export function formatObject(
  { kind, namespace, name }: { kind?: string | undefined; namespace?: string | undefined; name: string },
): string {
  return `${kind ?? ""} ${namespace ? `${namespace}/` : ""}${name}`.trim();
}

export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
