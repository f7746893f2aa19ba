/** Finds Argo CD's settings in the ArgoCD resource of the Argo CD operator and OpenShift GitOps. @module */
import { asArray, asRecord, getField } from "../../../../shared/base/json_fields/mod.ts";
import { type JsonObject, type JsonValue, stringifyJson } from "../../../../shared/base/json/mod.ts";
import type { InputObject } from "../../../../shared/convert/objects.ts";
import { PARAMETERS, SETTINGS } from "../../../../shared/convert/argocd/kinds.ts";
import { readPolicyArgument, type SettingsSource } from "./source.ts";

/** The key of argocd-cm for each field of the spec. */
const KEYS = Object.entries({
  applicationInstanceLabelKey: "application.instanceLabelKey",
  configManagementPlugins: "configManagementPlugins",
  initialRepositories: "repositories",
  kustomizeBuildOptions: "kustomize.buildOptions",
  kustomizeVersions: "kustomize.version.all",
  repositoryCredentials: "repository.credentials",
  resourceCustomizations: "resource.customizations",
  resourceExclusions: "resource.exclusions",
  resourceInclusions: "resource.inclusions",
  resourceTrackingMethod: "application.resourceTrackingMethod",
});

export function readOperatorResource({ object, location }: InputObject): SettingsSource[] {
  const spec = asRecord(object.spec);
  const toKey = (type: string, { group, kind }: JsonObject): string =>
    `resource.customizations.${type}.${group ? `${group}_` : ""}${kind}`;
  const ignored = asRecord(spec.resourceIgnoreDifferences);
  const rules = [...asArray(ignored.resourceIdentifiers).map(asRecord), {
    kind: "all",
    customization: ignored.all ?? null,
  }];
  const entries: [string, JsonValue | undefined][] = [
    ...KEYS.map(([field, key]): [string, JsonValue | undefined] => [key, spec[field]]),
    ["timeout.reconciliation", getField(spec, "controller", "appSync")],
  ];
  for (const check of asArray(spec.resourceHealthChecks).map(asRecord)) {
    entries.push([toKey("health", check), check.check]);
  }
  for (const rule of rules) {
    entries.push([toKey("ignoreDifferences", rule), rule.customization && stringifyJson(rule.customization)]);
  }
  const data = {
    ...Object.fromEntries(entries.filter(([, value]) => value)) as JsonObject,
    ...asRecord(spec.extraConfig),
  };
  const parameters = {
    ...asRecord(spec.cmdParams),
    ...readPolicyArgument(getField(spec, "applicationSet", "extraCommandArgs")),
  };
  return [{ name: SETTINGS, location, data }, { name: PARAMETERS, location, data: parameters }];
}
