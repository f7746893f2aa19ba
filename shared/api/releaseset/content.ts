/** Builds the Release for one cluster from a ReleaseSet's template and overrides. @module */
import { createHash } from "node:crypto";
import { hasSetExpression } from "../set_expression.ts";
import type { Expander } from "./expressions.ts";
import { toOpenApi } from "../schema/openapi.ts";
import { type ReleaseSetSpec, type ReleaseSpec, releaseSpec } from "../mod.ts";
import { labelValue } from "../schema/rules.ts";
import {
  canonicalJson,
  cloneJson,
  equalJson,
  isObject,
  type JsonObject,
  type JsonValue,
  setKey,
} from "../../base/json/mod.ts";
import type { OpenApiSchema } from "../../kube/ssa/mod.ts";

/** A merge patch for the template's spec. `from` identifies the override in error messages. */
export interface SpecOverride {
  spec: JsonObject;
  from: string;
}

/** A Release spec without the fields that users set on individual Releases. */
type Spec = Omit<ReleaseSpec, "suspend" | "desiredState" | "pin" | "mutations" | "lifecycle" | "freezeOverride">;

/** The fields of a Release that its ReleaseSet manages. */
export interface ReleaseContent {
  labels: Record<string, string>;
  annotations: Record<string, string>;
  spec: Spec;
  /** Digest of the other fields. It excludes defaults, so a default added by a later version does not change it. */
  digest: string;
  /** The Release's pull request. The GitRepository `repository`, as `namespace/name`, is read at `commit`. */
  head?: { repository: string; number: number; commit: string };
  /** Whether the source is in the namespace of that GitRepository. */
  isInHeadNamespace?: boolean;
}

/** Spec fields that an override must not set. */
export const PER_RELEASE_FIELDS: readonly string[] = [
  "cluster",
  "hub",
  "suspend",
  "desiredState",
  "pin",
  "mutations",
  "lifecycle",
  "freezeOverride",
  "pinnedInputs",
];

const SCHEMA = toOpenApi(releaseSpec);
const LABEL_VALUE = labelValue();

/** Whether the set has opted in to expressions. In other sets, `${{` is literal text. */
export function usesExpressions(spec: { variables?: unknown; items?: unknown; where?: unknown }): boolean {
  return spec.variables !== undefined || spec.items !== undefined || spec.where !== undefined;
}

/** Expands a map of strings. @throws ExpressionError */
export function expandStrings(
  expander: Expander | undefined,
  strings: Record<string, string> = {},
  path: string,
): Record<string, string> {
  const expanded = expander?.expand(strings, path, { additionalProperties: { type: "string" } });
  return expanded as Record<string, string> ?? { ...strings };
}

/**
 * Merges the overrides into the template, and then expands its expressions if there is an expander. Returns the result,
 * or one message for each validation error.
 * @param set `name` is the default Helm release name
 * @throws ExpressionError
 */
export function buildReleaseContent(
  set: { name: string; template: ReleaseSetSpec["template"]; clusterNamespace?: string | undefined },
  cluster: string,
  overrides: readonly SpecOverride[],
  expander?: Expander,
): ReleaseContent | string[] {
  const errors = overrides.flatMap(({ spec, from }) => checkPerReleaseFields(spec).map((error) => `${from}: ${error}`));
  if (errors.length > 0) return errors;
  let merged = overrides.reduce<JsonValue>(
    (spec, override) => merge(spec, override.spec),
    cloneJson(set.template.spec) as unknown as JsonObject,
  ) as JsonObject;
  if (expander) merged = expander.expand(merged, "spec", SCHEMA) as JsonObject;
  defaultHelmReleaseName(merged, set.name);
  const namespace = set.clusterNamespace ? { namespace: set.clusterNamespace } : {};
  const { spec, errors: specErrors } = parseSpec({ ...merged, cluster: { name: cluster, ...namespace } });
  if (!spec) return specErrors;
  const labels = expandStrings(expander, set.template.metadata?.labels, "metadata.labels");
  const annotations = expandStrings(expander, set.template.metadata?.annotations, "metadata.annotations");
  const labelErrors = Object.entries(labels).flatMap(([key, value]) =>
    LABEL_VALUE.safeParse(value).error?.issues.map(({ message }) => `metadata.labels.${key}: ${message}`) ?? []
  );
  if (labelErrors.length > 0) return labelErrors;
  const digest = createHash("sha256").update(canonicalJson([labels, annotations, withoutDefaults(SCHEMA, spec)]));
  return { labels, annotations, spec, digest: digest.digest("hex").slice(0, 16) };
}

/**
 * Returns the validation errors that an override introduces when it is merged into the template.
 * @param skipExpressions whether strings with expressions are left to be validated after expansion
 */
export function validateOverride(template: unknown, override: JsonObject, skipExpressions = false): string[] {
  const errors = checkPerReleaseFields(override);
  if (errors.length > 0) return errors;
  const validate = (spec: JsonValue) =>
    parseSpec({ ...spec as JsonObject, cluster: { name: "x" } }, skipExpressions).errors;
  const base = withoutValues(isObject(template) ? template : {});
  // The template's own errors are reported separately.
  const known = new Set(validate(base));
  return validate(merge(cloneJson(base), override)).filter((error) => !known.has(error));
}

/** Removes the Helm values, which need no validation and are too large to copy for each override. */
function withoutValues(template: JsonObject): JsonObject {
  const render = isObject(template["render"]) ? template["render"] : {};
  if (!isObject(render["helm"])) return template;
  const { values: _, ...helm } = render["helm"];
  return { ...template, render: { ...render, helm } };
}

function checkPerReleaseFields(override: JsonObject): string[] {
  return PER_RELEASE_FIELDS.filter((key) => Object.hasOwn(override, key)).map((key) =>
    `spec.${key}: cannot be set by a ReleaseSet: remove it and set it on the individual Release`
  );
}

/** Defaults the Helm release name to the ReleaseSet's name, so that objects have the same names on every cluster. */
function defaultHelmReleaseName(spec: JsonObject, name: string): void {
  const render = isObject(spec["render"]) ? spec["render"] : {};
  const { type = "Auto", helm = {} } = render;
  if ((type !== "Auto" && type !== "Helm") || !isObject(helm) || name.length > 53 || name.includes(".")) return;
  spec["render"] = { ...render, helm: { releaseName: name, ...helm } };
}

function parseSpec(merged: JsonObject, skipExpressions = false): { spec?: Spec; errors: string[] } {
  const parsed = releaseSpec.safeParse(merged);
  if (!parsed.success) {
    const valueAt = (path: PropertyKey[]) =>
      path.reduce<unknown>((v, key) => (v as JsonObject)?.[key as string], merged);
    const issues = parsed.error.issues.filter(({ path }) => !skipExpressions || !hasSetExpression(valueAt(path)));
    return { errors: issues.map((i) => `${["spec", ...i.path].join(".")}: ${i.message}`) };
  }
  const unknown = findUnknownField(merged, parsed.data, "spec");
  if (unknown) return { errors: [`${unknown}: unknown field`] };
  // Applying the defaults of per-Release fields would overwrite the values that users set.
  const own = Object.entries(parsed.data).filter(([key]) => key === "cluster" || !PER_RELEASE_FIELDS.includes(key));
  return { spec: Object.fromEntries(own) as Spec, errors: [] };
}

/** Returns the path of the first field that parsing dropped because the schema does not define it. */
function findUnknownField(input: unknown, parsed: unknown, path: string): string | undefined {
  if (Array.isArray(input) && Array.isArray(parsed)) {
    return input.keys().map((i) => findUnknownField(input[i], parsed[i], `${path}[${i}]`)).find(Boolean);
  }
  if (!isObject(input) || !isObject(parsed)) return undefined;
  return Object.keys(input).values().map((key) =>
    Object.hasOwn(parsed, key) ? findUnknownField(input[key], parsed[key], `${path}.${key}`) : `${path}.${key}`
  ).find(Boolean);
}

/** Applies an RFC 7386 merge patch in place. Unlike `mergePatch`, it preserves nulls in lists, as in Helm values. */
function merge(target: JsonValue, patch: JsonValue): JsonValue {
  if (!isObject(patch)) return cloneJson(patch);
  const merged = isObject(target) ? target : {};
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key];
    else setKey(merged, key, merge(Object.hasOwn(merged, key) ? merged[key]! : null, value));
  }
  return merged;
}

function withoutDefaults(schema: OpenApiSchema | undefined, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutDefaults(schema?.items, item));
  if (!isObject(value) || !schema?.properties) return value;
  const out: JsonObject = {};
  for (const [key, inner] of Object.entries(value)) {
    const field = schema.properties[key];
    if (inner === undefined || (field?.default !== undefined && equalJson(inner, field.default))) continue;
    const rest = withoutDefaults(field, inner);
    // An object that contains only defaults is equivalent to an omitted one.
    if (isObject(rest) && field?.default !== undefined && Object.keys(rest).length === 0) continue;
    setKey(out, key, rest as JsonValue);
  }
  return out;
}

/** Reports whether a live Release spec contains every desired value. Additional fields are ignored. */
export function specContains(live: unknown, desired: unknown, schema: OpenApiSchema | undefined = SCHEMA): boolean {
  if (Array.isArray(desired)) {
    if (!Array.isArray(live)) return false;
    if (!["map", "set"].includes(schema?.["x-kubernetes-list-type"] ?? "")) return equalJson(live, desired);
    return desired.every((item) => live.some((other) => specContains(other, item, schema?.items)));
  }
  // Free-form fields have no schema, but Server-Side Apply still merges their maps by key.
  if (!isObject(desired)) return equalJson(live, desired);
  return isObject(live) &&
    Object.entries(desired).every(([key, value]) =>
      value === undefined || (Object.hasOwn(live, key) && specContains(live[key], value, schema?.properties?.[key]))
    );
}
