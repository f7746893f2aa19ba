/** The applications in an upgrade fixture. Each has a folder, a namespace and a Release of its name. @module */
import { API_VERSION } from "../../shared/api/mod.ts";
import { configMap, deployment, namespace } from "../harness/manifests.ts";

type Files = Record<string, string>;

function job(name: string, annotations: string, ttl = ""): string {
  return `apiVersion: batch/v1
kind: Job
metadata: {name: ${name}, annotations: {${annotations}}}
spec:
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: "job:1"}]}}
  ${ttl && `ttlSecondsAfterFinished: ${ttl}`}
`;
}

const inFolder = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([path, text]) => [`${folder}/${path}`, text]));

function workload(name: string, version: number): Files {
  return { "ns.yaml": namespace(name), "web.yaml": deployment("web", { namespace: name, image: `web:${version}` }) };
}

/** A chart whose output depends on `lookup`, on random values and on `IsUpgrade`. */
function chart(name: string, version: number): Files {
  return {
    "Chart.yaml": `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`,
    "values.yaml": `image: "web:${version}"\n`,
    "crds/things.yaml": `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: things.${name}.example.com}
spec:
  group: ${name}.example.com
  scope: Namespaced
  names: {kind: Thing, plural: things}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`,
    "templates/ns.yaml": namespace(name),
    "templates/secret.yaml": `{{- $live := lookup "v1" "Secret" .Release.Namespace "db" }}
apiVersion: v1
kind: Secret
metadata: {name: db}
data:
  password: {{ dig "data" "password" (print "dummy-" (randAlphaNum 8) | b64enc) $live }}
`,
    "templates/web.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
      annotations:
        upgrade: {{ .Release.IsUpgrade | quote }}
        checksum: {{ include (print .Template.BasePath "/secret.yaml") . | sha256sum }}
    spec: {containers: [{name: c, image: {{ .Values.image | quote }}}]}
`,
    "templates/key.yaml": `apiVersion: v1
kind: Secret
metadata: {name: key, annotations: {helm.sh/hook: pre-install}}
stringData: {key: dummy-{{ randAlphaNum 8 }}}
`,
    "templates/init.yaml": job("init", "helm.sh/hook: pre-install"),
    "templates/migrate.yaml": job("migrate", "helm.sh/hook: pre-upgrade"),
  };
}

/** The Releases of charts: with default settings, with `keepGenerated`, and one that was never upgraded. */
export const CHARTS: readonly string[] = ["chart", "chart-keep", "chart-new"];

/** The repository's files when every Deployment runs the image `web:VERSION`. */
export function applicationFiles(version: number): Files {
  return Object.assign(
    inFolder("manifests", {
      ...workload("manifests", version),
      "once.yaml": job("once", "", "60"),
      "sync.yaml": job("sync", "argocd.argoproj.io/hook: Sync"),
      "migrate.yaml": job("migrate", "convoy.kumodo.io/hook: PreApply"),
      "config.yaml": configMap("config", { a: "1" }, "manifests"),
    }),
    inFolder("kustomize", {
      ...workload("kustomize", version),
      "kustomization.yaml": `resources: [ns.yaml, web.yaml]
configMapGenerator: [{name: config, literals: [version=${version}]}]
secretGenerator: [{name: token, literals: [token=dummy]}]
`,
    }),
    ...["pinned", "suspended", "fleet"].map((name) => inFolder(name, workload(name, version))),
    ...CHARTS.map((name) => inFolder(name, chart(name, version))),
  );
}

/** The Releases of {@link unhealthyFiles}, with their settings. Their timeout expires long before any upgrade. */
export const UNHEALTHY_RELEASES: Readonly<Record<string, object>> = {
  report: {},
  correct: { drift: { mode: "Correct" } },
  later: { drift: { mode: "Correct" }, clusterWave: 1 },
};

/** Applications with hooks, whose first wave has a failed object and one without a status. 0.1.0 called both Healthy. */
export function unhealthyFiles(): Files {
  const application = (name: string): Files => ({
    "ns.yaml": namespace(name),
    "before.yaml": job("before", "convoy.kumodo.io/hook: PreApply"),
    "after.yaml": job("after", "convoy.kumodo.io/hook: PostApply"),
    "failure.yaml": job("failure", "convoy.kumodo.io/hook: OnFailure"),
    "config.yaml": configMap("config", { a: "1" }, name).replace(
      "metadata: {",
      '$&annotations: {convoy.kumodo.io/wave: "1"}, ',
    ),
    "databases.yaml": `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.${name}.example.com}
spec:
  group: ${name}.example.com
  scope: Namespaced
  names: {kind: Database, plural: databases}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, properties: {status: {type: object, properties: {phase: {type: string}}}}}}
---
{apiVersion: ${name}.example.com/v1, kind: Database, metadata: {name: failed}}
---
{apiVersion: ${name}.example.com/v1, kind: Database, metadata: {name: unreported}}
`,
  });
  return Object.assign(
    {},
    ...[...Object.keys(UNHEALTHY_RELEASES), "fleet"].map((name) => inFolder(name, application(name))),
  );
}

/** The Releases that follow the branch in {@link holdFiles}, so each of them reports every commit. */
export const FOLLOWING_RELEASES: readonly string[] = ["parent", "child", "chart", "jsonnet", "overlay", "mutated"];

/** The Releases that only have a workload in {@link holdFiles}. */
const WORKLOADS = [
  "pinned",
  "mutated",
  "observed",
  "unclaimed",
  "manual",
  "manual-new",
  "paused",
  "stopped",
  "retired",
];

/** The files of Releases that are held in different ways. The folder `rolled-back` is broken in version 2. */
export function holdFiles(version: number): Files {
  const source = (path: string) => ({ git: { repository: "apps", path } });
  const hubObject = (kind: string, name: string, spec: object) =>
    JSON.stringify({ apiVersion: API_VERSION, kind, metadata: { name }, spec });
  return Object.assign(
    inFolder("parent", {
      "child.json": hubObject("Release", "child", {
        cluster: { name: "c1" },
        source: source("child"),
        allowEmpty: true,
      }),
      "fleet.json": hubObject("ReleaseSet", "fleet", {
        clusters: { names: ["c1"] },
        onUnmatch: "Delete",
        template: { spec: { source: source("fleet"), allowEmpty: true } },
      }),
    }),
    inFolder("chart", chart("chart", version)),
    inFolder("jsonnet", {
      // The released version skips a commit that changes only the library.
      "ns.yaml": `# Version ${version}\n${namespace("jsonnet")}`,
      "web.jsonnet": `std.parseYaml(${JSON.stringify(deployment("web", { namespace: "jsonnet", image: "IMAGE" }))})`
        .replace("IMAGE", `" + (import 'image.libsonnet') + "`),
    }),
    { "lib/image.libsonnet": `"web:${version}"\n` },
    inFolder("rolled-back", {
      ...workload("rolled-back", version),
      "check.yaml": job(version === 2 ? "broken" : "check", "convoy.kumodo.io/hook: PostApply"),
    }),
    ...[...WORKLOADS, "overlay", "child", "fleet", "stepped"].map((name) => inFolder(name, workload(name, version))),
  );
}
