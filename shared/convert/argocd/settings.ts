/** Reads the settings in argocd-cm and argocd-cmd-params-cm that affect what is deployed. @module */
import { equalJson, isObject, type JsonValue } from "../../base/json/mod.ts";
import { Fields, type Impact } from "../fields.ts";
import type { Settings } from "./context.ts";
import { convertIgnoreRule } from "./application/ignore_differences.ts";
import type { Exclusion } from "./exclusions.ts";
import { compact, parseEmbedded } from "./values.ts";

const LUA =
  "Convoy does not run Lua, so rollouts may wait less or longer: check its built-in rules, or write a HealthRule";

/** Matches `KEY=VALUE`. The first match decides. An entry without a reason needs no setting in Convoy. */
const OTHER_KEYS: [RegExp, string?, Impact?][] = [
  [/^application\.resourceTrackingMethod=annotation$|^(installationID|timeout\.reconciliation\.jitter)=/],
  [/^resource\.(customizations\.)?(ignoreResourceUpdates|knownTypeFields|useOpenLibs)|^helm\.valuesFileSchemes=/],
  [/^((kustomize|helm|jsonnet)\.enabled?|cluster\.inClusterEnabled)=true$|impersonation\.enabled=false$/],
  [/^kustomize\.buildOptions=(\s|--enable-helm|--load[-_]restrictor[ =]LoadRestrictionsNone)*$/],
  [/^resource\.compareoptions=(?![^]*ignoreAggregatedRoles: *true)/],
  [
    /^resource\.compareoptions=/,
    "the rules of an aggregated ClusterRole can count as drift: add them to spec.drift.ignore",
  ],
  [
    /^application\.(resourceTrackingMethod|instanceLabelKey)=/,
    "Convoy does not set Argo CD's tracking label: check that no selector depends on it",
  ],
  [/^kustomize\.buildOptions/, "Convoy builds helmCharts, but has no other options and runs no Kustomize plugins"],
  [/^kustomize\.(path|version)\./, "Convoy uses its built-in version of Kustomize"],
  [/^(kustomize|helm|jsonnet)\.enabled?=/, "Convoy still renders with this tool: set render.type to Manifests"],
  [/^resource\.(ex|in)clusions=/, "Convoy also applies the objects that Argo CD skips: remove them with a patch"],
  [/^timeout\.reconciliation=/, "Convoy polls each source at its default spec.interval"],
  [/impersonation\.enabled=/, "Releases use the Cluster's credentials: set spec.serviceAccountName on them"],
  [/^configManagementPlugins=/, "Convoy runs no render plugins: render in CI, and publish to Git or OCI"],
  [/^((helm\.)?repositories|repository\.credentials)=/, "set spec.secretRef on the sources that need credentials"],
  [
    /^(url|additionalUrls|dex\.config)=|^(oidc|admin|accounts|users)\./,
    "configure sign-in and RBAC on Convoy's API server",
    "Minor",
  ],
  [
    /^(ui|help|ga|exec|statusbadge|server|extension|webhook|commit|timeout\.hard)\.|^\w+\.links=|^passwordPattern=|^resource\.(customizations\.actions|customLabels|sensitive|respectRBAC|\w+EventLabelKeys)/,
    "it configures Argo CD itself",
    "Minor",
  ],
];

/** The other keys of argocd-cmd-params-cm configure Argo CD's processes. */
const OTHER_PARAMETERS: [RegExp, string][] = [
  [/^applicationsetcontroller\.dryrun=true$/, "a ReleaseSet creates, updates and deletes its Releases"],
  [
    /^applicationsetcontroller\.enable\.progressive\.syncs=false$/,
    "RollingSync is converted, although it is turned off",
  ],
  [
    /^(reposerver|applicationsetcontroller)\.enable\.git\.submodule=false$/,
    "turn off the GitRepositories' recurseSubmodules",
  ],
  [/^controller\.sync\.timeout\.seconds=[1-9]/, "set spec.timeout on the Releases"],
  [/^controller\.sync\.wave\.delay\.seconds=/, "Convoy does not pause between waves"],
];

/** Adds one key of argocd-cm to `settings`, or reports it. */
export function readSetting(key: string, field: Fields, settings: Settings): void {
  const text = String(field.value()).trim();
  const [, type, target = ""] = /^resource\.customizations\.(ignoreDifferences|health)\.(.+)$/.exec(key) ?? [];
  const [kind = "", group = ""] = target === "all" ? ["*", "*"] : target.split("_").reverse();
  if (type === "health") readHealthCheck(field, group, kind, settings);
  else if (type) readIgnoreRule(field, parseEmbedded(field.peek()), group, kind, settings);
  else if (key === "resource.customizations") readCustomizations(field, settings);
  else if (key === "resource.exclusions" && settings.exclusions) settings.exclusions = readExclusions(field);
  else if (key === "timeout.reconciliation" && /^(?=.*[1-9])(\d+h)?(\d+m)?(\d+s)?$/.test(text)) {
    settings.interval = text;
  } else if (key === "globalProjects") {
    const list = parseEmbedded(field.peek());
    settings.globalProjects = Array.isArray(list) ? list.filter(isObject) : [];
    field.drop("", "projects inherit the sync windows of global projects, but not their other settings");
  } else {
    const [, reason, impact] = OTHER_KEYS.find(([pattern]) => pattern.test(`${key}=${text}`)) ??
      [undefined, "Convoy has no equivalent"];
    if (reason) field.drop("", reason, impact);
  }
}

/** Adds one key of argocd-cmd-params-cm to `settings`, or reports it. */
export function readParameter(key: string, field: Fields, settings: Settings): void {
  const text = String(field.value()).trim();
  if (key === "applicationsetcontroller.policy") settings.setPolicy = text;
  if (key === "applicationsetcontroller.enable.policy.override") settings.allowsPolicyOverride = text === "true";
  const reason = OTHER_PARAMETERS.find(([pattern]) => pattern.test(`${key}=${text}`))?.[1];
  if (reason) field.drop("", reason);
}

function readExclusions(field: Fields): Exclusion[] {
  return new Fields(parseEmbedded(field.peek()), field.path).items().flatMap((rule) => {
    const groups = rule.items("apiGroups").map((group) => group.string() ?? "");
    const clusters = rule.strings("clusters");
    if ((clusters.length === 0 || clusters.includes("*")) && groups.every((group) => /^\*?[\w.-]*$/.test(group))) {
      return compact({ groups, kinds: rule.strings("kinds") }) as Exclusion;
    }
    field.report(
      rule.path,
      "the Releases render these objects, because the rule names clusters or has a complex pattern",
    );
    return [];
  });
}

/** Reads the older form, which is one map by `GROUP/KIND`. */
function readCustomizations(field: Fields, settings: Settings): void {
  const all = parseEmbedded(field.peek());
  if (!isObject(all)) return field.drop("", "it is not a YAML map");
  for (const [target, entry] of Object.entries(all)) {
    const [kind = "", group = ""] = target.split("/").reverse();
    if (!isObject(entry)) continue;
    if (entry["health.lua"]) readHealthCheck(field, group, kind, settings);
    if (entry.ignoreDifferences) readIgnoreRule(field, parseEmbedded(entry.ignoreDifferences), group, kind, settings);
  }
}

function readHealthCheck(field: Fields, group: string, kind: string, settings: Settings): void {
  if (group === "argoproj.io" && kind === "Application") settings.assessesApplications = true;
  else field.report("health checks", `"${group}/${kind}": ${LUA}`);
}

function readIgnoreRule(
  field: Fields,
  value: JsonValue | undefined,
  group: string,
  kind: string,
  settings: Settings,
): void {
  if (!isObject(value)) return field.drop("", "it is not a YAML map");
  const entry = new Fields({ ...value, group, kind }, field.path);
  const rules = convertIgnoreRule(entry);
  settings.ignore.push(...rules.filter((rule) => !settings.ignore.some((other) => equalJson(rule, other))));
  for (const { path, reason, impact } of entry.listDropped()) field.report(path, reason, impact);
}
