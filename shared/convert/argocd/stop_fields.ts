/** The fields of an Application that `convoy switch` changes, and that its parent therefore has to ignore. @module */
import { SWITCH_RECORD } from "../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { getObject } from "../../base/json_fields/mod.ts";
import { STOPPED_DESTINATION } from "./destination.ts";
import { GROUP } from "./kinds.ts";

/** Makes the controller ignore the Application's events. Work that it has already queued still runs. */
export const SKIP_RECONCILE = "argocd.argoproj.io/skip-reconcile";
export const RESPECT = "RespectIgnoreDifferences=true";
export const STOP_ANNOTATIONS: readonly string[] = [SKIP_RECONCILE, SWITCH_RECORD];
export const ANNOTATION_POINTERS: readonly string[] = STOP_ANNOTATIONS
  .map((key) => `/metadata/annotations/${key.replace("/", "~1")}`);
export const SYNC_POINTERS: readonly string[] = ["/spec/syncPolicy/automated", "/metadata/finalizers"];
/** Selects only the value that a switch has set, for children of which some have a `name` and others a `server`. */
export const DESTINATION_EXPRESSION = `.spec.destination[] | select(. == "${STOPPED_DESTINATION}")`;
/** A stopped ApplicationSet starts with this generator. Its error makes the controller leave all Applications alone. */
export const STOP_GENERATOR = { plugin: { configMapRef: { name: STOPPED_DESTINATION } } };

const ALL = [
  ...SYNC_POINTERS,
  ...ANNOTATION_POINTERS,
  "/spec/destination/name",
  "/spec/destination/server",
  DESTINATION_EXPRESSION,
];

export function isStopGenerator(generator: unknown): boolean {
  return (generator as Partial<typeof STOP_GENERATOR> | null)?.plugin?.configMapRef?.name === STOPPED_DESTINATION;
}

/** Removes what a parent has only in order to ignore a stop, so that this edit changes no Release. */
export function removeStopRules({ kind, spec }: JsonObject): void {
  if (!isObject(spec)) return;
  const isSet = kind === "ApplicationSet";
  const key = isSet ? "ignoreApplicationDifferences" : "ignoreDifferences";
  const hasOthers = (list: JsonValue | undefined): boolean =>
    Array.isArray(list) && list.some((path) => !ALL.includes(String(path)));
  const isNeeded = (rule: JsonValue): boolean =>
    !isObject(rule) || !(isSet || rule.group === GROUP && rule.kind === "Application") ||
    [rule.jsonPointers, rule.jqPathExpressions, rule.managedFieldsManagers].some(hasOthers);
  const { annotations, labels } = isObject(spec.preservedFields) ? spec.preservedFields : {} as JsonObject;
  if (!labels && Array.isArray(annotations) && annotations.every((name) => STOP_ANNOTATIONS.includes(String(name)))) {
    delete spec.preservedFields;
  }
  const rules = spec[key];
  if (!Array.isArray(rules)) return;
  spec[key] = rules.filter(isNeeded);
  if (!rules.some(isNeeded)) delete spec[key];
  // The user adds the sync option RespectIgnoreDifferences together with the rules that `convoy switch` needs. If the
  // Application has no other rules, remove the option too, so that the user's edit does not change the Release. The
  // option could otherwise shift the index by which a warning in the Release names another sync option.
  const policy = getObject(spec, "syncPolicy");
  if (rules.length > 0 && !rules.some(isNeeded) && Array.isArray(policy.syncOptions)) {
    policy.syncOptions = policy.syncOptions.filter((option) => option !== RESPECT);
  }
}
