/** Converts the `helm` settings of an Application's source. @module */
import { posix } from "node:path";
import { formatNames } from "../../../base/format/mod.ts";
import { cloneJson, equalJson, isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import { parseYaml, YamlError } from "../../../base/yaml/mod.ts";
import type { ApplicationIdentity, Expand } from "./build_environment.ts";
import type { ApplicationContext } from "../context.ts";
import type { Fields } from "../../fields.ts";
import { compact, dropIfSet, isSet } from "../values.ts";
import { addGitRepository, isOci } from "./location.ts";
import {
  listNulls,
  LONG_INTEGER,
  parseParameter,
  removeEscapes,
  splitUnescaped,
} from "../../../render/pipeline/mod.ts";

export interface HelmContext {
  application: ApplicationIdentity;
  /** The Application's sources by their `ref`. */
  references: ReadonlyMap<string, Fields>;
  expand: Expand;
  context: ApplicationContext;
}

/** Helm's limit. */
const MAX_INDEX = 65_536;

/** Returns the Release's `spec.render.helm`, and fields of `spec.render.argocd`. */
export function convertHelm(source: Fields, options: HelmContext): { helm: JsonObject; argocd: JsonObject } {
  const helm = source.at("helm");
  const { application, expand } = options;
  if (isSet(helm, "fileParameters")) {
    helm.fail("fileParameters", "has no equivalent: move the content to a values file");
  }
  if ((helm.string("namespace") ?? application.namespace) !== application.namespace) {
    helm.drop("namespace", ".Release.Namespace is always the destination namespace");
  }
  if (helm.string("version") === "v2") helm.drop("version", "Convoy does not include Helm 2");
  dropIfSet(helm, "skipSchemaValidation", "Convoy always checks values against values.schema.json");
  helm.ignore("skipTests");
  const inline = readValues(helm);
  const values = cloneJson(inline);
  const skipCrds = helm.boolean("skipCrds");
  applyParameters(helm, values, expand);
  const converted = compact({
    releaseName: helm.string("releaseName") ?? application.name,
    ...convertValueFiles(source, options),
    ignoreMissingValuesFiles: helm.boolean("ignoreMissingValueFiles") || undefined,
    values,
    // Argo CD applies crds/ in every sync.
    ...(skipCrds ? { includeCRDs: false } : { upgradeCRDs: true }),
    // Otherwise the takeover would replace generated passwords and certificates.
    keepGenerated: true,
  });
  const hasValuesObject = helm.has("valuesObject") || undefined;
  return { helm: converted, argocd: compact({ hasValuesObject, withoutParameters: createUndo(inline, values) }) };
}

function readValues(helm: Fields): JsonObject {
  let key = "valuesObject";
  let values: JsonValue | undefined = helm.value(key);
  if (values !== undefined) {
    if (helm.string("values")) helm.note("values", "ignored, as in Argo CD, because valuesObject is set", "Minor");
  } else {
    key = "values";
    try {
      values = parseYaml(helm.string(key) ?? "", { duplicates: "report" }).value ?? {};
    } catch (error) {
      // The parser's message can quote the values.
      if (error instanceof YamlError) helm.fail(key, "is not valid YAML");
      throw error;
    }
  }
  return isObject(values) ? cloneJson(values) : helm.fail(key, "must be a map");
}

function convertValueFiles(source: Fields, { references, expand, context }: HelmContext): JsonObject {
  const helm = source.at("helm");
  const repositories = new Set<string>();
  const valuesFiles = helm.items("valueFiles").map((item) => {
    const file = item.requireString();
    if (file.includes("://")) item.fail("", "Convoy does not download values files: add the file to a Git repository");
    if (/[*?[]/.test(file)) item.fail("", "Convoy does not expand patterns in values files: list the files");
    const [first, ...rest] = file.split("/");
    // An absolute path starts at the root of the source's own repository.
    const owner = first === "" ? source : first!.startsWith("$") ? references.get(first!.slice(1)) : undefined;
    if (!owner) {
      if (/^\$(?!\{?ARGOCD_)/.test(file)) item.fail("", "no source has this ref");
      return expand(item);
    }
    const path = posix.normalize(`./${expand(item, rest.join("/"))}`);
    if (!isSet(owner, "chart") && !isOci(owner)) repositories.add(addGitRepository(owner, context));
    else if (owner === source) return path;
    else item.fail("", "the referenced source must be a Git repository");
    if (repositories.size > 1) item.fail("", "a Release reads values files from only one other repository");
    return `$values/${path}`;
  });
  return compact({ valuesRepository: [...repositories][0], valuesFiles });
}

/**
 * Converts Helm parameters, which Argo CD passes as `--set` and `--set-string`, to values.
 * Sets the parameters in `values`. As in Helm, string parameters are applied last.
 */
function applyParameters(helm: Fields, values: JsonObject, expand: Expand): void {
  const isString = (parameter: Fields): number => Number(parameter.boolean("forceString") ?? false);
  for (const parameter of helm.items("parameters").toSorted((a, b) => isString(a) - isString(b))) {
    const text = expand(parameter.at("value"));
    const value = parseParameter(text, Boolean(isString(parameter)), () => parameter.drop("value", LONG_INTEGER));
    const steps = parseName(parameter);
    let parent: JsonObject | JsonValue[] = values;
    for (const [index, step] of steps.entries()) {
      const next = steps[index + 1];
      let child = Object.hasOwn(parent, step) ? (parent as JsonObject)[step]! : null;
      if (next === undefined) child = value;
      else if (typeof next === "string") child = isObject(child) ? child : {};
      else if (!Array.isArray(child)) {
        child = [];
        if (isSet(helm, "valueFiles")) {
          parameter.drop("name", "if a values file sets this list, Convoy replaces the list instead of one item");
        }
      }
      if (Array.isArray(parent)) {
        while (parent.length < Number(step)) parent.push(null);
        parent[Number(step)] = child;
      } else setKey(parent, String(step), child);
      parent = child as JsonObject | JsonValue[];
    }
  }
}

function parseName(parameter: Fields): (string | number)[] {
  return splitUnescaped(parameter.string("name") ?? "", ".").flatMap((segment) => {
    const [, key, indexes] = /^((?:[^\\[=,]|\\.)+)((?:\[\d+\])*)$/s.exec(segment) ?? [];
    const numbers = (indexes?.match(/\d+/g) ?? []).map(Number);
    if (key === undefined || numbers.some((index) => index > MAX_INDEX)) {
      parameter.fail("name", "must be a path such as image.tag or args[0]");
    }
    return [removeEscapes(key), ...numbers];
  });
}

/** Returns a merge patch that turns `changed` into `original`, which has no key that `changed` lacks. */
function createUndo(original: JsonObject, changed: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(changed).flatMap(([key, value]) => {
      const old = Object.hasOwn(original, key) ? original[key]! : undefined;
      if (equalJson(old, value)) return [];
      return [[key, isObject(old) && isObject(value) ? createUndo(old, value) : old ?? null]];
    }),
  );
}

export function noteNulls(source: Fields): void {
  const paths = listNulls(source.peek("helm.valuesObject")).map((path) => path.join("."));
  if (paths.length === 0) return;
  source.note(
    "helm.valuesObject",
    `null at ${formatNames(paths, 10)} removes the chart's default in Convoy, but is lost if the Application is ` +
      "applied client-side, as a parent does by default: write it in helm.values",
  );
}
