/** Finds the fields of `spec.render` that have no effect. They cause warnings, so that existing Releases keep deploying. @module */
import { type ReleaseSpec, VARIABLE_NAME } from "../../../api/mod.ts";
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../../cluster/apply/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import type { CollectedFiles } from "./collect_files.ts";
import { createProblem, type RenderProblem } from "../common/error.ts";
import { isChartFile } from "../kustomize/kustomize_charts.ts";
import { isInValuesRepository } from "../helm/values_files.ts";
import { getGroupVersionKind, hookPhases, runsToCompletion } from "../annotations/hooks.ts";
import { own, type Wording, words } from "../wording.ts";

type Settings = Partial<ReleaseSpec["render"]>;
type Overlay = NonNullable<Settings["kustomize"]>;

const CONTENTS = { Manifests: "plain manifests", Kustomize: "a kustomization", Helm: "a chart" } as const;

/** Returns a warning for each field that does not apply to these files. */
export function findIgnoredSettings(settings: Settings, collected: CollectedFiles): RenderProblem[] {
  const { recurse, helm, jsonnet, substitute, commonLabels = {}, commonAnnotations = {} } = settings;
  const { type } = collected;
  const notes: RenderProblem[] = [];
  const report = (field: string, cause: string, fix?: string): number => notes.push(createNote(field, own(cause), fix));
  const wrongType = `the source path contains ${CONTENTS[type]}`;
  const correctPath = "remove it, or correct the source path";
  const isForAnyType = coversAnyType(settings);
  if (type !== "Manifests" && recurse === false && !isForAnyType) report("recurse", wrongType);
  // An import that cannot see the files enables Jsonnet in case there is some.
  if (jsonnet && (isSet(jsonnet) || !isForAnyType && settings.type !== "Manifests")) {
    if (type !== "Manifests") report("jsonnet", wrongType, "remove it, or set render.type: Manifests");
    else if (!collected.jsonnet) report("jsonnet", "no .jsonnet file is selected");
  }
  if (type !== "Helm") {
    const built = type === "Kustomize" ? collected.job : collected.postRender;
    for (const [field, value] of Object.entries(helm ?? {})) {
      // A ReleaseSet sets the name for any source. It also identifies the application when a Release is renamed.
      if (field === "releaseName") continue;
      // The output of any renderer can have Helm's test hooks.
      if (field === "runTests") continue;
      if (isForAnyType && (field === "upgradeCRDs" || field === "keepGenerated")) continue;
      // Do not warn about `keepGenerated` if `restartOnConfigChange` is set too. Up to version 0.5.0, `convoy create`
      // set both, whatever the source's type.
      if (field === "keepGenerated" && settings.restartOnConfigChange) continue;
      // Do not warn if the Release was converted from an Argo CD Application. The conversion sets `keepGenerated` in
      // case the kustomization has charts.
      if (field === "keepGenerated" && settings.argocd) continue;
      // Generated values are also preserved for the charts of a kustomization.
      if (field === "keepGenerated" && built?.files.some(isChartFile)) continue;
      if (field === "includeCRDs" ? value === false : isSet(value)) report(`helm.${field}`, wrongType, correctPath);
    }
  } else {
    if (helm?.valuesRepository && !helm.valuesFiles?.some(isInValuesRepository)) {
      report("helm.valuesRepository", "no entry of helm.valuesFiles starts with $values/", "remove it, or add one");
    }
    if (helm?.upgradeCRDs && helm.includeCRDs === false) report("helm.upgradeCRDs", "helm.includeCRDs is false");
  }
  if (substitute?.target === "Values" && (type !== "Helm" || !isSet(helm?.values))) {
    const cause = `its target is Values, but ${type === "Helm" ? "helm.values is empty" : wrongType}`;
    report("substitute", cause, "remove it, or set substitute.target: Objects");
  }
  for (const name of Object.keys(substitute?.variables ?? {}).filter((name) => !new RegExp(VARIABLE_NAME).test(name))) {
    const field = `substitute.variables[${JSON.stringify(name.slice(0, 80))}]`;
    report(field, "a name must consist of letters, digits and _, and not start with a digit", "rename it");
  }
  if (Object.hasOwn(commonLabels, OWNER_LABEL)) report(`commonLabels["${OWNER_LABEL}"]`, "Convoy sets this label");
  if (Object.hasOwn(commonAnnotations, OWNER_ANNOTATION)) {
    report(`commonAnnotations["${OWNER_ANNOTATION}"]`, "Convoy sets this annotation");
  }
  return notes;
}

/**
 * Returns a warning for each image that left no trace in the overlay's output. Kustomize accepts them silently.
 * Entries whose effect cannot be recognized in the output are not reported.
 */
export function findUnmatchedImages(
  { images = [] }: Overlay = {},
  objects: readonly Unstructured[],
): RenderProblem[] {
  const notes: RenderProblem[] = [];
  const found = new Set<string>();
  if (images.length > 0) collectImages(objects as unknown as JsonValue, found);
  for (const [i, { name, newName, newTag, digest }] of images.entries()) {
    const result = newName || name;
    const isReplacedAgain = images.slice(i + 1).some((later) => later.name === result);
    const isResult = (image: string): boolean =>
      image.startsWith(result) && /^([:@]|$)/.test(image.slice(result.length)) &&
      image.includes(newTag ?? digest ?? "");
    if (isReplacedAgain || !isLiteral(result) || found.values().some(isResult)) continue;
    notes.push(
      createNote(`kustomize.images[${i}]`, words`no container has the image "${name}"`, "correct or remove it"),
    );
  }
  return notes;
}

/** Returns a warning if `helm.runTests` finds nothing that could fail. */
export function findMissingTests({ helm }: Settings, objects: readonly Unstructured[]): RenderProblem[] {
  const isTest = (object: Unstructured): boolean =>
    hookPhases(object, "Install").includes("Test") && runsToCompletion(getGroupVersionKind(object));
  if (!helm?.runTests || objects.some(isTest)) return [];
  return [
    createNote(
      "helm.runTests",
      own("no Pod or Job is a test hook"),
      "enable the chart's tests in its values, or remove it",
    ),
  ];
}

/** Whether the settings have the switches of both manifests and charts, as an import writes them if it cannot see the files. */
function coversAnyType({ type = "Auto", jsonnet, helm, argocd }: Settings): boolean {
  return type === "Auto" && Boolean(argocd || (jsonnet && helm?.upgradeCRDs && helm.keepGenerated));
}

/**
 * Returns a warning that a field of `spec.render` has no effect.
 * @param field the field's path. It is not redacted, because anyone who can read the warning can read the spec
 */
export function createNote(field: string, cause: Wording, fix = "remove it"): RenderProblem {
  return createProblem("", 0, words`spec.render.${own(field)} has no effect, because ${cause}: ${own(fix)}`);
}

function isSet(value: unknown): boolean {
  return typeof value === "object" ? Object.keys(value ?? {}).length > 0 : Boolean(value);
}

/** Kustomize reads these names as regular expressions. */
function isLiteral(name: string): boolean {
  return !/[\\^$*+?()[\]{}|]/.test(name);
}

/** Besides containers, Kustomize replaces the `reference` of an image volume. */
function collectImages(value: JsonValue, found: Set<string>): void {
  if (!isObject(value) && !Array.isArray(value)) return;
  for (const [key, child] of Object.entries(value)) {
    if (typeof child !== "string") collectImages(child, found);
    else if (key === "image" || key === "reference") found.add(child);
  }
}
