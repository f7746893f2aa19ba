/** Presents where a converted Release comes from, and its last change. @module */
import { type ConvertedFrom, formatOrigin } from "../kinds/release_conversion.ts";
import type { Release } from "../kinds/types.ts";
import { OWNER_LABEL } from "../metadata_keys.ts";

export const TOOL_NAMES: Record<ConvertedFrom["tool"], string> = { ArgoCD: "Argo CD", Flux: "Flux" };

/** The reason of `InSync` while the cluster rejects a manifest that the other tool deploys. */
export const MANIFEST_REJECTED = "ManifestRejected";

/** The API groups of the tools' objects that deploy, by kind. */
export const DEPLOYER_GROUPS: ReadonlyMap<string, string> = new Map([
  ["Application", "argoproj.io"],
  ["Kustomization", "kustomize.toolkit.fluxcd.io"],
  ["HelmRelease", "helm.toolkit.fluxcd.io"],
]);

/** Reverses {@link formatOrigin}. */
export function parseOrigin(text: string): Pick<ConvertedFrom, "kind" | "namespace" | "name"> | undefined {
  const [, kind = "", namespace = "", name] = /^(\S+) ([^/]*)\/(.+)$/.exec(text) ?? [];
  return name === undefined ? undefined : { kind, namespace, name };
}

export function describeOrigin(from: ConvertedFrom): string {
  const { tool, file, parents: [parent] = [] } = from;
  return `${TOOL_NAMES[tool]} ${formatOrigin(from)}${file ? ` in ${file}` : ""}${parent ? `, from ${parent}` : ""}`;
}

/** Returns why the object cannot be converted, with its file. */
export function describeConversionError({ spec }: Pick<Release, "spec">): string | undefined {
  const { error, file } = spec.convertedFrom ?? {};
  return error !== undefined && file && !error.includes(file) ? `${file}: ${error}` : error;
}

export interface LastChange {
  time: string;
  revision?: string | undefined;
  author?: string | undefined;
  subject?: string | undefined;
}

/** Returns the last rollout, or for an observing Release the last change of its Render. */
export function readLastChange({ status }: Release): LastChange | undefined {
  const { observedSince, next, history } = status ?? {};
  if (observedSince) {
    return next && { time: next.time, revision: next.changedBy?.revision, ...next.changedBy?.commit };
  }
  const last = history?.at(-1);
  if (!last) return undefined;
  const { revision, commit } = last.changedBy ?? last;
  // A request, such as a rollback, is its user's change. A parent only passes a commit on.
  const isRequest = last.by !== undefined && !last.by.startsWith("system:");
  return isRequest || !commit
    ? { time: last.startedAt, author: isRequest ? last.by : undefined, subject: last.trigger }
    : { time: last.startedAt, revision, ...commit };
}

/** Whether one Release reports that a parent cannot be built, so that the other, which Convoy deploys, keeps an old spec. */
export function withholdsSpec(failing: Release, switched: Release): boolean {
  const { convertedFrom } = failing.spec;
  return convertedFrom?.error !== undefined && !switched.spec.observeOnly &&
    failing.metadata.labels?.[OWNER_LABEL] === switched.metadata.labels?.[OWNER_LABEL] &&
    switched.spec.convertedFrom?.parents?.includes(formatOrigin(convertedFrom)) === true;
}
