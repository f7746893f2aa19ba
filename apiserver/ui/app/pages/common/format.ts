/** Formats names and revisions. @module */
import { shortenCommits } from "../../../../../shared/base/format/mod.ts";
import { HUB_CLUSTER } from "../../../../../shared/api/browser/mod.ts";

/** Shortens the hash in a revision such as `main@sha1:…`, also within a message. */
export function abbreviateRevision(revision: string): string {
  return shortenCommits(revision).replace(/(?<=^|@| of )sha\d+:([0-9a-f]{7})[0-9a-f]+/g, "$1");
}

export { shortenCommits };

export function formatCluster(name: string): string {
  return name === HUB_CLUSTER ? "Convoy itself" : name;
}

export function formatRenderRef(renderRef: string): string {
  return renderRef.replace(/^sha256-/, "").slice(0, 8);
}

export function formatObject(
  { kind, namespace, name }: { kind?: string | undefined; namespace?: string | undefined; name: string },
): string {
  return `${kind ?? ""} ${namespace ? `${namespace}/` : ""}${name}`.trim();
}

export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
