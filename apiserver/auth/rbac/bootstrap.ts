/** The built-in RBAC objects: Convoy's roles and the standard Kubernetes ones. @module */
import { GROUP, HUB_SERVICE_ACCOUNT, SYSTEM_NAMESPACE } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { RBAC_GROUP } from "./model.ts";

/** Process groups with their own API identity. Each has a ServiceAccount named `convoy-NAME`. */
const ROLE_IDENTITIES = ["controller-manager", "observer"] as const;

const API_VERSION = `${RBAC_GROUP}/v1`;
const READ = ["get", "list", "watch"];
const WRITE = ["create", "update", "patch", "delete", "deletecollection"];
const ALL = ["*"];
const SOURCES = ["gitrepositories", "helmregistries", "ociregistries"];
const WITH_STATUS = ["releases", "releasesets", "clusters", "notifications", ...SOURCES];
/** Resources that viewers can read. Renders and Plans are excluded because they can contain Secret manifests. */
const VIEWABLE = [
  "releaseinventories",
  "healthrules",
  "grants",
  "releases/source",
  "releasesets/source",
  ...WITH_STATUS,
  ...WITH_STATUS.map((r) => `${r}/status`),
];
/** Rules for the action subresources. POST maps to the verb create, PUT to update and DELETE to delete. */
const ACTION_RULES: JsonObject[] = [
  convoy(["releases/sync", "releases/lifecycle"], ["create"]),
  convoy(["releases/pin", "releases/mutations"], ["update", "delete"]),
  convoy(["releasesets/approve", "releasesets/sync"], ["create"]),
  convoy(["releasesets/pin"], ["update", "delete"]),
];
const OVERRIDE_FREEZE = convoy(["clusters/freeze-override"], ["use"]);
const EVENTS = core(["events"], ["create", "patch", "update"]);
const LEASES = leases([...READ, "create", "update", "patch"]);
/** For Releases with `spec.hub`. The drift loop sends its dry runs as the same ServiceAccount. */
const ACT_IN_HUB = { ...core(["serviceaccounts"], ["impersonate"]), resourceNames: [HUB_SERVICE_ACCOUNT] };
const METRICS = paths(["/metrics"], ["get"]);

function rule(apiGroups: string[], resources: string[], verbs: string[]): JsonObject {
  return { verbs, apiGroups, resources };
}
function core(resources: string[], verbs: string[]): JsonObject {
  return rule([""], resources, verbs);
}
function convoy(resources: string[], verbs: string[]): JsonObject {
  return rule([GROUP], resources, verbs);
}
function leases(verbs: string[]): JsonObject {
  return rule(["coordination.k8s.io"], ["leases"], verbs);
}
function paths(nonResourceURLs: string[], verbs: string[]): JsonObject {
  return { verbs, nonResourceURLs };
}

function meta(name: string, labels: Record<string, string> = {}, namespace?: string): JsonObject {
  return {
    name,
    ...(namespace ? { namespace } : {}),
    annotations: { [AUTOUPDATE]: "true" },
    labels: { "kubernetes.io/bootstrapping": "rbac-defaults", ...labels },
  };
}

/** Setting this annotation to "false" stops startup from updating a built-in object. Deleted ones are recreated. */
export const AUTOUPDATE = "rbac.authorization.kubernetes.io/autoupdate";

const aggregationLabel = (to: string) => `rbac.authorization.k8s.io/aggregate-to-${to}`;

function clusterRole(name: string, rules: JsonObject[], labels: Record<string, string> = {}): JsonObject {
  return { apiVersion: API_VERSION, kind: "ClusterRole", metadata: meta(name, labels), rules };
}

function aggregated(name: string, labels: Record<string, string> = {}): JsonObject {
  const selector = { matchLabels: { [aggregationLabel(name)]: "true" } };
  return { ...clusterRole(name, [], labels), aggregationRule: { clusterRoleSelectors: [selector] } };
}

function group(name: string): JsonObject {
  return { apiGroup: RBAC_GROUP, kind: "Group", name };
}

function clusterRoleBinding(name: string, role: string, subjects: JsonObject[]): JsonObject {
  return {
    apiVersion: API_VERSION,
    kind: "ClusterRoleBinding",
    metadata: meta(name),
    roleRef: { apiGroup: RBAC_GROUP, kind: "ClusterRole", name: role },
    subjects,
  };
}

/** Returns a process group's subjects: a Group for client certificates and a ServiceAccount for tokens. */
function processSubjects(name: string, namespace: string): JsonObject[] {
  return [
    group(`convoy:${name}`),
    { kind: "ServiceAccount", name: `convoy-${name}`, namespace },
  ];
}

const CONTROLLER_MANAGER: JsonObject[] = [
  // Finalizers are added and removed by updating the full object.
  convoy(["releases", "clusters"], [...READ, "update"]),
  convoy(["releases/status"], ["get", "patch"]),
  // The ReleaseSet controller applies Releases and can delete those of clusters that are no longer selected.
  convoy(["releases"], ["create", "patch", "delete"]),
  // For the pins of a ReleaseSet, whose authors need the same permission.
  OVERRIDE_FREEZE,
  convoy(["releasesets", "healthrules", "grants"], READ),
  // The ReleaseSet controller creates a pinned GitRepository for each commit that it rolls out.
  convoy(["gitrepositories"], ["create", "patch", "delete"]),
  convoy(["clusters/status", "releasesets/status", ...SOURCES.map((s) => `${s}/status`)], ["get", "update"]),
  convoy(SOURCES, READ),
  convoy(["notifications"], READ),
  convoy(["notifications/status"], ["get", "update"]),
  convoy(["plans"], [...READ, "create", "delete"]),
  convoy(["plans/status"], ["get", "update"]),
  // A plan is limited to the permissions of its requester.
  rule(["authorization.k8s.io"], ["subjectaccessreviews"], ["create"]),
  convoy(["releaseinventories"], [...READ, "create", "patch", "delete"]),
  // A recreated Release adopts its existing Renders by patching their owner references.
  convoy(["renders"], [...READ, "create", "patch", "delete"]),
  core(["secrets", "configmaps", "namespaces"], READ),
  // The namespace that stores the shared artifact key is created if it is missing.
  core(["namespaces"], ["create"]),
  // Needed to upgrade from 0.5.0. In that version, a Release that follows an Argo CD or Flux repository kept private
  // values in its spec, such as values that Terraform had set on the top Application. The controller moves these values
  // to a new Secret. RBAC cannot restrict `create` by name, so this rule covers all Secrets.
  core(["secrets"], ["create"]),
  ACT_IN_HUB,
  EVENTS,
  LEASES,
];

const OBSERVER: JsonObject[] = [
  convoy(["releases", "releasesets", "releaseinventories", "renders", "clusters", "healthrules", "grants"], READ),
  convoy(["releases/status"], ["get", "patch"]),
  // The create verb is withheld so that a late apply cannot recreate a deleted inventory.
  convoy(["releaseinventories"], ["patch"]),
  // In drift mode Correct, the observer requests a sync and the Release controller applies the objects.
  convoy(["releases/sync"], ["create"]),
  // The kubeconfigs of target clusters are stored in Secrets.
  core(["secrets"], READ),
  ACT_IN_HUB,
  EVENTS,
  LEASES,
];

const DISCOVERY = [
  "/api",
  "/api/*",
  "/apis",
  "/apis/*",
  "/healthz",
  "/livez",
  "/openapi",
  "/openapi/*",
  "/readyz",
  "/version",
  "/version/",
];

export const CLUSTER_ROLES: readonly JsonObject[] = [
  clusterRole("cluster-admin", [rule(ALL, ALL, ALL), paths(ALL, ALL)]),
  clusterRole("system:discovery", [paths(DISCOVERY, ["get"])]),
  clusterRole("system:basic-user", [
    rule(["authorization.k8s.io"], ["selfsubjectaccessreviews", "selfsubjectrulesreviews"], ["create"]),
    rule(["authentication.k8s.io"], ["selfsubjectreviews"], ["create"]),
  ]),
  clusterRole("system:public-info-viewer", [
    paths(["/healthz", "/livez", "/readyz", "/version", "/version/"], ["get"]),
  ]),
  clusterRole("system:monitoring", [
    paths(["/healthz", "/healthz/*", "/livez", "/livez/*", "/metrics", "/readyz", "/readyz/*"], ["get"]),
  ]),
  clusterRole("system:service-account-issuer-discovery", [
    paths(["/.well-known/openid-configuration", "/openid/v1/jwks"], ["get"]),
  ]),
  clusterRole("system:auth-delegator", [
    rule(["authentication.k8s.io"], ["tokenreviews"], ["create"]),
    rule(["authorization.k8s.io"], ["subjectaccessreviews"], ["create"]),
  ]),
  aggregated("admin"),
  aggregated("edit", { [aggregationLabel("admin")]: "true" }),
  aggregated("view", { [aggregationLabel("edit")]: "true" }),
  clusterRole("system:aggregate-to-admin", [
    rule(["authorization.k8s.io"], ["localsubjectaccessreviews"], ["create"]),
    rule([RBAC_GROUP], ["rolebindings", "roles"], [...WRITE, ...READ]),
  ], { [aggregationLabel("admin")]: "true" }),
  clusterRole("system:aggregate-to-edit", [
    core(["configmaps", "secrets", "serviceaccounts"], WRITE),
    core(["secrets"], READ),
    core(["serviceaccounts"], ["impersonate"]),
    core(["serviceaccounts/token"], ["create"]),
    core(["events"], WRITE),
    leases([...WRITE, ...READ]),
  ], { [aggregationLabel("edit")]: "true" }),
  clusterRole("system:aggregate-to-view", [
    core(["configmaps", "serviceaccounts", "events", "namespaces"], READ),
  ], { [aggregationLabel("view")]: "true" }),
  clusterRole("convoy:aggregate-to-admin", [convoy(["grants"], WRITE)], { [aggregationLabel("admin")]: "true" }),
  clusterRole("convoy:aggregate-to-edit", [
    convoy(WITH_STATUS, WRITE),
    convoy(["renders"], READ),
    convoy(["plans"], [...READ, ...WRITE]),
    convoy(["releases/render", "releases/values", "releases/diff", "releasesets/diff", "plans/diff"], ["get"]),
    convoy(["releases/objects", "releases/log"], ["get"]),
    ...ACTION_RULES,
    // A user who may edit a Cluster could also end its freeze.
    OVERRIDE_FREEZE,
  ], { [aggregationLabel("edit")]: "true" }),
  clusterRole("convoy:aggregate-to-view", [
    convoy(VIEWABLE, READ),
  ], { [aggregationLabel("view")]: "true" }),
  clusterRole("convoy:admin", [
    convoy(ALL, ALL),
    core(["namespaces", "secrets", "configmaps", "events"], [...READ, ...WRITE]),
    leases([...READ, ...WRITE]),
    METRICS,
  ]),
  clusterRole("convoy:view", [
    convoy(VIEWABLE, READ),
    core(["namespaces", "configmaps", "events"], READ),
    leases(READ),
    METRICS,
  ]),
  clusterRole("convoy:controller-manager", CONTROLLER_MANAGER),
  clusterRole("convoy:observer", OBSERVER),
];

const roles = (namespace: string): JsonObject[] => [{
  apiVersion: API_VERSION,
  kind: "Role",
  metadata: meta("convoy:controller-manager", {}, namespace),
  // The controller manager creates the Secret with the key that authenticates artifact downloads between processes.
  rules: [core(["secrets"], ["create"])],
}];

const roleBindings = (namespace: string): JsonObject[] => [{
  apiVersion: API_VERSION,
  kind: "RoleBinding",
  metadata: meta("convoy:controller-manager", {}, namespace),
  roleRef: { apiGroup: RBAC_GROUP, kind: "Role", name: "convoy:controller-manager" },
  subjects: processSubjects("controller-manager", namespace),
}];

const clusterRoleBindings = (namespace: string): JsonObject[] => [
  clusterRoleBinding("cluster-admin", "cluster-admin", [group("system:masters")]),
  clusterRoleBinding("system:discovery", "system:discovery", [group("system:authenticated")]),
  clusterRoleBinding("system:basic-user", "system:basic-user", [group("system:authenticated")]),
  clusterRoleBinding("system:public-info-viewer", "system:public-info-viewer", [
    group("system:authenticated"),
    group("system:unauthenticated"),
  ]),
  clusterRoleBinding("system:monitoring", "system:monitoring", [group("system:monitoring")]),
  clusterRoleBinding("system:service-account-issuer-discovery", "system:service-account-issuer-discovery", [
    group("system:serviceaccounts"),
  ]),
  clusterRoleBinding("convoy:admin", "convoy:admin", [group("convoy:admin")]),
  clusterRoleBinding("convoy:view", "convoy:view", [group("convoy:view")]),
  ...ROLE_IDENTITIES.map((name) =>
    clusterRoleBinding(`convoy:${name}`, `convoy:${name}`, processSubjects(name, namespace))
  ),
];

/** ServiceAccounts for Convoy processes that authenticate with a token instead of a certificate. */
const serviceAccounts = (namespace: string): JsonObject[] =>
  ROLE_IDENTITIES.map((name) => ({
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name: `convoy-${name}`, namespace },
  }));

/** Returns every built-in RBAC object for the given system namespace. */
export function bootstrapPolicy(namespace: string = SYSTEM_NAMESPACE): JsonObject[] {
  return [
    serviceAccounts(namespace),
    CLUSTER_ROLES,
    clusterRoleBindings(namespace),
    roles(namespace),
    roleBindings(namespace),
  ].flat();
}
