/** Keeps a user from reading or using a Secret through Convoy that they may not read themselves. @module */
import { hasSetExpression } from "../../../shared/api/releaseset/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import type { Permission } from "./permissions.ts";
import { listCheckSecrets } from "./sets/set_checks.ts";

/** The spec fields that determine where the data of a referenced Secret ends up. */
const ROUTING_FIELDS: Readonly<Record<string, readonly string[]>> = {
  Release: ["source", "render", "images", "healthRules", "pinnedInputs"],
  ReleaseSet: ["clusters", "template", "overrides", "variables", "items", "where"],
  Cluster: ["kubeconfigSecretRef"],
  GitRepository: ["url", "secretRef", "pullRequests"],
  HelmRegistry: ["url", "secretRef", "insecure", "passCredentials"],
  OCIRegistry: ["url", "secretRef", "insecure"],
  Notification: ["type", "secretRef", "commitStatus", "webhook"],
};

/** Returns `get` on each referenced Secret, if the write adds the reference or changes where its data ends up. */
export function listSecretPermissions(kind: string, object: JsonObject, old: JsonObject | undefined): Permission[] {
  const spec = getObject(object, "spec");
  const before = getObject(old ?? {}, "spec");
  const isRerouted = ROUTING_FIELDS[kind]?.some((field) => !equalJson(spec[field], before[field])) ||
    objectItems(spec["mutations"]).some((m) => !objectItems(before["mutations"]).some((b) => equalJson(m, b)));
  const secrets = isRerouted ? listSecrets(kind, spec) : new Map<string, string>();
  // The result of a check reveals something about a response that the Secret gives access to.
  const known = listCheckSecrets(before);
  for (const { check, name, field } of listCheckSecrets(spec)) {
    if (!known.some((old) => equalJson(old.check, check))) secrets.set(name, field);
  }
  return [...secrets].map(([name, field]) => ({
    verb: "get",
    group: "",
    resource: "secrets",
    name,
    why: name ? `${field} uses Secret "${name}"` : `${field} can name any Secret in the namespace`,
  }));
}

/** Returns the referencing field by Secret name. An empty name stands for all Secrets. */
function listSecrets(kind: string, spec: JsonObject): Map<string, string> {
  const found = new Map<string, string>();
  const add = (ref: JsonValue | undefined, field: string): void => {
    const name = isObject(ref) ? getString(ref, "name") : "";
    if (name) found.set(hasSetExpression(name) ? "" : name, field);
  };
  const addRelease = (release: JsonObject, path: string): void => {
    const render = getObject(release, "render");
    for (const [section, list] of [["helm", "valuesFrom"], ["substitute", "variablesFrom"]] as const) {
      for (const from of objectItems(getObject(render, section)[list])) {
        // A Secret on the target cluster is read with the Release's permissions there, like a chart's lookup.
        if ((from["kind"] === "Secret" || hasSetExpression(from["kind"])) && !isOnTarget(from)) {
          add(from, `${path}.render.${section}.${list}`);
        }
      }
    }
    add(getObject(render, "decryption")["secretRef"], `${path}.render.decryption`);
  };
  if (kind === "Release") addRelease(spec, "spec");
  else if (kind === "ReleaseSet") {
    addRelease(getObject(spec, "template", "spec"), "spec.template.spec");
    objectItems(spec["overrides"]).forEach(({ spec, configMap }, i) => {
      if (isObject(spec)) addRelease(spec, `spec.overrides[${i}].spec`);
      if (isObject(configMap) && configMap["as"] !== "HelmValues") found.set("", `spec.overrides[${i}].configMap`);
    });
  } else for (const field of ["kubeconfigSecretRef", "secretRef"]) add(spec[field], `spec.${field}`);
  add(getObject(spec, "pullRequests")["secretRef"], "spec.pullRequests.secretRef");
  return found;
}

/** An expression of a ReleaseSet does not count, because its result may leave the field unset. */
function isOnTarget(reference: JsonObject): boolean {
  return /^[a-z0-9-]+$/.test(getString(reference, "clusterNamespace"));
}
