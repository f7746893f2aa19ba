/** Handles the access and rules reviews of authorization.k8s.io. @module */
import { asStrings, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../shared/base/json/mod.ts";
import {
  type Authorizer,
  badRequest,
  type FieldError,
  invalid,
  type RequestAttributes,
  type ReviewContext,
  type UserInfo,
} from "../../generic/mod.ts";
import type { PolicyRule } from "../rbac/model.ts";

const GROUP = "authorization.k8s.io";

/** Evaluates a SubjectAccessReview or its Local or Self variant. @throws StatusError 422 if the review is invalid */
export async function reviewAccess(
  object: JsonObject,
  { user, namespace }: ReviewContext,
  authorizer: Authorizer,
): Promise<JsonObject> {
  const kind = String(object["kind"]);
  const spec = getObject(object, "spec");
  const errors = validateSpec(spec, kind, namespace, getObject(object, "metadata"));
  // kube-apiserver also omits the kind from this error, because decoding clears it.
  if (errors.length > 0) throw invalid(GROUP, "", "", errors);
  const subject = kind === "SelfSubjectAccessReview" ? user : parseSubject(spec);
  const { allowed, reason } = await authorizer.authorize(subject, parseAttributes(spec));
  return { ...copyReview(object), status: { allowed, ...(reason ? { reason } : {}) } };
}

/** Evaluates a SelfSubjectRulesReview. @throws StatusError 400 if the namespace is missing */
export function reviewRules(
  object: JsonObject,
  { user }: ReviewContext,
  resolveRules: (user: UserInfo, namespace: string) => { rules: PolicyRule[]; error: string | undefined },
): JsonObject {
  const namespace = getObject(object, "spec")["namespace"];
  if (typeof namespace !== "string" || namespace === "") throw badRequest("no namespace on request");
  const { rules, error } = resolveRules(user, namespace);
  const resourceRules = rules.filter((rule) => rule.resources.length > 0).map((rule) => ({
    verbs: [...rule.verbs],
    apiGroups: [...rule.apiGroups],
    resources: [...rule.resources],
    ...(rule.resourceNames.length > 0 ? { resourceNames: [...rule.resourceNames] } : {}),
  }));
  const nonResourceRules = rules.filter((rule) => rule.nonResourceURLs.length > 0).map((rule) => ({
    verbs: [...rule.verbs],
    nonResourceURLs: [...rule.nonResourceURLs],
  }));
  const { spec: _, ...response } = copyReview(object);
  return {
    ...response,
    spec: {},
    status: { resourceRules, nonResourceRules, incomplete: false, ...(error ? { evaluationError: error } : {}) },
  };
}

/** Copies the submitted review without its status, with the fields in response order. */
export function copyReview(object: JsonObject): JsonObject {
  return {
    kind: object["kind"]!,
    apiVersion: object["apiVersion"]!,
    metadata: getObject(object, "metadata"),
    spec: getObject(object, "spec"),
  };
}

function validateSpec(spec: JsonObject, kind: string, namespace: string, meta: JsonObject): FieldError[] {
  const errors: FieldError[] = [];
  const resource = spec["resourceAttributes"];
  const nonResource = spec["nonResourceAttributes"];
  const addError = (field: string, value: JsonValue, detail: string) =>
    errors.push({
      field,
      type: "FieldValueInvalid",
      message: `Invalid value: ${stringifyJson(value)}: ${detail}`,
    });
  if (isObject(resource) && isObject(nonResource)) {
    addError(
      "spec.nonResourceAttributes",
      goAttributes(nonResource),
      "cannot be specified in combination with resourceAttributes",
    );
  }
  if (!isObject(resource) && !isObject(nonResource)) {
    const detail = "exactly one of nonResourceAttributes or resourceAttributes must be specified";
    addError("spec.resourceAttributes", null, detail);
  }
  const isSelf = kind === "SelfSubjectAccessReview";
  if (!isSelf && !getString(spec, "user") && asStrings(spec["groups"]).length === 0) {
    addError("spec.user", "", "at least one of user or group must be specified");
  }
  const local = kind === "LocalSubjectAccessReview";
  const { managedFields: _m, namespace: metaNamespace, ...rest } = meta;
  if (Object.keys(rest).length > 0 || (!local && metaNamespace !== undefined)) {
    addError("metadata", meta, local ? "must be empty except for namespace" : "must be empty");
  }
  if (local && isObject(resource) && getString(resource, "namespace") !== namespace) {
    addError("spec.resourceAttributes.namespace", getString(resource, "namespace"), "must match metadata.namespace");
  }
  if (local && isObject(nonResource)) {
    addError("spec.nonResourceAttributes", goAttributes(nonResource), "disallowed on this kind of request");
  }
  return errors;
}

/** Converts non-resource attributes to the Go field names that kube-apiserver prints in errors. */
function goAttributes(from: JsonObject): JsonObject {
  return { Path: getString(from, "path"), Verb: getString(from, "verb") };
}

function parseSubject(spec: JsonObject): UserInfo {
  const uid = getString(spec, "uid");
  return { name: getString(spec, "user"), groups: asStrings(spec["groups"]), ...(uid ? { uid } : {}) };
}

function parseAttributes(spec: JsonObject): RequestAttributes {
  const resource = spec["resourceAttributes"];
  const isResourceRequest = isObject(resource);
  const from = isResourceRequest ? resource : getObject(spec, "nonResourceAttributes");
  return {
    verb: getString(from, "verb"),
    isResourceRequest,
    path: isResourceRequest ? "" : getString(from, "path"),
    group: getString(from, "group"),
    version: getString(from, "version") || "*",
    resource: getString(from, "resource"),
    subresource: getString(from, "subresource"),
    namespace: getString(from, "namespace"),
    name: getString(from, "name"),
  };
}
