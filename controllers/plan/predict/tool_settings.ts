/**
 * Shows changed settings in a followed repository as a diff of the Argo CD or Flux objects, because users edit those
 * and not the converted Releases.
 * @module
 */
import { formatOrigin, type Release } from "../../../shared/api/mod.ts";
import { equalJson, isObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { findCredential, maskCredentials } from "../../../shared/convert/credentials.ts";
import type { ConvertedRepository } from "../../../shared/convert/follow/convert_repository.ts";
import { getObjectKey, type InputObject } from "../../../shared/convert/objects.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { CREDENTIAL_KEY, recordLookupSpans } from "../../../shared/masking/mod.ts";
import { compareRenders, toReportDiff, type UnformattedDiff } from "../../../shared/release/diff/mod.ts";

const TOOL_API = /(\.fluxcd\.io|^argoproj\.io)\//;

export interface SettingsEdit {
  from: Unstructured;
  to: Unstructured;
  /** The file that defines the object. It is empty if the object is not in Git. */
  file: string;
}

/**
 * Returns the Argo CD or Flux objects that exist before and after the change, and differ. It omits added and removed
 * applications, because the plan shows those as added and removed Releases. It also omits the Applications of an edited
 * ApplicationSet, because their diffs would only repeat the diff of the ApplicationSet.
 */
export function listSettingsEdits(base: ConvertedRepository, merged: ConvertedRepository): SettingsEdit[] {
  const before = indexSettings(base);
  const edited = new Map(
    [...indexSettings(merged)].filter(([key, { object }]) => !equalJson(before.get(key)?.object ?? object, object)),
  );
  return [...edited].flatMap(([key, { object, location, parent }]) => {
    if (parent?.object.kind === "ApplicationSet" && edited.has(getObjectKey(parent.object))) return [];
    const [from, to] = [before.get(key)!.object, object] as unknown as [Unstructured, Unstructured];
    return { from, to, file: location.replace(/:\d+$/, "") };
  });
}

/**
 * Returns the repository's Argo CD or Flux objects by key. It omits two groups:
 * - Objects that failed to convert, because they may contain a credential.
 * - Objects whose parent application cannot be built at this commit. Convoy takes them from an earlier commit.
 */
function indexSettings({ following }: ConvertedRepository): Map<string, InputObject> {
  const known = following.report.all.values().filter(({ error, from: { object, parent } }) =>
    error === undefined && TOOL_API.test(String(object.apiVersion)) &&
    !(parent && following.isRecalled(getObjectKey(parent.object)))
  );
  return new Map(known.map(({ from }) => [getObjectKey(from.object), from]));
}

export function toSettingsDiff(root: Release, edits: readonly SettingsEdit[]): UnformattedDiff | undefined {
  if (edits.length === 0) return undefined;
  const credentials = edits.flatMap(({ from, to }) => listCredentials([from, to] as unknown as JsonValue, ""));
  const toSide = (objects: Unstructured[], label: string) => ({
    objects,
    hiddenSpans: recordLookupSpans(objects, credentials),
    origin: {},
    label,
  });
  const content = compareRenders(
    root,
    toSide(edits.map(({ from }) => from), "base"),
    toSide(edits.map(({ to }) => to), "merged"),
  );
  const files = new Map(edits.map(({ to: { kind, metadata: { namespace = "", name } }, file }) => [
    formatOrigin({ kind, namespace, name }),
    file,
  ]));
  return toReportDiff({ ...content, isStrict: false }, { withSections: true, files });
}

/**
 * Lists the lines of a value that look confidential and must be masked. A chart can put an inline value into a Secret,
 * and this diff must not show what the Secret's diff hides.
 */
function listCredentials(value: JsonValue, key: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listCredentials(item, key));
  if (isObject(value)) {
    // A Helm parameter has its key in `name`.
    return Object.entries(value).flatMap(([field, item]) =>
      listCredentials(item, field === "value" ? String(value["name"]) : field)
    );
  }
  if (value === null || typeof value === "boolean") return [];
  const text = String(value);
  const isHidden = isCredentialKey(key) || findCredential(text, "text") !== undefined ||
    /ENC\[|-----BEGIN [A-Z ]*PRIVATE KEY/.test(text) || (/^(url|repoURL)$/.test(key) && maskCredentials(text) !== text);
  // A string can hold a whole values file, so also check the key of each line.
  return text.split("\n").filter((line) => isHidden || isCredentialKey(/^\s*([\w.-]+): +\S/.exec(line)?.[1] ?? ""));
}

/** Whether the key suggests a credential. Keys such as `existingSecret` do not, because they only name a Secret. */
function isCredentialKey(key: string): boolean {
  return CREDENTIAL_KEY.test(key) && !/existing/i.test(key);
}
