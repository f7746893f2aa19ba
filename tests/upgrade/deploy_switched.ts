/**
 * Uses an earlier version of Convoy to create the state of a `-switched` upgrade fixture. Convoy follows one Argo CD
 * and one Flux installation, and has taken over some of the applications of each.
 * @module
 */
import { APPLICATIONS } from "../../cli/switch/argocd/application.ts";
import * as api from "../../shared/api/mod.ts";
import { SKIP_RECONCILE } from "../../shared/convert/argocd/stop_fields.ts";
import type { KubeClient, KubeObject } from "../../shared/kube/client/mod.ts";
import { FLUX_REPOSITORIES, HELM_RELEASES, KUSTOMIZATIONS } from "../external/switch/flux_resources.ts";
import { configMap } from "../harness/manifests.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS } from "../harness/system.ts";
import { workload } from "../support/builtin/simcluster.ts";
import { application, documents } from "../support/import/argocd.ts";
import { flux, helmRelease, kustomization, kustomizeController } from "../support/import/flux_repository.ts";
import { AUTOMATED, create, installKind } from "../support/switch/argocd.ts";
import type { Recorder } from "./deploy_holds.ts";
import { applyObject } from "./deploy_steps.ts";
import { allIn, waitForStates } from "./state.ts";

/**
 * The repository URL in the Argo CD and Flux objects. It is a fixed placeholder, because the port of the test's Git
 * server differs between runs.
 */
const URL = "https://git.example.com/team/repository";
const SOPS = { decryption: { provider: "sops" } };

/**
 * Maps each switched Release to its Argo CD or Flux object. Each Release deploys a Deployment named after that object.
 */
export const SWITCHED: Readonly<Record<string, string>> = {
  "chart.argo": "Application argocd/chart",
  "inflated.argo": "Application argocd/inflated",
  "forced.flux": "Kustomization flux-system/forced",
  "helm.default.flux": "HelmRelease default/helm",
};

function readFixture(name: string): string {
  return Deno.readTextFileSync(import.meta.dirname + `/../../shared/render/sops/testdata/${name}`);
}

function buildApplication(name: string, source: object = {}): object {
  return application(name, { repoURL: URL, ...source }, {
    destination: { name: "in-cluster", namespace: NS },
    ignoreDifferences: [{ group: "apps", kind: "Deployment", jsonPointers: ["/spec/replicas"] }],
    syncPolicy: { automated: AUTOMATED },
  });
}

const SOURCE = flux("source", "GitRepository", "git", { url: URL, ref: { branch: "main" } });
/** This value is not in Git. Only the top Application on the cluster, `ARGO_ENTRY`, has it. */
export const PRIVATE_VALUE = "Server=db;Password=dummy-winter";
const ARGO_ENTRY = buildApplication("argo", {
  kustomize: {
    patches: [{
      target: { kind: "Application", name: "chart" },
      patch: JSON.stringify([{ op: "add", path: "/spec/source/helm", value: { valuesObject: { db: PRIVATE_VALUE } } }]),
    }],
  },
});
const FLUX_ENTRY = kustomization("flux-system", { path: "./flux" });
const ARGO_CHILDREN = [
  buildApplication("chart"),
  buildApplication("inflated", { kustomize: { commonAnnotations: { team: "a" } } }),
  buildApplication("observed"),
];
const FLUX_CHILDREN = [
  kustomization("forced", {
    ...SOPS,
    force: true,
    images: [{ name: "sidecar", newTag: "1", digest: `sha256:${"ab".repeat(32)}` }],
  }),
  helmRelease("helm", {
    chart: {
      spec: {
        chart: "chart",
        reconcileStrategy: "Revision",
        sourceRef: { ...FLUX_ENTRY.spec.sourceRef, namespace: "flux-system" },
      },
    },
    storageNamespace: "flux-system",
    upgrade: { disableWaitForJobs: true },
  }, { apiVersion: "helm.toolkit.fluxcd.io/v2", metadata: { namespace: NS } }),
  kustomization("plain", SOPS),
  kustomization("encrypted", { ...SOPS, targetNamespace: NS }),
];

function buildJob(name: string, annotations: object, spec = {}): string {
  return JSON.stringify({ ...workload("Job", name, spec), metadata: { name, namespace: NS, annotations } });
}

function buildChart(folder: string, name: string, version: number): Record<string, string> {
  const secret = (suffix: string, annotations: string, data: string): string =>
    `apiVersion: v1\nkind: Secret\nmetadata: {name: ${name}-${suffix}, annotations: {${annotations}}}\nstringData: {${data}}`;
  return {
    [`${folder}/Chart.yaml`]: "{apiVersion: v2, name: app, version: 1.0.0}",
    [`${folder}/values.yaml`]: "{}",
    [`${folder}/templates/all.yaml`]: [
      JSON.stringify(workload("Deployment", name, { replicas: version }, `app:${version}`), null, 1),
      secret("login", "", "password: 'dummy-{{ randAlphaNum 8 }}'"),
      secret("key", "helm.sh/hook: pre-install", "key: 'dummy-{{ randAlphaNum 8 }}'"),
      `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}-db}\ndata: {db: "{{ .Values.db }}"}`,
      buildJob(`${name}-install`, { "helm.sh/hook": "pre-install" }),
      buildJob(`${name}-migrate`, { "helm.sh/hook": "pre-install,pre-upgrade" }),
    ].join("\n---\n"),
  };
}

/** Returns the repository's files. With `version` 2, each application in `SWITCHED` runs two replicas of `app:2`. */
export function switchedFiles(version: number): Record<string, string> {
  const settings = (name: string, data: object): object => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "argocd", name },
    data,
  });
  return {
    "argo/all.yaml": documents(...ARGO_CHILDREN),
    "argo/kustomization.yaml": "resources: [all.yaml, settings.yaml]",
    "argo/settings.yaml": documents(
      settings("argocd-cm", { "resource.customizations.health.apps_Deployment": "return {}" }),
      settings("argocd-cmd-params-cm", { "controller.sync.timeout.seconds": "1800" }),
    ),
    ...buildChart("chart", "{{ .Release.Name }}", version),
    ...buildChart("inflated/charts/app", "inflated", version),
    "inflated/kustomization.yaml": "helmCharts: [{name: app}]",
    "observed/map.yaml": configMap("observed", { a: "1" }, NS),
    "flux/all.yaml": documents(SOURCE, FLUX_ENTRY, ...FLUX_CHILDREN),
    "forced/all.yaml": [
      JSON.stringify(workload("Deployment", "forced", { replicas: version }, `app:${version}`)),
      JSON.stringify(workload("Deployment", "sidecar", {}, "sidecar")),
      buildJob("once", {}),
    ].join("\n---\n"),
    "plain/map.yaml": configMap("plain", { a: "1" }, NS),
    "encrypted/secret.yaml": readFixture("secret.yaml"),
  };
}

/** Returns the arguments for `convoy bootstrap`, which creates or refreshes the root Release for Argo CD or Flux. */
export function listBootstrapArguments(root: "argo" | "flux", url: string): string[] {
  const tool = root === "argo" ? "argocd" : root;
  return ["bootstrap", root, `--from=${tool}`, "--cluster=c1", `--git=${url}`, `--path=${root}`, "--copy-secrets"];
}

/**
 * Creates the Argo CD and Flux objects on the cluster. Those in `SWITCHED` are stopped, as `convoy switch` leaves them.
 * Neither tool's controllers run.
 */
async function installTools(target: KubeClient): Promise<void> {
  const kinds = [APPLICATIONS, FLUX_REPOSITORIES, KUSTOMIZATIONS, HELM_RELEASES];
  for (const kind of kinds) await installKind(target, kind);
  for (const name of ["argocd", "flux-system"]) await create(target, api.NAMESPACES, { name });
  for (const object of structuredClone([ARGO_ENTRY, ...ARGO_CHILDREN, SOURCE, FLUX_ENTRY, ...FLUX_CHILDREN])) {
    const { kind, metadata, spec } = object;
    const [release] = Object.entries(SWITCHED).find(([, key]) =>
      key === `${kind} ${metadata.namespace}/${metadata.name}`
    ) ?? [];
    if (release) {
      metadata.annotations = { [api.SWITCH_RECORD]: JSON.stringify({ releases: [`${NS}/${release}`], restore: {} }) };
      if (kind === APPLICATIONS.kind) {
        metadata.annotations[SKIP_RECONCILE] = "true";
        delete spec.syncPolicy.automated;
      } else spec.suspend = true;
    }
    await target.create(kinds.find((one) => one.kind === kind)!, object);
  }
  const controller = Object(kustomizeController("v1.9.0", "--sops-age-secret=sops-age"));
  const labels = { app: "kustomize-controller", "app.kubernetes.io/part-of": "flux" };
  controller.metadata.labels = labels;
  Object.assign(controller.spec, {
    selector: { matchLabels: labels },
    template: { ...controller.spec.template, metadata: { labels } },
  });
  await target.create(DEPLOYMENTS, controller as KubeObject);
  const key = { stringData: { "age.agekey": readFixture("ours.agekey") } };
  await create(target, api.SECRETS, { namespace: "flux-system", name: "sops-age" }, key);
  for (const name of ["observed", "plain"]) {
    await create(target, CONFIG_MAPS, { namespace: NS, name }, { data: { a: "1" } });
  }
}

export async function deploySwitched({ client, sim, repository, url, convoy }: Recorder): Promise<void> {
  await using stack = new AsyncDisposableStack();
  await installTools(stack.adopt(await sim.cluster("c1").client(), (target) => target.close()));
  const commit = await repository.commit(switchedFiles(1));
  await applyObject(client, api.SECRETS, "c1", { stringData: { kubeconfig: sim.cluster("c1").kubeconfig() } });
  await applyObject(client, api.CLUSTERS, "c1", { spec: { kubeconfigSecretRef: { name: "c1" } } });
  for (const name of ["argo", "flux"] as const) {
    await convoy(...listBootstrapArguments(name, url));
    const switched = Object.entries(SWITCHED).filter(([release]) => release.endsWith(name))
      .map(([, object]) => ({ object, time: new Date().toISOString().replace(/\.\d+/, "") }));
    const body = { spec: { render: { convert: { switched } } } };
    await client.patch(api.RELEASES, { namespace: NS, name }, { type: "merge", body });
  }
  await waitForStates(client, {
    ...allIn(["argo", "flux", ...Object.keys(SWITCHED)], { at: commit }),
    ...allIn(["observed.argo", "plain.flux"], { reason: "ObserveOnly" }),
    "encrypted.flux": { reason: "RenderFailed" },
  });
}
