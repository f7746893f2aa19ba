/** Recognizes the differences that come from the suffix which Flux appends to the version of a chart. @module */
import type { Release } from "../../api/mod.ts";
import { type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import type { Pattern, Step } from "./path.ts";
import type { Unstructured } from "../../kube/client/mod.ts";

/**
 * Matches the suffix that Flux appends to a chart's version, as in `1.2.3+0123456789ab`. It consists of `+` and the
 * start of a digest or a commit hash. In a label, `_` replaces the `+`.
 */
const REVISION = /(?<=\d\.\d+\.\d+(?:-[\w.-]{1,40})?)[+_][0-9a-f]{12}(?:\.\d+)?\b/g;
/**
 * Like `REVISION`, but also matches a suffix such as `+3`. For a chart with `valuesFiles`, Flux can append the
 * generation of its HelmChart object.
 */
const GENERATION = /(?<=\d\.\d+\.\d+(?:-[\w.-]{1,40})?)[+_](?:[0-9a-f]{12}(?:\.\d+)?|\d+)\b/g;
const CHECKSUM = /^[0-9a-f]{64}$/;
/** Maps a kind to the immutable field of its `spec` that can contain the chart's labels. */
const IMMUTABLE_TEMPLATES = new Map([["batch/v1 Job", "template"], ["apps/v1 StatefulSet", "volumeClaimTemplates"]]);

type Same = (path: readonly Step[], live: JsonValue, desired: JsonValue) => boolean;

/**
 * Returns a function that tells whether a live and a desired value differ only because of Flux's suffix on the chart
 * version. This applies only to a Release that observes a HelmRelease. For any other Release, returns undefined.
 *
 * The function also accepts a different checksum, as in the annotation `checksum/config`, because the hashed ConfigMap
 * has the suffix in its labels. A real change of that ConfigMap is still reported, as drift of the ConfigMap itself.
 */
export function compareWithoutSuffix(release: Release, object: Unstructured): Same | undefined {
  return release.spec.observeOnly ? createComparison(release, object) : undefined;
}

/**
 * Returns the paths of the immutable fields, such as labels in a Job's Pod template, that differ only by Flux's suffix
 * on the chart version. They keep the suffix after Convoy takes over from Flux, because the API server cannot change
 * them.
 */
export function listImmutableSuffixes(release: Release, desired: Unstructured, live: Unstructured): Pattern[] {
  const field = IMMUTABLE_TEMPLATES.get(`${desired.apiVersion} ${desired.kind}`);
  const isSame = field && createComparison(release, live);
  if (!isSame) return [];
  const visit = (path: string[], current: JsonValue | undefined, wanted: JsonValue | undefined): Pattern[] => {
    if (typeof current === "string" && typeof wanted === "string") {
      const isKept = current !== wanted && isSame(path.map((key) => ({ key })), current, wanted);
      return isKept ? [path.map((name) => ({ name }))] : [];
    }
    if (!current || !wanted || typeof current !== "object" || typeof wanted !== "object") return [];
    return Object.entries(wanted).flatMap(([key, value]) => visit([...path, key], Reflect.get(current, key), value));
  };
  return visit(["spec", field], getField(live, "spec", field), getField(desired, "spec", field));
}

function createComparison({ spec }: Release, object: Unstructured): Same | undefined {
  if (spec.convertedFrom?.kind !== "HelmRelease") return undefined;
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
