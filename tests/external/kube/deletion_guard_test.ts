/** Deletion safety with the real garbage collector, scheduler, allocators, quota admission and RBAC. */
import assert from "node:assert/strict";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import { hasReason, parseApiVersion, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { condition, NS, startSystem, type System } from "../../harness/system.ts";
import { type RealCluster, realCluster } from "./suite.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

const TIMEOUT = 180_000;
const RUN = Date.now().toString(36);
const FORCE = { annotations: { "kustomize.toolkit.fluxcd.io/force": "enabled" } };
const CLUSTER_SCOPED = /^(Namespace|PersistentVolume|CustomResourceDefinition|ValidatingAdmission.*)$/;

function object(
  apiVersion: string,
  kind: string,
  name: string,
  body: object = {},
  metadata: object = {},
): Unstructured {
  return { apiVersion, kind, metadata: { name, ...metadata }, ...body };
}
const core = (kind: string, name: string, body = {}, metadata = {}) => object("v1", kind, name, body, metadata);
const anchor = core("ConfigMap", "anchor");
const storage = (size = "1Gi", mode = "ReadWriteOnce") => ({
  accessModes: [mode],
  storageClassName: "",
  resources: { requests: { storage: size } },
});
const service = (name: string, spec: object = {}, metadata = {}) =>
  core("Service", name, { spec: { ports: [{ port: 80 }], ...spec } }, metadata);
const nodePort = (port: number) => ({ type: "NodePort", ports: [{ port: 80, nodePort: port }] });

function workloadSpec(app: string, pod: object = {}, container: object = {}): object {
  return {
    selector: { matchLabels: { app } },
    template: {
      metadata: { labels: { app } },
      spec: { containers: [{ name: "c", image: "img:1", ...container }], ...pod },
    },
  };
}
const deployment = (name: string, pod = {}, container = {}) =>
  object("apps/v1", "Deployment", name, { spec: workloadSpec(name, pod, container) });

/** One Release in a namespace of its own. */
class App {
  static #commits = Promise.resolve("");
  #commit = "";

  constructor(readonly system: System, readonly real: RealCluster, readonly name: string) {}

  /** Commits these objects as the Release's complete source. */
  async push(...objects: Unstructured[]): Promise<void> {
    const files = { [`${this.name}/all.yaml`]: objects.map((o) => JSON.stringify(o)).join("\n---\n") };
    this.#commit = await (App.#commits = App.#commits.then(() => this.system.repository.commit(files)));
    await this.system.addRepository({ ref: { commit: this.#commit }, interval: "1h" }, this.name);
  }

  async configure(spec: object = {}): Promise<void> {
    const { name } = this;
    const source = { git: { repository: name, path: name } };
    await this.system.addRelease(name, {
      spec: { cluster: { name: "real" }, source, render: { targetNamespace: name }, pruneHandover: "None", ...spec },
    });
  }

  async install(...objects: Unstructured[]): Promise<void> {
    await this.push(...objects);
    await this.configure();
    await this.succeeded();
  }

  async upgrade(...objects: Unstructured[]): Promise<void> {
    await this.push(...objects);
    await this.succeeded();
  }

  async uninstall(): Promise<void> {
    await this.system.client.delete(RELEASES, { namespace: NS, name: this.name });
    await this.until("the Release to be deleted", () => this.system.release(this.name).then(() => false, isNotFound));
  }

  /** Waits until a condition of the last commit's rollout matches as `status reason: message`. */
  async reports(type: string, text: RegExp): Promise<void> {
    await this.system.until(
      this.name,
      (release) => {
        const { status, reason, message } = condition(release, type) ?? {};
        return release.status?.history?.at(-1)?.revision.includes(this.#commit) === true &&
          text.test(`${status} ${reason}: ${message}`);
      },
      `${type} ${text}`,
      TIMEOUT,
    );
  }

  succeeded(): Promise<void> {
    return this.reports("RolloutSucceeded", /^True/);
  }

  async until(on: string, check: () => Promise<unknown>): Promise<void> {
    await eventually(check, { on, timeout: TIMEOUT, every: 100 });
  }

  create(o: Unstructured, dryRun = false): Promise<Unstructured> {
    return this.real.client.create(resourceOf(o), { ...o, metadata: this.#metadata(o) }, { dryRun });
  }

  /** The live object, or undefined if it is deleted or terminating. */
  async get(o: Unstructured): Promise<Unstructured | undefined> {
    const live = await this.real.client.get<Unstructured>(resourceOf(o), this.#metadata(o))
      .catch((error) => isNotFound(error) ? undefined : Promise.reject(error));
    return live?.metadata.deletionTimestamp ? undefined : live;
  }

  async uid(o: Unstructured): Promise<string> {
    return (await this.get(o))?.metadata.uid ?? assert.fail(`${o.kind} ${o.metadata.name} is deleted`);
  }

  async provision(claim: string, mode = "ReadWriteOnce"): Promise<void> {
    const claimRef = { namespace: this.name, name: claim };
    const spec = {
      accessModes: [mode],
      capacity: { storage: "5Gi" },
      hostPath: { path: "/var/lib/convoy-test" },
      claimRef,
    };
    await this.create(core("PersistentVolume", this.name, { spec }));
  }

  async limit(hard: object): Promise<void> {
    const quota = await this.create(core("ResourceQuota", "limit", { spec: { hard } }));
    await this.until("the quota to be active", async () => getField(await this.get(quota), "status", "used"));
  }

  /** Checks that `next` replaces `old`, without reporting a failure in between. */
  async replaces(old: Unstructured, next: Unstructured, ...others: Unstructured[]): Promise<void> {
    await this.push(next, ...others);
    await this.reports("RolloutSucceeded", /^(True|False)/);
    const result = condition(await this.system.release(this.name), "RolloutSucceeded")!;
    assert.equal(result.status, "True", result.message);
    assert.equal(await this.get(old), undefined);
    assert.ok(await this.get(next));
  }

  #metadata(o: Unstructured): Unstructured["metadata"] {
    return resourceOf(o).namespaced ? { namespace: this.name, ...o.metadata } : o.metadata;
  }
}

function resourceOf({ apiVersion, kind }: Unstructured): Resource {
  const plural = `${kind.toLowerCase().replace(/s$/, "se").replace(/y$/, "ie")}s`;
  return { ...parseApiVersion(apiVersion), kind, plural, namespaced: !CLUSTER_SCOPED.test(kind) };
}

function isNotFound(error: unknown): boolean {
  return hasReason(error, "NotFound");
}

function ownedBy({ apiVersion, kind, metadata: { name, uid } }: Unstructured): object {
  return { ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] };
}

function thingCrd(group: string): Unstructured {
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }];
  return object("apiextensions.k8s.io/v1", "CustomResourceDefinition", `things.${group}`, {
    spec: { group, scope: "Namespaced", names: { kind: "Thing", plural: "things" }, versions },
  });
}

const SCENARIOS: Record<string, (app: App) => Promise<void>> = {
  async "uninstalling keeps a CRD whose foreign resource has an owner"(app) {
    const group = `${app.name}.example`;
    const crd = thingCrd(group);
    const own = object(`${group}/v1`, "Thing", "own");
    await app.install(crd, own);
    const theirs = await app.create(object(`${group}/v1`, "Thing", "theirs", {}, ownedBy(await app.create(anchor))));
    await app.uninstall();
    assert.ok(await app.get(crd));
    assert.equal(await app.uid(theirs), theirs.metadata.uid);
    assert.equal(await app.get(own), undefined);
  },

  async "a custom resource that owns a claim is held until deleting its data is allowed"(app) {
    const group = `${app.name}.example`;
    const crd = thingCrd(group);
    const database = object(`${group}/v1`, "Thing", "db");
    await app.install(anchor, crd, database);
    const live = (await app.get(database))!;
    const claim = await app.create(core("PersistentVolumeClaim", "data", { spec: storage() }, ownedBy(live)));
    await app.push(anchor);
    await app.reports("RolloutSucceeded", /^True.*Thing\S+ \S+\/db.*PersistentVolumeClaim.*permanently destroy/);
    assert.ok(await app.get(claim));
    const body = { metadata: { annotations: { "convoy.kumodo.io/delete-data": "Enabled" } } };
    await app.real.client.patch(resourceOf(live), live.metadata, { type: "merge", body });
    await app.until("the resource and its CRD to be pruned", async () => !await app.get(crd));
  },

  async "uninstalling deletes a namespace with only generated objects, and keeps one with a foreign object"(app) {
    const [unused, used] = [core("Namespace", `${app.name}-a`), core("Namespace", `${app.name}-b`)];
    const inUnused = { namespace: unused.metadata.name };
    const web = object("apps/v1", "Deployment", "web", { spec: workloadSpec("web") }, inUnused);
    await app.install(unused, used, web, service("web", { selector: { app: "web" } }, inUnused));
    await app.create(core("Secret", "theirs", {}, { namespace: used.metadata.name }));
    await app.system.client.delete(RELEASES, { namespace: NS, name: app.name });
    await app.until("the namespace to be deleted", async () => !await app.get(unused));
    await app.until("the other to be orphaned", async () => {
      return (await app.get(used))!.metadata.labels?.["convoy.kumodo.io/release-uid"] === undefined;
    });
  },

  async "the claim of a StatefulSet survives recreation and pruning"(app) {
    const set = (size: string, label = "db") =>
      object("apps/v1", "StatefulSet", "db", {
        spec: {
          ...workloadSpec(label),
          persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
          volumeClaimTemplates: [{ metadata: { name: "data" }, spec: storage(size) }],
        },
      }, FORCE);
    const claim = core("PersistentVolumeClaim", "data-db-0");
    const pod = core("Pod", "db-0");
    const isOwned = async () => (await app.get(claim))?.metadata.ownerReferences?.[0]?.uid === await app.uid(set(""));
    await app.provision("data-db-0");
    await app.install(anchor, set("1Gi"));
    await app.until("the StatefulSet to own its claim", isOwned);
    const [claimUid, podUid, setUid] = await Promise.all([claim, pod, set("")].map((o) => app.uid(o)));
    await app.upgrade(anchor, set("2Gi"));
    assert.notEqual(await app.uid(set("")), setUid);
    assert.deepEqual([await app.uid(claim), await app.uid(pod)], [claimUid, podUid]);

    await app.until("the new StatefulSet to own the claim", isOwned);
    await app.push(anchor, set("2Gi", "other"));
    await app.reports(
      "Applied",
      /ApplyFailed.*recreation is blocked.*data-db-0.*whenDeleted: Retain.*permanently destroy/,
    );

    await app.upgrade(anchor);
    await app.until("the pod to be collected", async () => !await app.get(pod));
    assert.equal(await app.uid(claim), claimUid);
    assert.equal((await app.get(claim))!.metadata.ownerReferences, undefined);
  },

  async "a ConfigMap stays until no pod uses it"(app) {
    const mount = (name: string) => ({ volumes: [{ name: "v", configMap: { name } }] });
    const [first, second] = [core("ConfigMap", "cfg-1"), core("ConfigMap", "cfg-2")];
    await app.install(first, deployment("web", mount("cfg-1")));
    await app.push(second, deployment("web", { ...mount("cfg-2"), nodeSelector: { no: "node" } }));
    await app.reports("Applied", /^True/);
    assert.ok(await app.get(first));
    await app.replaces(first, second, deployment("web", mount("cfg-2")));

    await app.create(
      core("Pod", "theirs", { spec: { containers: [{ name: "c", image: "img:1" }], ...mount("cfg-2") } }),
    );
    await app.push(anchor);
    await app.reports("RolloutSucceeded", /^True.*ConfigMap \S+cfg-2.*Pod \S+theirs uses it/);
    assert.ok(await app.get(second));
  },

  async "a renamed Service takes over the node port, but only once it is valid"(app) {
    const old = service("old", nodePort(30037));
    await app.install(old);
    await app.push(service("new", { ...nodePort(30037), sessionAffinity: "Wrong" }));
    await app.reports("Applied", /ApplyFailed/);
    assert.ok(await app.get(old));
    await app.replaces(old, service("new", nodePort(30037)));
  },

  async "a renamed Service takes over the cluster IP"(app) {
    await app.install(service("old"));
    const clusterIP = getField(await app.get(service("old")), "spec", "clusterIP");
    await app.replaces(service("old"), service("new", { clusterIP }));
  },

  async "a keep marker protects a blocking object, and the message names it"(app) {
    const old = service("old", nodePort(30038), { annotations: { "helm.sh/resource-policy": "keep" } });
    await app.install(old);
    await app.push(service("new", nodePort(30038)));
    await app.reports("Applied", /ApplyFailed.*Service \S+\/old.*resource-policy: keep/);
    assert.ok(await app.get(old));
  },

  async "spec.maxPrune protects a blocking object until the prune is confirmed"(app) {
    const old = service("old", nodePort(30039));
    await app.install(old, anchor);
    await app.configure({ maxPrune: 1 });
    await app.push(service("new", nodePort(30039)));
    await app.reports("Applied", /^False.*Service \S+\/old.*--confirm-prune/);
    assert.ok(await app.get(old));
    const path = `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/${app.name}/sync`;
    await app.system.client.raw({ method: "POST", path, body: { prune: "confirm" } });
    await app.succeeded();
    assert.equal(await app.get(old), undefined);
  },

  async "a renamed Ingress takes over a host that admission allows only once"(app) {
    const ingress = (name: string) =>
      object("networking.k8s.io/v1", "Ingress", name, { spec: { rules: [{ host: "shop.example" }] } });
    const admission = (kind: string, spec: object) =>
      app.create(object("admissionregistration.k8s.io/v1", kind, app.name, { spec }));
    await app.push(ingress("old"));
    await app.configure();
    await app.reports("Applied", /^True/);
    await admission("ValidatingAdmissionPolicy", {
      paramKind: { apiVersion: "networking.k8s.io/v1", kind: "Ingress" },
      matchConstraints: {
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": app.name } },
        resourceRules: [{ apiGroups: ["*"], apiVersions: ["*"], operations: ["CREATE"], resources: ["ingresses"] }],
      },
      validations: [{
        expression: "object.spec.rules[0].host != params.spec.rules[0].host",
        message: "host is already in use",
      }],
    });
    await admission("ValidatingAdmissionPolicyBinding", {
      policyName: app.name,
      validationActions: ["Deny"],
      paramRef: { selector: {}, parameterNotFoundAction: "Allow" },
    });
    await app.until(
      "the policy",
      () => app.create(ingress("new"), true).then(() => false, (e) => /in use/.test(e.message)),
    );
    await app.push(ingress("new"));
    await app.reports("Applied", /^True/);
    assert.equal(await app.get(ingress("old")), undefined);
  },

  async "a renamed object takes over its share of a quota"(app) {
    await app.limit({ services: "1" });
    await app.install(service("old"));
    await app.replaces(service("old"), service("new"));
  },

  async "a renamed workload takes over the pod quota, unless it would not fit anyway"(app) {
    const using = (name: string, cpu: string) => deployment(name, {}, { resources: { requests: { cpu } } });
    await app.limit({ "requests.cpu": "150m" });
    await app.install(using("old", "100m"));
    await app.push(using("huge", "1"));
    await app.until(
      "the quota error",
      async () => /exceeded quota/.test(JSON.stringify(await app.get(deployment("huge")))),
    );
    await app.configure({ timeout: "1s" });
    await app.reports("RolloutSucceeded", /^False/);
    assert.ok(await app.get(deployment("old")));
    await app.configure();
    await app.replaces(deployment("old"), using("new", "100m"));
  },

  async "a renamed workload takes over a host port"(app) {
    const agent = (name: string) =>
      object("apps/v1", "DaemonSet", name, {
        spec: workloadSpec(name, {}, { ports: [{ containerPort: 80, hostPort: 8037 }] }),
      });
    await app.install(agent("old"));
    await app.replaces(agent("old"), agent("new"));
  },

  async "a renamed workload takes over an exclusive claim, which then survives the uninstall"(app) {
    const claim = core("PersistentVolumeClaim", "data", { spec: storage("1Gi", "ReadWriteOncePod") });
    const mount = { volumes: [{ name: "v", persistentVolumeClaim: { claimName: "data" } }] };
    await app.provision("data", "ReadWriteOncePod");
    await app.install(claim, deployment("old", mount));
    const uid = await app.uid(claim);
    await app.replaces(deployment("old"), deployment("new", mount), claim);
    await app.uninstall();
    assert.equal(await app.uid(claim), uid);
  },

  async "an object that the credentials could never create blocks neither pruning nor deletion"(app) {
    const rbac = "rbac.authorization.k8s.io";
    const { name } = app;
    await app.create(core("ServiceAccount", "limited"));
    await app.create(
      object(`${rbac}/v1`, "Role", "limited", { rules: [{ apiGroups: [""], resources: ["secrets"], verbs: ["*"] }] }),
    );
    await app.create(object(`${rbac}/v1`, "RoleBinding", "limited", {
      roleRef: { apiGroup: rbac, kind: "Role", name: "limited" },
      subjects: [{ kind: "ServiceAccount", name: "limited", namespace: name }],
    }));
    const path = `/api/v1/namespaces/${name}/serviceaccounts/limited/token`;
    const token = getField(await app.real.client.raw({ method: "POST", path, body: { spec: {} } }), "status", "token");
    const kubeconfig = parseYaml(app.real.kubeconfigText).value as { users: { user: unknown }[] };
    for (const entry of kubeconfig.users) entry.user = { token };
    await app.system.addCluster(name, JSON.stringify(kubeconfig));

    const secret = core("Secret", "allowed");
    await app.push(secret, core("Secret", "removed"), core("ConfigMap", "first"));
    await app.configure({ cluster: { name } });
    await app.reports("Applied", /ApplyFailed.*ConfigMap/);
    await app.reports("Healthy", /NotAssessed/);
    await app.push(secret);
    await app.reports("Applied", /^True[^;]*$/);
    assert.equal(await app.get(core("Secret", "removed")), undefined);
    await app.push(secret, core("ConfigMap", "second"));
    await app.reports("Applied", /ApplyFailed.*ConfigMap/);
    await app.uninstall();
    assert.equal(await app.get(secret), undefined);
  },
};

Deno.test("deletion safety on a real control plane", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [], flags: { workersPerCluster: "8" } });
  await system.addCluster("real", real.kubeconfigText);
  // The scenarios mostly wait for Kubernetes controllers, so they run concurrently.
  await Promise.all(
    Object.entries(SCENARIOS).map(([name, scenario], index) =>
      t.step({
        name,
        sanitizeOps: false,
        sanitizeResources: false,
        sanitizeExit: false,
        async fn() {
          const app = new App(system, real, `guard-${RUN}-${index}`);
          const namespace = await app.create(core("Namespace", app.name));
          try {
            await scenario(app);
          } finally {
            await real.client.delete(resourceOf(namespace), namespace.metadata);
          }
        },
      })
    ),
  );
});
