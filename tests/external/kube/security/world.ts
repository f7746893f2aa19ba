/** A hub and a real target cluster, on which each check creates its own teams. @module */
import { type CommandResult, runConvoy } from "../../../harness/run_convoy.ts";
import { parseYaml } from "../../../../shared/base/yaml/mod.ts";
import assert from "node:assert/strict";
import {
  CLUSTERS,
  CONFIG_MAPS,
  type ConfigMap,
  GIT_REPOSITORIES,
  GRANTS,
  NAMESPACES,
  type Release,
  RELEASES,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import {
  apiVersionOf,
  createKubeClient,
  ignoreNotFound,
  type KubeClient,
  kubeconfigFileTransport,
  type KubeObject,
  type Resource,
  type Transport,
} from "../../../../shared/kube/client/mod.ts";
import { TestRepository } from "../../../support/sources/repository.ts";
import { condition, hasCondition, targetResource } from "../../../harness/system.ts";
import { until } from "../aggregated/host.ts";
import type { ControlPlane } from "../control_plane.ts";

const RBAC = "rbac.authorization.k8s.io";
export const CLUSTER_ROLES = targetResource(RBAC, "v1", "clusterroles", "ClusterRole", false);
const CLUSTER_BINDINGS = targetResource(RBAC, "v1", "clusterrolebindings", "ClusterRoleBinding", false);
const BINDINGS = targetResource(RBAC, "v1", "rolebindings", "RoleBinding");

export type Rule = (world: World) => Promise<void>;

export function object(resource: Resource, namespace: string, name: string, fields: object = {}): KubeObject {
  const metadata = { name, ...(resource.namespaced && { namespace }) };
  return { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata, ...fields };
}

export function apply<T extends KubeObject>(client: KubeClient, ...args: Parameters<typeof object>): Promise<T> {
  return client.apply<T>(args[0], object(...args), { fieldManager: "test", force: true });
}

/** Binds a ClusterRole, or a new one with these rules, in a namespace or in the whole cluster. */
export async function bind(client: KubeClient, user: string, role: string | object[], namespace = ""): Promise<void> {
  const id = crypto.randomUUID();
  const name = typeof role === "string" ? role : id;
  if (name === id) await apply(client, CLUSTER_ROLES, "", name, { rules: role });
  await apply(client, namespace ? BINDINGS : CLUSTER_BINDINGS, namespace, id, {
    roleRef: { apiGroup: RBAC, kind: "ClusterRole", name },
    subjects: [{ apiGroup: RBAC, kind: "User", name: user }],
  });
  // Bindings take effect in order, so this one is active once a later one is.
  const probe = { apiGroups: ["probe.example.com"], resources: [id], verbs: ["get"] };
  await apply(client, CLUSTER_ROLES, "", `${id}-probe`, { rules: [probe] });
  await apply(client, namespace ? BINDINGS : CLUSTER_BINDINGS, namespace, `${id}-probe`, {
    roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: `${id}-probe` },
    subjects: [{ apiGroup: RBAC, kind: "User", name: user }],
  });
  await until(`the binding of ${user}`, async () => {
    const spec = { user, resourceAttributes: { group: "probe.example.com", resource: id, verb: "get", namespace } };
    const body = { apiVersion: "authorization.k8s.io/v1", kind: "SubjectAccessReview", spec };
    const path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
    return (await client.raw<{ status: { allowed: boolean } }>({ method: "POST", path, body })).status.allowed;
  });
}

export class World {
  readonly hub: KubeClient;
  #teams = 0;

  private constructor(
    readonly mode: string,
    readonly kubeconfig: string,
    private readonly transport: Transport,
    readonly target: KubeClient,
    readonly plane: ControlPlane,
  ) {
    this.hub = createKubeClient(transport);
  }

  static async connect(stack: AsyncDisposableStack, mode: string, kubeconfig: string, plane: ControlPlane) {
    const hub = await kubeconfigFileTransport(kubeconfig);
    const target = await kubeconfigFileTransport(plane.kubeconfig);
    for (const { close } of [hub, target]) stack.defer(close);
    return new World(mode, kubeconfig, hub, createKubeClient(target), plane);
  }

  as(user: string): KubeClient {
    const request: Transport["request"] = (r) =>
      this.transport.request({ ...r, headers: { ...r.headers, "impersonate-user": user } });
    return createKubeClient({ request, close() {} });
  }

  /** Creates a team's namespace with a GitRepository, and a platform namespace with the Cluster `prod`. */
  async addTeam(platform?: string): Promise<Team> {
    const name = `${this.mode}-${++this.#teams}`;
    const repository = await TestRepository.create(this.plane.dir);
    const team = new Team(this, name, platform ?? `${name}-platform`, repository);
    for (const namespace of [name, team.platform]) await apply(this.hub, NAMESPACES, "", namespace);
    for (const namespace of [team.app, team.other]) await apply(this.target, NAMESPACES, "", namespace);
    if (!platform) await team.addCluster(team.platform);
    await repository.commit({ "README.md": "" });
    await team.addRepository(name, "apps");
    return team;
  }
}

export class Team {
  /** The team's namespace on the target, and one that is not meant for it. */
  readonly app: string;
  readonly other: string;
  readonly deployer: string;

  constructor(readonly world: World, readonly name: string, readonly platform: string, readonly git: TestRepository) {
    this.app = `${name}-app`;
    this.other = `${name}-other`;
    this.deployer = `system:serviceaccount:${this.app}:deployer`;
  }

  async addCluster(namespace: string, { name = "prod", as = "", spec = {} } = {}): Promise<void> {
    const { hub, plane } = this.world;
    const text = await Deno.readTextFile(plane.kubeconfig);
    const kubeconfig = as ? text.replace("user: {", `user: {as: ${as}, `) : text;
    await apply(hub, SECRETS, namespace, name, { stringData: { kubeconfig } });
    await apply(hub, CLUSTERS, namespace, name, { spec: { kubeconfigSecretRef: { name }, qps: 1000, ...spec } });
  }

  addRepository(namespace: string, name: string, spec: object = {}): Promise<KubeObject> {
    const defaults = { url: this.git.url, ref: { branch: "main" }, interval: "1s" };
    return apply(this.world.hub, GIT_REPOSITORIES, namespace, name, { spec: { ...defaults, ...spec } });
  }

  /** Returns the client of a new user with a role in the team's namespace. `cluster-admin` is bound in the whole hub. */
  async addUser(role: string | object[], name = `${this.name}-${role}`): Promise<KubeClient> {
    await bind(this.world.hub, name, role, role === "cluster-admin" ? "" : this.name);
    return this.world.as(name);
  }

  /** Runs the CLI as a new user with `edit` in the team's namespace. */
  async runConvoy(...args: string[]): Promise<CommandResult> {
    await this.addUser("edit");
    const config = parseYaml(await Deno.readTextFile(this.world.kubeconfig)).value as {
      users: [{ user: { as?: string } }];
    };
    config.users[0].user.as = `${this.name}-edit`;
    const file = `${this.world.plane.dir}/${this.name}.kubeconfig`;
    await Deno.writeTextFile(file, JSON.stringify(config));
    return await runConvoy(file, ...args, "-n", this.name);
  }

  /** Grants the Cluster `prod` with the ServiceAccount `deployer` and the namespace {@link app}. */
  grant(spec: object = {}): Promise<KubeObject> {
    return apply(this.world.hub, GRANTS, this.platform, this.name, {
      spec: {
        namespaces: [this.name],
        clusters: { names: ["prod"] },
        serviceAccounts: [{ namespace: this.app, name: "deployer" }],
        targetNamespaces: [this.app],
        ...spec,
      },
    });
  }

  revoke(): Promise<unknown> {
    return this.world.hub.delete(GRANTS, { namespace: this.platform, name: this.name });
  }

  /** Returns the spec of a Release of this directory on the platform's Cluster. */
  spec(path: string, spec: object = {}): object {
    return {
      cluster: { namespace: this.platform, name: "prod" },
      source: { git: { repository: "apps", path } },
      ...spec,
    };
  }

  addRelease(name: string, spec: object = {}): Promise<Release> {
    return apply(this.world.hub, RELEASES, this.name, name, { spec: this.spec(name, spec) });
  }

  /** Waits for a condition of the current generation, such as `Applied=False NotGranted`. */
  expect(name: string, expected: string, message = /^/): Promise<Release> {
    const [type = "", status = "", reason] = expected.split(/[= ]/);
    return until(`${expected} of ${this.name}/${name}`, async () => {
      const release = await this.world.hub.get<Release>(RELEASES, { namespace: this.name, name });
      const found = condition(release, type);
      assert(
        hasCondition(release, type, status, reason) && message.test(found!.message) &&
          found!.observedGeneration === release.metadata.generation,
        JSON.stringify(release.status?.conditions),
      );
      return release;
    });
  }

  /** Reads a ConfigMap on the target. */
  read(name: string, namespace = this.app): Promise<ConfigMap | undefined> {
    return ignoreNotFound(this.world.target.get<ConfigMap>(CONFIG_MAPS, { namespace, name }));
  }

  async expectData(name: string, data: Record<string, string>, namespace = this.app): Promise<void> {
    await until(`the data of ${namespace}/${name}`, async () => {
      assert.deepEqual((await this.read(name, namespace))?.data, data);
      return true;
    });
  }
}
