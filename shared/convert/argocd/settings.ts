/** Reads the settings in argocd-cm and argocd-cmd-params-cm that affect what is deployed. @module */
import { equalJson, isObject, type JsonValue } from "../../base/json/mod.ts";
import { Fields, type Impact } from "../fields.ts";
import type { Settings } from "./context.ts";
import { convertIgnoreRule } from "./application/ignore_differences.ts";
import type { Exclusion } from "./exclusions.ts";
import { compact, parseEmbedded } from "./values.ts";

const LUA =
  "Convoy does not run Lua, so rollouts may wait less or longer: check its built-in rules, or write a HealthRule";
const UNKNOWN = "Convoy has no equivalent";
const DEFAULT_TIMEOUT_SECONDS = 300;
/**
 * The resource customizations in argocd-cm that Convoy can ignore. They affect only Argo CD's UI, how much work Argo CD
 * does, or how it compares fields of a known type. Convoy takes those types from the kind's schema.
 */
const HARMLESS_CUSTOMIZATIONS = ["actions", "ignoreResourceUpdates", "knownTypeFields", "health.lua.useOpenLibs"];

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

/**
 * The warnings about settings in argocd-cmd-params-cm. Each entry has a pattern for `KEY=VALUE` and the warning's text.
 * The first match decides, and an entry without a text gives no warning. {@link OTHER_KEYS} does this for argocd-cm.
 */
const OTHER_PARAMETERS: [RegExp, string?][] = [
  [/^applicationsetcontroller\.dryrun=true$/, "a ReleaseSet creates, updates and deletes its Releases"],
  [
    /^applicationsetcontroller\.enable\.progressive\.syncs=false$/,
    "RollingSync is converted, although it is turned off",
  ],
  [
    /^(reposerver|applicationsetcontroller)\.enable\.git\.submodule=false$/,
    "turn off the GitRepositories' recurseSubmodules",
  ],
  [/^controller\.sync\.timeout\.seconds=[1-9]/, "it is raised to 5m, because a Release also waits for health"],
  [/^controller\.sync\.wave\.delay\.seconds=(?![0-2]$)/, "Convoy does not pause between waves"],
  [/^reposerver\.allow\.oob\.symlinks=true$/, "Convoy follows no symbolic link that leaves the repository"],
  // The remaining entries have no text, so they give no warning.
  // Harmless values of the keys above, and keys that Convoy converts to its own settings.
  [/^\w+\.(dryrun|enable\.(progressive\.syncs|git\.submodule)|sync\.(timeout|wave\.delay)\.seconds)=/],
  [/^reposerver\.(allow\.oob\.symlinks|include\.hidden\.directories)=/],
  [/^applicationsetcontroller\.(policy|enable\.(policy\.override|new\.git\.file\.globbing))=/],
  // Settings and addresses of the Argo CD components that deploy nothing. Settings for plugins, hydrators and SCM
  // providers need no warning either, because an application that uses one of those already fails to convert.
  [/^(server|dexserver|commitserver|notificationscontroller|redis|otlp|log|hydrator|repo\.server|commit\.server)[.=]/],
  [/^reposerver\.plugin\.|^applicationsetcontroller\.((enable|allowed)\.)?(scm|tokenref|github)\./],
  // Where Argo CD looks for its objects, how often it compares them, and where it stores the result.
  [/^(application|applicationsetcontroller)\.namespaces=|^applicationsetcontroller\.(requeue|status)\./],
  [/^controller\.(self\.heal|diff\.server\.side|resource\.health\.persist|repo\.error|sharding)[.=]/],
  // Logs, connections, caches and limits of the processes that deploy.
  [
    /^(controller|reposerver|applicationsetcontroller)\.(\w+\.)*(log|debug|metrics|profile|listen|tls|grpc|k8s|k8sclient|repo\.server|cache|processors|parallelism|concurrent|leader|webhook|max|request\.timeout|jq\.timeout|builtin\.git\.config|oci\.layer)[.=]/,
  ],
];

/**
 * Whether this setting causes a conversion warning that is more than minor.
 * @param isParameter whether the key is in argocd-cmd-params-cm instead of argocd-cm
 */
export function isReportedSetting(key: string, value: JsonValue, isParameter: boolean): boolean {
  const [, reason, impact] = findReason(isParameter ? OTHER_PARAMETERS : OTHER_KEYS, key, String(value).trim());
  return reason !== undefined && impact !== "Minor";
}

function findReason(table: typeof OTHER_KEYS, key: string, text: string): [unknown, string?, Impact?] {
  return table.find(([pattern]) => pattern.test(`${key}=${text}`)) ?? [undefined, UNKNOWN];
}

/** Adds one key of argocd-cm to `settings`, or reports it. */
export function readSetting(key: string, field: Fields, settings: Settings): void {
  const text = String(field.value()).trim();
  const [, type, target = ""] = /^resource\.customizations\.(\w+)\.(.+)$/.exec(key) ?? [];
  const [kind = "", group = ""] = target === "all" ? ["*", "*"] : target.split("_").reverse();
  if (key === "application.instanceLabelKey") settings.trackingLabel = text;
  if (type === "health") readHealthCheck(field, group, kind, settings);
  else if (type === "ignoreDifferences") readIgnoreRule(field, parseEmbedded(field.peek()), group, kind, settings);
  else if (key === "resource.customizations") readCustomizations(field, settings);
  else if (key === "resource.exclusions" && settings.exclusions) settings.exclusions = readExclusions(field, settings);
  else if (key === "timeout.reconciliation" && /^(?=.*[1-9])(\d+h)?(\d+m)?(\d+s)?$/.test(text)) {
    settings.interval = text;
  } else if (key === "globalProjects") {
    const list = parseEmbedded(field.peek());
    settings.globalProjects = Array.isArray(list) ? list.filter(isObject) : [];
    field.drop("", "projects inherit the sync windows of global projects, but not their other settings");
  } else {
    const [, reason, impact] = findReason(OTHER_KEYS, key, text);
    if (!reason) return;
    field.drop("", reason, impact);
    if (impact === "Minor") return;
    if (type) addKindDifference(settings, field, reason, { kinds: [`${group}/${kind}`] });
    else if (key === "resource.compareoptions") {
      addKindDifference(settings, field, reason, { kinds: ["rbac.authorization.k8s.io/ClusterRole"] });
    } else if (key === "resource.inclusions") {
      const except = readRules(field).flatMap(listKinds);
      if (except.length > 0) addKindDifference(settings, field, reason, { kinds: ["*/*"], except });
    }
  }
}

function addKindDifference(
  { kindDifferences }: Settings,
  field: Fields,
  reason: string,
  scope: { kinds: string[]; except?: string[]; clusters?: string[] },
): void {
  const key = field.path.replace(/^data\W+|"\]/g, "");
  // Give all Lua health checks the same message, so that they are merged into one entry of `kindDifferences`. That list
  // must stay short, because it is stored in the spec of each Release.
  const message = `${reason === LUA ? "a health check" : key} in argocd-cm: ${reason}`;
  const same = kindDifferences?.find((one) => one.message === message && !one.clusters && !scope.clusters);
  if (same) same.kinds.push(...scope.kinds);
  else kindDifferences?.push({ ...scope, message });
}

function readRules(field: Fields): Fields[] {
  return new Fields(parseEmbedded(field.peek()), field.path).items();
}

/** Returns the patterns of a rule of `resource.exclusions` or `resource.inclusions`, as `GROUP/KIND`. */
function listKinds(rule: Fields): string[] {
  const [groups, kinds] = ["apiGroups", "kinds"].map((key) => rule.items(key).map((item) => item.string() ?? ""))
    .map((patterns) => patterns.length > 0 ? patterns : ["*"]);
  return groups!.flatMap((group) => kinds!.map((kind) => `${group}/${kind}`));
}

/** Adds one key of argocd-cmd-params-cm to `settings`, or reports it. */
export function readParameter(key: string, field: Fields, settings: Settings): void {
  const text = String(field.value()).trim();
  if (key === "applicationsetcontroller.policy") settings.setPolicy = text;
  if (key === "applicationsetcontroller.enable.policy.override") settings.allowsPolicyOverride = text === "true";
  const [, reason] = findReason(OTHER_PARAMETERS, key, text);
  const seconds = key === "controller.sync.timeout.seconds" && /^\d{1,7}$/.test(text) ? Number(text) : 0;
  if (seconds > 0) settings.timeout = seconds < DEFAULT_TIMEOUT_SECONDS ? "5m" : `${seconds}s`;
  if (reason && seconds < DEFAULT_TIMEOUT_SECONDS) field.drop("", reason);
}

function readExclusions(field: Fields, settings: Settings): Exclusion[] {
  return readRules(field).flatMap((rule) => {
    const groups = rule.items("apiGroups").map((group) => group.string() ?? "");
    const clusters = rule.strings("clusters");
    if ((clusters.length === 0 || clusters.includes("*")) && groups.every((group) => /^\*?[\w.-]*$/.test(group))) {
      return compact({ groups, kinds: rule.strings("kinds") }) as Exclusion;
    }
    const reason = "the Releases render these objects, because the rule names clusters or has a complex pattern";
    field.report(rule.path, reason);
    addKindDifference(settings, field, reason, { kinds: listKinds(rule), ...clusters.length > 0 && { clusters } });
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
    for (const key of Object.keys(entry)) {
      if (["health.lua", "ignoreDifferences", ...HARMLESS_CUSTOMIZATIONS].includes(key)) continue;
      field.report(field.path, `${key} of "${target}": ${UNKNOWN}`);
      addKindDifference(settings, field, `${key}: ${UNKNOWN}`, { kinds: [`${group}/${kind}`] });
    }
  }
}

function readHealthCheck(field: Fields, group: string, kind: string, settings: Settings): void {
  if (group === "argoproj.io" && kind === "Application") settings.assessesApplications = true;
  else {
    field.report("health checks", `"${group}/${kind}": ${LUA}`);
    addKindDifference(settings, field, LUA, { kinds: [`${group}/${kind}`] });
  }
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
  for (const { path, reason, impact } of entry.listDropped()) {
    field.report(path, reason, impact);
    if (impact !== "Minor") addKindDifference(settings, field, reason, { kinds: [`${group}/${kind}`] });
  }
}
