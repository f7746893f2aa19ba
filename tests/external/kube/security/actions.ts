/** The requests behind each row of the table of roles. @module */
import {
  API_VERSION,
  CLUSTERS,
  GIT_REPOSITORIES,
  GRANTS,
  HEALTH_RULES,
  HELM_REGISTRIES,
  NOTIFICATIONS,
  OCI_REGISTRIES,
  PLANS,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
  RENDERS,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import { type KubeClient, type Resource, StatusError } from "../../../../shared/kube/client/mod.ts";
import { object, type Team } from "./world.ts";

type Attempt = () => Promise<unknown>;

const SOURCES = [GIT_REPOSITORIES, HELM_REGISTRIES, OCI_REGISTRIES];

/** Whether a request passes authorization and admission. The objects need not exist or be valid. */
export async function isAllowed(attempt: Attempt): Promise<boolean> {
  try {
    await attempt();
    return true;
  } catch (error) {
    if (!(error instanceof StatusError) || ![400, 403, 404, 422].includes(error.code)) throw error;
    return error.code !== 403;
  }
}

const list = (user: KubeClient, namespace: string) => (resource: Resource) => () => user.list(resource, { namespace });
const create = (user: KubeClient, namespace: string, fields = {}) => (resource: Resource) => () =>
  user.create(resource, object(resource, namespace, "new", fields), { dryRun: true });
const send = (user: KubeClient, namespace: string, method: "GET" | "POST" | "PUT", path: string) => () =>
  user.raw({
    method,
    path: `/apis/${API_VERSION}/namespaces/${namespace}/${path}`,
    ...(method !== "GET" && { body: {} }),
  });

export const ACTIONS: Record<string, (user: KubeClient, team: Team) => Attempt[]> = {
  "Read Releases, Clusters, sources and Grants": (user, { name }) =>
    [RELEASES, RELEASE_SETS, RELEASE_INVENTORIES, CLUSTERS, ...SOURCES, GRANTS].map(list(user, name)),
  "Read Secrets and Renders": (user, { name }) => [
    ...[SECRETS, RENDERS].map(list(user, name)),
    ...["render", "diff"].map((subresource) => send(user, name, "GET", `releases/a/${subresource}`)),
  ],
  "Create and read Plans": (
    user,
    { name },
  ) => [list(user, name)(PLANS), create(user, name)(PLANS), send(user, name, "GET", "plans/a/diff")],
  "Write Releases, ReleaseSets, Clusters and sources": (user, { name }) =>
    [RELEASES, RELEASE_SETS, CLUSTERS, ...SOURCES].map(create(user, name)),
  "Pin, mutate, restart and approve": (user, { name }) => [
    ...["pin", "mutations"].map((subresource) => send(user, name, "PUT", `releases/a/${subresource}`)),
    ...["releases/a/lifecycle", "releasesets/a/approve"].map((path) => send(user, name, "POST", path)),
  ],
  "Read Notifications": (user, { name }) => [list(user, name)(NOTIFICATIONS)],
  "Write Notifications": (user, { name }) => [create(user, name)(NOTIFICATIONS)],
  "Write Grants": (user, { name }) => [create(user, name)(GRANTS)],
  "Read Clusters and Secrets in another namespace": (user, { platform }) =>
    [CLUSTERS, SECRETS].map(list(user, platform)),
  "Set spec.inCluster": (user, { name }) => [create(user, name, { spec: { inCluster: true } })(CLUSTERS)],
  "Write status, inventories, Renders and HealthRules": (user, { name }) => [
    ...["releases", "gitrepositories", "clusters", "notifications", "plans"].map((plural) =>
      send(user, name, "PUT", `${plural}/a/status`)
    ),
    ...[RELEASE_INVENTORIES, RENDERS, HEALTH_RULES].map(create(user, name)),
  ],
};
