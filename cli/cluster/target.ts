/** The ServiceAccount, bindings and token that give Convoy access to a target cluster. @module */
import {
  createRestMapper,
  ignoreNotFound,
  ignoreReasons,
  keyOf,
  type KubeClient,
  type KubeObject,
  type ObjectMeta,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import { NAMESPACES, type Secret, SECRETS } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { poll } from "../wait/poll.ts";
import { type Change, type ClusterKey, getOwned, ownerLabels, planDelete, planWrite } from "./changes.ts";

/** Some managed clusters reject writes to kube-system. */
const NAMESPACE = "convoy-system";
const TOKEN_TYPE = "kubernetes.io/service-account-token";
const RBAC = { group: "rbac.authorization.k8s.io", version: "v1", namespaced: false };
const CLUSTER_ROLES: Resource = { ...RBAC, plural: "clusterroles", kind: "ClusterRole" };
const CLUSTER_ROLE_BINDINGS: Resource = { ...RBAC, plural: "clusterrolebindings", kind: "ClusterRoleBinding" };
const ROLE_BINDINGS: Resource = { ...RBAC, plural: "rolebindings", kind: "RoleBinding", namespaced: true };
const SERVICE_ACCOUNTS: Resource = { ...SECRETS, plural: "serviceaccounts", kind: "ServiceAccount" };

export interface Permissions {
  clusterRole?: string;
  targetNamespace?: string[];
  readOnly?: boolean;
}

type Binding = KubeObject & { roleRef?: { name: string } };

/** Each Cluster has its own ServiceAccount, so that it can be limited and revoked separately. */
function accountMetadata(key: ClusterKey): ObjectMeta {
  return { namespace: NAMESPACE, name: `convoy.${key.namespace}.${key.name}`, labels: ownerLabels(key) };
}

/**
 * Returns the name and labels of the ClusterRole that `--read-only` creates. Each Cluster has its own role, which is
 * deleted together with its binding.
 */
function readerMetadata({ name, labels }: ObjectMeta): ObjectMeta {
  return { name: name.replace(/^convoy/, "convoy-reader"), labels: labels! };
}

function isReaderBinding({ roleRef }: Binding, account: ObjectMeta): boolean {
  return roleRef?.name === readerMetadata(account).name;
}

/**
 * Plans a ClusterRole that can read every kind that the cluster serves, except Secrets. The rules list each group and
 * resource by name, because wildcards would grant too much. A group wildcard includes the core group and its Secrets. A
 * resource wildcard includes subresources, where a GET can open a console or a proxy.
 */
async function planReaderRole(client: KubeClient, account: ObjectMeta, clock: Clock): Promise<Change> {
  const served = (await createRestMapper(client, { clock }).resources())
    .filter(({ group, plural }) => group !== "" || plural !== SECRETS.plural);
  const rules = [...Map.groupBy(served, ({ group }) => group)].sort(([a], [b]) => a < b ? -1 : 1).map((
    [group, resources],
  ) => ({
    apiGroups: [group],
    resources: resources.map(({ plural }) => plural).sort(),
    verbs: ["get", "list", "watch"],
  }));
  const metadata = readerMetadata(account);
  return planWrite(client, CLUSTER_ROLES, { metadata, rules }, await getOwned(client, CLUSTER_ROLES, metadata));
}

/** Returns the ClusterRole of `--read-only`, if one of the bindings names it. */
async function findReaderRole(client: KubeClient, account: ObjectMeta, bindings: Binding[]): Promise<KubeObject[]> {
  if (!bindings.some((binding) => isReaderBinding(binding, account))) return [];
  const role = await getOwned(client, CLUSTER_ROLES, readerMetadata(account));
  return role ? [role] : [];
}

function formatSelector({ labels = {} }: ObjectMeta): string {
  return Object.entries(labels).map((label) => label.join("=")).join();
}

/** Returns the value that the hub reports as `status.clusterID`. */
export async function readClusterId(client: KubeClient): Promise<string> {
  return (await client.get(NAMESPACES, { name: "kube-system" })).metadata.uid!;
}

/** Returns the changes to the target, after checking them with server-side dry runs where that is possible. */
export async function planTarget(
  client: KubeClient,
  key: ClusterKey,
  permissions: Permissions,
  clock: Clock,
): Promise<{ changes: Change[]; tokenSecret: ObjectMeta; isReadOnly: boolean }> {
  const metadata = accountMetadata(key);
  const namespace = await ignoreNotFound(client.get(NAMESPACES, { name: NAMESPACE }));
  const account = await getOwned(client, SERVICE_ACCOUNTS, metadata);
  const secrets = await client.list(SECRETS, {
    namespace: NAMESPACE,
    labelSelector: formatSelector(metadata),
    fieldSelector: `type=${TOKEN_TYPE}`,
  });
  // Kubernetes deletes the Secrets of a previous ServiceAccount with this name, but it may not have done so yet.
  const secret = account &&
    secrets.items.find(({ metadata: { annotations } }) =>
      [undefined, account.metadata.uid].includes(annotations?.["kubernetes.io/service-account.uid"])
    );
  const tokenSecret = {
    ...metadata,
    // A token is derived from the name of its Secret, so reusing a name would make a revoked token valid again.
    name: secret?.metadata.name ?? `${metadata.name}-${crypto.randomUUID().slice(0, 8)}`,
    annotations: { "kubernetes.io/service-account.name": metadata.name },
  };

  const { summary, send } = planWrite(client, NAMESPACES, { metadata: { name: NAMESPACE } }, namespace);
  // All registrations of a cluster share the namespace, so another command may create it first.
  const writeNamespace: Change = { summary, send: (dryRun) => ignoreReasons(send(dryRun), "AlreadyExists") };
  const writeAccount = planWrite(client, SERVICE_ACCOUNTS, { metadata, automountServiceAccountToken: false }, account);
  const { changes: bindings, isReadOnly } = await planBindings(client, metadata, permissions, clock);
  const writeToken = planWrite(client, SECRETS, { metadata: tokenSecret, type: TOKEN_TYPE }, secret);

  for (const change of [...bindings, ...(namespace ? [writeAccount, writeToken] : [writeNamespace])]) {
    await change.send(true);
  }
  return { changes: [writeNamespace, writeAccount, ...bindings, writeToken], tokenSecret, isReadOnly };
}

async function planBindings(
  client: KubeClient,
  account: ObjectMeta,
  permissions: Permissions,
  clock: Clock,
): Promise<{ changes: Change[]; isReadOnly: boolean }> {
  const resourceOf = ({ namespace }: ObjectMeta) => namespace ? ROLE_BINDINGS : CLUSTER_ROLE_BINDINGS;
  const labels = account.labels!;
  const labelSelector = formatSelector(account);
  const lists = await Promise.all([CLUSTER_ROLE_BINDINGS, ROLE_BINDINGS].map((r) => client.list(r, { labelSelector })));
  const existing = new Map(lists.flatMap((list) => list.items).map((binding) => [keyOf(binding), binding]));
  // Running the command again, for example to add a label, must not widen limited permissions to the default.
  const { readOnly = false, targetNamespace, clusterRole } = permissions;
  if (existing.size > 0 && !readOnly && !clusterRole && !targetNamespace) {
    const kept = [...existing.values()];
    return {
      changes: kept.map((live) => planWrite(client, resourceOf(live.metadata), { metadata: live.metadata }, live)),
      isReadOnly: kept.every((binding) => isReaderBinding(binding, account)),
    };
  }
  const role = readOnly ? readerMetadata(account).name : clusterRole ?? (targetNamespace ? "admin" : "cluster-admin");
  if (!readOnly && !await ignoreNotFound(client.get(CLUSTER_ROLES, { name: role }))) {
    throw new Error(`ClusterRole "${role}" does not exist; create it, or correct --cluster-role`);
  }
  const scopes = targetNamespace ? [...new Set(targetNamespace)].map((namespace) => ({ namespace })) : [{}];
  const changes: Change[] = readOnly ? [await planReaderRole(client, account, clock)] : [];
  for (const scope of scopes) {
    // The name includes the role, because roleRef is immutable.
    const metadata = { ...scope, name: `${account.name}:${role}`, labels };
    const resource = resourceOf(metadata);
    changes.push(planWrite(client, resource, {
      metadata,
      roleRef: { apiGroup: RBAC.group, kind: "ClusterRole", name: role },
      subjects: [{ kind: "ServiceAccount", namespace: account.namespace, name: account.name }],
    }, await getOwned(client, resource, metadata)));
    existing.delete(keyOf({ metadata }));
  }
  const removed = [...existing.values()];
  changes.push(...removed.map((live) => planDelete(client, resourceOf(live.metadata), live)));
  if (role !== readerMetadata(account).name) {
    for (const live of await findReaderRole(client, account, removed)) {
      changes.push(planDelete(client, CLUSTER_ROLES, live));
    }
  }
  return { changes, isReadOnly: readOnly };
}

/** Lists the objects that {@link planTarget} has created, except for the Namespace, which other objects share. */
export async function listAccess(
  client: KubeClient,
  key: ClusterKey,
): Promise<{ resource: Resource; object: KubeObject }[]> {
  const account = accountMetadata(key);
  const labelSelector = formatSelector(account);
  const lists = [CLUSTER_ROLE_BINDINGS, ROLE_BINDINGS, SECRETS, SERVICE_ACCOUNTS].map(async (resource) => {
    const scope = resource.group === RBAC.group ? {} : { namespace: NAMESPACE };
    const { items } = await client.list(resource, { ...scope, labelSelector });
    // An object that a user has copied keeps the labels.
    return items.filter(({ metadata: { name } }) =>
      name.startsWith(account.name) && /^(:.+|-[0-9a-f]{8})?$/.test(name.slice(account.name.length))
    ).map((object) => ({ resource, object }));
  });
  const access = (await Promise.all(lists)).flat();
  const roles = await findReaderRole(client, account, access.map(({ object }) => object));
  return [...access, ...roles.map((object) => ({ resource: CLUSTER_ROLES, object }))];
}

/** Returns the token in a Secret, or undefined if there is none yet. */
export async function readToken(client: KubeClient, metadata: ObjectMeta): Promise<string | undefined> {
  const token = (await ignoreNotFound(client.get<Secret>(SECRETS, metadata)))?.data?.token;
  return token && atob(token);
}

/** Waits until the target's token controller has filled in the token Secret. */
export function waitForToken(
  client: KubeClient,
  metadata: ObjectMeta,
  timeoutMs: number,
  clock: Clock,
): Promise<string> {
  return poll<string>(async () => {
    const token = await readToken(client, metadata);
    return token ? { done: token } : { pending: "check that kube-controller-manager runs its token controller" };
  }, { clock, timeoutMs, timeoutMessage: `Secret ${keyOf({ metadata })} received no token` });
}
