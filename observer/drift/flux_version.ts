/** Recognizes the differences that come from the suffix which Flux appends to the version of a chart. @module */
import type { Release } from "../../shared/api/mod.ts";
import { type JsonValue, stringifyJson } from "../../shared/base/json/mod.ts";
import type { Step } from "../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";

/** The start of a digest or a commit. A label has `_` instead of `+`. */
const REVISION = /(?<=\d\.\d+\.\d+(?:-[\w.-]{1,40})?)[+_][0-9a-f]{12}(?:\.\d+)?\b/g;
/** With `valuesFiles`, the suffix can also be the generation of the HelmChart. */
const GENERATION = /(?<=\d\.\d+\.\d+(?:-[\w.-]{1,40})?)[+_](?:[0-9a-f]{12}(?:\.\d+)?|\d+)\b/g;
const CHECKSUM = /^[0-9a-f]{64}$/;

type Same = (path: readonly Step[], live: JsonValue, desired: JsonValue) => boolean;

/**
 * Returns whether two values differ only through the suffix, while Flux deploys the chart. A checksum of another manifest
 * covers that one's labels, so it differs too. A real change of that manifest shows in its own object.
 */
export function compareWithoutSuffix({ spec }: Release, object: Unstructured): Same | undefined {
  if (!spec.observeOnly || spec.convertedFrom?.kind !== "HelmRelease") return undefined;
  const suffix = spec.render.helm?.valuesFiles ? GENERATION : REVISION;
  const remove = (value: JsonValue): string => stringifyJson(value).replace(suffix, "");
  const metadata = (object.metadata.labels ?? {}) as JsonValue;
  const hasSuffix = remove(metadata) !== stringifyJson(metadata);
  return (path, live, desired) => {
    const parent = path.at(-2);
    const isChecksum = parent !== undefined && "key" in parent && parent.key === "annotations" &&
      CHECKSUM.test(String(live)) && CHECKSUM.test(String(desired));
    return (hasSuffix && isChecksum) || remove(live) === stringifyJson(desired);
  };
}
