/** The Releases of an administrator and of two teams under Grants. The teams share a namespace on the target. @module */
import { join } from "node:path";
import { API_VERSION } from "../../../shared/api/mod.ts";
import type { Installation } from "./installation.ts";
import { type Tools, TOOLS_IMAGE } from "./tools.ts";

export const SHARED = "e2e-shared";
/** Only the Grant of the team billing includes this namespace. */
export const PRIVATE = "e2e-private";
/** The logs and the objects of the team billing contain this text. */
export const CONFIDENTIAL = "confidential-4711";
export const HUB_NAMESPACES = { shop: "e2e-team-shop", billing: "e2e-team-billing" } as const;
const TARGET_NAMESPACES = { shop: [SHARED], billing: [SHARED, PRIVATE] } as const;
const NAMESPACES = [SHARED, PRIVATE, ...Object.values(HUB_NAMESPACES)];

type Team = keyof typeof HUB_NAMESPACES;

export interface User {
  token: string;
  kubeconfig: string;
}

interface TeamRelease {
  /** Unset for the administrator's Releases, which need no Grant. */
  team?: Team;
  target?: string;
  objects: object[];
  spec?: object;
}

function buildPod(name: string, script: string, restartPolicy = "Always"): object {
  const volumeMounts = [{ name: "state", mountPath: "/state" }];
  const container = { name: "app", image: TOOLS_IMAGE, command: ["sh", "-c", script], volumeMounts };
  const volumes = [{ name: "state", emptyDir: {} }];
  return {
    metadata: { labels: { app: name } },
    spec: { terminationGracePeriodSeconds: 0, restartPolicy, containers: [container], volumes },
  };
}

function buildDeployment(name: string, script: string): object {
  const spec = { replicas: 1, selector: { matchLabels: { app: name } }, template: buildPod(name, script) };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { name }, spec };
}

function buildConfigMap(name: string, data: object): object {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data };
}

function buildReleases(gate: string): Record<string, TeamRelease> {
  const crash = (name: string): object[] => [
    buildDeployment(name, `echo loading the configuration; echo FATAL: ${name} cannot connect to db:5432; exit 1`),
  ];
  const settings = (name: string): object[] => [buildConfigMap(name, { timeout: "30s", region: "eu" })];
  const ledger = (text: string): object[] => [
    buildDeployment("ledger", `echo ${text}; exec sleep 3600`),
    buildConfigMap("ledger", { account: text }),
  ];
  const hook = {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "migrate", annotations: { "convoy.kumodo.io/hook": "PreApply" } },
    spec: { backoffLimit: 0, template: buildPod("migrate", "echo ERROR: column total exists; exit 3", "Never") },
  };
  const worker = `[ -e /state/ran ] || { touch /state/ran; echo first run; exit 1; }; echo second run
    until wget -qO- ${gate} 2>/dev/null; do sleep 1; done; echo the gate is open; exec sleep 3600`;
  return {
    "admin-api": { objects: crash("admin-api") },
    "admin-settings": { objects: settings("admin-settings") },
    "shop-api": { team: "shop", objects: crash("shop-api") },
    "shop-settings": { team: "shop", objects: settings("shop-settings") },
    "shop-db": { team: "shop", objects: [hook, ...settings("shop-db")] },
    "shop-worker": { team: "shop", objects: [buildDeployment("shop-worker", worker)] },
    "billing-shared": { team: "billing", objects: ledger(CONFIDENTIAL) },
    "billing-private": { team: "billing", target: PRIVATE, objects: ledger(CONFIDENTIAL) },
    // These render objects with the names of the other team's.
    "shop-copy": { team: "shop", objects: ledger("copy") },
    "shop-observer": { team: "shop", objects: ledger("copy"), spec: { observeOnly: true } },
    "shop-outside": { team: "shop", target: PRIVATE, objects: ledger("copy"), spec: { observeOnly: true } },
  };
}

export class Teams implements AsyncDisposable {
  readonly #releases: Record<string, TeamRelease>;

  constructor(private readonly convoy: Installation, private readonly tools: Tools) {
    this.#releases = buildReleases(`http://${tools.address}/gates/shop-worker`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.tools.cluster.kubectl(`delete namespace ${NAMESPACES.join(" ")} --ignore-not-found --wait=false`);
  }

  /** Returns when the team billing owns its objects, and all other Releases have been created. */
  async deploy(): Promise<void> {
    const files = Object.entries(this.#releases).map(([name, { objects }]) =>
      `mkdir ${name}; cat >${name}/all.yaml <<'END'\n${objects.map((o) => JSON.stringify(o)).join("\n---\n")}\nEND`
    );
    await this.tools.shell(
      `git init -q -b main /git/teams; cd /git/teams; sh -e; git add .
      git -c user.name=test -c user.email=test@convoy.invalid commit -qm "Add the applications"`,
      `${files.join("\n")}\n`,
    );
    const url = `http://${this.tools.address}/cgi-bin/git/teams`;
    const [billing, others] = [true, false].map((isBilling) =>
      Object.keys(this.#releases).filter((name) => name.startsWith("billing") === isBilling)
        .map((name) => this.#buildRelease(name))
    );
    await this.#create([
      ...NAMESPACES.map((name) => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } })),
      this.#buildObject("GitRepository", "teams", { url, ref: { branch: "main" } }),
      ...this.#buildAccess("shop"),
      ...this.#buildAccess("billing"),
      ...billing!,
    ]);
    await this.tools.cluster.kubectl(
      `-n ${HUB_NAMESPACES.billing} wait releases --all --for=condition=RolloutSucceeded --timeout=2m`,
    );
    await this.#create(others!);
  }

  /** Makes the Deployment shop-worker print another line. */
  async openGate(): Promise<void> {
    await this.tools.shell("touch /www/gates/shop-worker");
  }

  /** Creates a ServiceAccount on the hub with a role in one namespace. */
  async createUser(name: string, namespace: string, role: string): Promise<User> {
    const { cluster } = this.tools;
    await this.#create([
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { namespace, name } },
      buildBinding(namespace, role, { namespace, name }),
    ]);
    const token = await cluster.kubectl(`-n ${namespace} create token ${name}`);
    const config = JSON.parse(await cluster.kubectl("config view --minify --flatten -o json"));
    config.users[0].user = { token };
    config.contexts[0].context.namespace = namespace;
    const kubeconfig = join(cluster.dir, `${name}.kubeconfig`);
    await Deno.writeTextFile(kubeconfig, JSON.stringify(config), { mode: 0o600 });
    return { token, kubeconfig };
  }

  #buildAccess(team: Team): object[] {
    const account = { namespace: SHARED, name: team };
    return [
      { apiVersion: "v1", kind: "ServiceAccount", metadata: account },
      ...TARGET_NAMESPACES[team].map((namespace) => buildBinding(namespace, "admin", account)),
      this.#buildObject("Grant", team, {
        namespaces: [HUB_NAMESPACES[team]],
        clusters: { names: ["local"] },
        sources: [{ kind: "GitRepository", name: "teams" }],
        targetNamespaces: TARGET_NAMESPACES[team],
        serviceAccounts: [account],
      }),
    ];
  }

  #buildRelease(name: string): object {
    const { team, target = SHARED, spec } = this.#releases[name]!;
    const shared = team && { namespace: this.convoy.namespace };
    return this.#buildObject("Release", name, {
      cluster: { name: "local", ...shared },
      source: { git: { repository: "teams", path: name }, ...shared },
      render: { targetNamespace: target },
      ...spec,
    }, team && HUB_NAMESPACES[team]);
  }

  #buildObject(kind: string, name: string, spec: object, namespace = this.convoy.namespace): object {
    return { apiVersion: API_VERSION, kind, metadata: { namespace, name }, spec };
  }

  async #create(items: object[]): Promise<void> {
    await this.tools.cluster.kubectl("create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  }
}

function buildBinding(namespace: string, role: string, account: { namespace: string; name: string }): object {
  return {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    metadata: { namespace, name: account.name },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: role },
    subjects: [{ kind: "ServiceAccount", ...account }],
  };
}
