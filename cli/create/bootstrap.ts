/** Builds the objects of `convoy bootstrap`. @module */
import { GROUP, HUB_CLUSTER, HUB_SERVICE_ACCOUNT } from "../../shared/api/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { OWNER_ANNOTATION } from "../../shared/cluster/target/mod.ts";
import { apiVersionOf, type KubeObject, type Resource } from "../../shared/kube/client/mod.ts";
import { buildRelease, type NewObject, type ReleaseFlags } from "./objects.ts";
import { parseReference } from "../../shared/hub/mod.ts";

export interface BootstrapFlags extends Omit<ReleaseFlags, "values"> {
  cluster?: string;
  decryptionSecret?: string;
  allNamespaces?: boolean;
}

export interface Root {
  namespace: string;
  name: string;
}

const RBAC = "rbac.authorization.k8s.io";
const MANAGE = ["get", "list", "watch", "create", "update", "patch", "delete"];
const SOURCES = ["gitrepositories", "helmregistries", "ociregistries"];

/** A subset of `admin`. It writes no subresource, so a commit cannot pin, mutate, approve or set `inCluster`. */
const NAMESPACE_RULES: JsonObject[] = [
  {
    apiGroups: [GROUP],
    resources: ["releases", "releasesets", "clusters", "grants", "notifications", ...SOURCES],
    verbs: MANAGE,
  },
  // A Notification that posts plans needs this.
  { apiGroups: [GROUP], resources: ["releases/diff"], verbs: ["get"] },
  { apiGroups: [""], resources: ["secrets", "configmaps"], verbs: MANAGE },
];

const FLEET_RULES: JsonObject[] = [
  ...NAMESPACE_RULES,
  { apiGroups: [GROUP], resources: ["healthrules"], verbs: MANAGE },
  { apiGroups: [""], resources: ["namespaces", "serviceaccounts"], verbs: MANAGE },
  { apiGroups: [""], resources: ["serviceaccounts"], resourceNames: [HUB_SERVICE_ACCOUNT], verbs: ["impersonate"] },
  { apiGroups: [RBAC], resources: ["roles", "rolebindings"], verbs: MANAGE },
  { apiGroups: [RBAC], resources: ["clusterroles"], resourceNames: ["view", "edit", "admin"], verbs: ["bind"] },
];

/** A root that follows another tool writes only these kinds. A source may name only a Secret that its writer can get. */
const FOLLOWING_RULES: JsonObject[] = [
  { apiGroups: [GROUP], resources: ["releases", "releasesets", ...SOURCES], verbs: MANAGE },
  { apiGroups: [""], resources: ["secrets"], verbs: ["get"] },
];

export type Access = { resource: Resource; object: KubeObject }[];

/** Returns the hub ServiceAccount, its role and its binding. */
export function buildAccess(namespace: string, allNamespaces = false): Access {
  return allNamespaces
    ? buildBoundRole(namespace, "ClusterRole", `${HUB_SERVICE_ACCOUNT}:${namespace}`, FLEET_RULES)
    : buildBoundRole(namespace, "Role", HUB_SERVICE_ACCOUNT, NAMESPACE_RULES);
}

/** The role has its own name, so that a later root of the usual kind still gets the wider one. */
export function buildFollowingAccess(namespace: string): Access {
  return buildBoundRole(namespace, "Role", `${HUB_SERVICE_ACCOUNT}-follow`, FOLLOWING_RULES);
}

function buildBoundRole(namespace: string, kind: string, name: string, rules: JsonObject[]): Access {
  const build = (group: string, kind: string, name: string, fields: object = {}) => {
    const namespaced = !kind.startsWith("Cluster");
    const resource = { group, version: "v1", plural: `${kind.toLowerCase()}s`, kind, namespaced };
    // If the exported objects are committed, the Release must not manage the permissions that it depends on.
    const metadata = { name, ...(namespaced && { namespace }), annotations: { "argocd.argoproj.io/hook": "Skip" } };
    return { resource, object: { apiVersion: apiVersionOf(resource), kind, metadata, ...fields } };
  };
  return [
    build("", "ServiceAccount", HUB_SERVICE_ACCOUNT),
    build(RBAC, kind, name, { rules }),
    build(RBAC, `${kind}Binding`, name, {
      roleRef: { apiGroup: RBAC, kind, name },
      subjects: [{ kind: "ServiceAccount", namespace, name: HUB_SERVICE_ACCOUNT }],
    }),
  ];
}

/** Returns the root Release. @throws UsageError */
export async function buildRoot(root: Root, source: string, flags: BootstrapFlags): Promise<NewObject> {
  const release = await buildRelease(root.name, { ...flags, values: [] }, {
    namespace: root.namespace,
    cluster: parseReference(flags.cluster ?? HUB_CLUSTER),
    source: parseReference(source),
  });
  const render = release.spec["render"] as JsonObject;
  if (flags.decryptionSecret) render["decryption"] = { secretRef: { name: flags.decryptionSecret } };
  if (Object.keys(render).length > 0) release.spec["render"] = render;
  else delete release.spec["render"];
  release.spec["hub"] = { scope: "Fleet" };
  return markAdoptable(release, root);
}

/** Allows the root Release to manage the object, once its directory contains it. */
export function markAdoptable(object: NewObject, { namespace, name }: Root): NewObject {
  const annotations = { [OWNER_ANNOTATION]: `${namespace}/${name}` };
  return { ...object, metadata: { ...object.metadata, namespace, annotations } };
}
