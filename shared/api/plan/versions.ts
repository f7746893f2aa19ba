/** Words the commits and versions of a report. @module */
import { formatCount, formatNames, formatObjectRef } from "../../base/format/mod.ts";
import type { ChangedVersion, VersionLabels } from "./report.ts";

/** Up to this length, an image is easier to read if both sides have its name. */
const SHORT_IMAGE_LENGTH = 20;
const MAX_LABELS = 6;

export function formatVersions({ from = "(none)", to = "(none)" }: Omit<ChangedVersion, "name">): string {
  return `${from} -> ${to}`;
}

/** Returns a text such as `ghcr.io/acme/web:1.4@sha256:1a2b3c4d5e6f -> 1.5@sha256:6f5e4d3c2b1a`. */
export function formatImageChange(change: Omit<ChangedVersion, "name">): string {
  const [from, to] = [change.from, change.to].map((image) => image?.replace(/(@sha\d+:\w{12})\w+$/, "$1"));
  if (from === to) return formatVersions(change);
  const [before, after] = [from, to].map((image) => /^([^@]+?)[:@]([^/]+)$/.exec(image ?? ""));
  const omitsName = after && after[0].length > SHORT_IMAGE_LENGTH && after[1] === before?.[1];
  return formatVersions({ from, to: omitsName ? after[2] : to });
}

/** Returns the abbreviated hash of a commit or of a Git revision. */
export function shortenCommit(revision: string): string {
  return revision.replace(/^(?:.*sha\d+:)?([0-9a-f]{8})[0-9a-f]{32,}$/, "$1");
}

export function describeVersionLabels({ changes, objects, workloads }: VersionLabels): string {
  const list = formatNames(changes.map((change) => `${change.name}: ${formatVersions(change)}`), MAX_LABELS);
  const text = `Version labels change on ${formatCount(objects, "object")} (${list})`;
  if (workloads.length === 0) return text;
  return `${text}, including the Pod template of ${formatNames(workloads.map(formatObjectRef), 3)}`;
}
