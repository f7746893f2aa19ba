/** Builds the files and the specs of the applications. `expected.ts` states separately what they render to. @module */
import { API_VERSION } from "../../../../shared/api/mod.ts";
import type { KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";
import { createOversizedPointer } from "../../../../shared/render/artifact/mod.ts";
import { type App, type Content, type Draft, getFolder, type Settings } from "./app.ts";
import { DEFECT_TAGS } from "./expected.ts";
import { buildFollowed } from "./followed.ts";
import { buildRelay } from "./relay.ts";
import { buildShape } from "./shapes.ts";
import { buildSetSpec } from "./set_spec.ts";

export type Files = Record<string, string>;

type PodFields = { container?: object; [field: string]: unknown };

export const TARGET_NAMESPACE = "shop";
/** The name of the GitRepository, the HelmRegistry and the OCIRegistry. */
export const SOURCE = "apps";
export const TWIN = "twin";
/** An extended resource, of which each Pod of `Content.load` requests one. */
export const SLOT = "demo.example/slot";
/** The suffixes of the two Releases of an annex. */
export const ANNEX_SIDES = ["left", "right"] as const;
export const WIDGETS: Resource = {
  group: "demo.example",
  version: "v1",
  plural: "widgets",
  kind: "Widget",
  namespaced: true,
};
export const DEFINITIONS: Resource = {
  group: "apiextensions.k8s.io",
  version: "v1",
  plural: "customresourcedefinitions",
  kind: "CustomResourceDefinition",
  namespaced: false,
};
export const WIDGET_DEFINITION = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "widgets.demo.example" },
  spec: {
    group: WIDGETS.group,
    scope: "Namespaced",
    names: { kind: "Widget", plural: "widgets" },
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      subresources: { status: {} },
      schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
    }],
  },
};

const json = JSON.stringify;

/** Returns a CRD with an API group of its own. It is never pruned, so a chart that has seen it keeps its objects. */
export function buildDefinition(token: string): KubeObject {
  const group = `${token}.example`;
  const metadata = { name: `gadgets.${group}`, annotations: { "convoy.kumodo.io/prune": "Disabled" } };
  const spec = { ...WIDGET_DEFINITION.spec, group, names: { kind: "Gadget", plural: "gadgets" } };
  return { ...WIDGET_DEFINITION, metadata, spec } as KubeObject;
}

/** Returns the token, or the template that makes it depend on its CRD. */
function guardToken({ fallbacks }: App, token: string): string {
  if (!fallbacks.has(token)) return token;
  return `{{ if .Capabilities.APIVersions.Has \`${token}.example/v1\` }}${token}{{ else }}${
    fallbacks.get(token)
  }{{ end }}`;
}

/** Returns a pod template. With the tag `broken`, a simulated cluster cannot pull it and a real one cannot schedule it. */
function buildPod(app: App, name: string, own: string, tag: string, labels: object, fields: PodFields = {}): object {
  const { container, ...spec } = fields;
  const containers = [{ name, image: `${name}:${tag}`, ...container }];
  // Mutations change only this container, so the other one still shows the revision.
  if (name === "web") containers.push({ name: "side", image: "side:v0" });
  if (app.has("tagged")) containers.push({ name: "agent", image: "agent:unselected" });
  return {
    metadata: { labels, annotations: { own } },
    spec: { containers, ...spec, ...tag === "broken" && { nodeSelector: { missing: "true" } } },
  };
}

/**
 * Whether the Pods mount their configuration as a directory, instead of reading it from environment variables. A
 * changed directory restarts the Pods only with `restartOnConfigChange: true`. Changed variables restart them by
 * default.
 */
function mountsConfig(app: App): boolean {
  return app.has("reloads") && app.has("kustomize");
}

/** Returns the manifests, with each input written as the renderer's expression for it. */
function buildManifests(app: App, content: Content, cluster: string): object[] {
  const { lib, hasExtra } = content;
  const { own, defect } = getFolder(content, cluster);
  const isChart = app.has("helm");
  const input = (name: string): string => isChart ? `{{ .Values.${name} }}` : `\${${name}}`;
  const prefix = app.has("item") ? "{{ .Release.Name }}" : app.name;
  const object = (apiVersion: string, kind: string, suffix: string, fields: object, metadata: object = {}) => {
    const name = `${prefix}-${suffix}`;
    return { apiVersion, kind, metadata: { name, ...metadata }, ...fields };
  };
  const data = {
    own,
    lib: isChart ? input("lib") : app.has("jsonnet") || app.has("kustomize") ? "LIB" : lib,
    option: input("option"),
    setting: app.has("configmap") || app.has("sibling") ? input("setting") : "v0",
  };
  const labels = { app: app.name };
  const volumes = ["config", "unwritten"].map((name) => ({
    name,
    configMap: { name: `${prefix}-${name}`, optional: name === "unwritten" },
  }));
  const container = mountsConfig(app)
    ? { volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })) }
    : { envFrom: volumes.map(({ configMap }) => ({ configMapRef: configMap })) };
  const template = buildPod(
    app,
    "web",
    own,
    DEFECT_TAGS[defect ?? ""] ?? own,
    labels,
    app.has("reloads") ? { volumes, container } : {},
  );
  const replicas = !app.has("scaled") && { replicas: 1 };
  const found = `{{ lookup \`v1\` \`Namespace\` \`\` \`${own}\` | empty | not }}`;
  const manifests = [
    object("v1", "ConfigMap", "config", { data }, app.lookups.has(own) ? { annotations: { found } } : {}),
    object("apps/v1", "Deployment", "web", { spec: { ...replicas, selector: { matchLabels: labels }, template } }),
  ];
  if (app.has("reloads")) {
    // It changes without the configuration, and must restart nothing.
    const annotations = { "argocd.argoproj.io/hook": "Skip" };
    manifests.push(object("v1", "ConfigMap", "unwritten", { data: { extra: `${hasExtra}` } }, { annotations }));
  }
  if (hasExtra) {
    const annotations = {
      "convoy.kumodo.io/wave": "1",
      ...app.has("keep") && { "convoy.kumodo.io/prune": "Disabled" },
    };
    manifests.push(object("v1", "ConfigMap", "extra", { data: { own } }, { annotations }));
  }
  if (content.load) {
    const labels = { load: app.name };
    const containers = [{ name: "load", image: "load:v0", resources: { limits: { [SLOT]: "1" } } }];
    const template = { metadata: { labels }, spec: { containers } };
    const spec = { replicas: content.load, selector: { matchLabels: labels }, template };
    manifests.push(object("apps/v1", "Deployment", "load", { spec }));
  }
  if (app.has("stored")) {
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: `${content.size ?? 1}Gi` } } };
    manifests.push(object("v1", "PersistentVolumeClaim", "data", { spec }));
  }
  if (app.has("unverified")) manifests.push(object("demo.example/v1", "Widget", "lamp", { spec: { own } }));
  if (app.has("hook")) {
    const tag = defect === "hook" ? "broken" : content.own;
    const spec = { template: buildPod(app, "migrate", content.own, tag, {}, { restartPolicy: "Never" }) };
    const annotations = app.has("tested") ? { "helm.sh/hook": "test" } : { "convoy.kumodo.io/hook": "PreApply" };
    manifests.push(object("batch/v1", "Job", "migrate", { spec }, { annotations }));
  }
  if (app.has("secret")) {
    const encoded = isChart ? "{{ b64enc .Values.password }}!" : "${password^^}!";
    const generated = app.has("password") && { generated: "{{ randAlphaNum 16 }}" };
    const spec = { url: input("password"), own, fails: defect === "status" };
    manifests.push(
      object("v1", "Secret", "secret", { stringData: { password: input("password"), ...generated } }),
      object("demo.example/v1", "Widget", "widget", { spec }, defect === "label" ? { labels: { encoded } } : {}),
    );
  }
  return [...manifests, ...app.definitions.map(buildDefinition)];
}

function getPath(app: App, { directory }: Content, cluster: string): string {
  if (app.has("folders")) return `apps/${directory}-${cluster}`;
  return app.has("item") ? `items/${app.name}/${directory}` : `apps/${directory}`;
}

/** Returns the files of an application, relative to the root of its source. */
export function buildFiles(app: App, content: Content, chartVersion = "1.0.0"): Files {
  return Object.assign({}, ...app.clusters.map((cluster) => buildFolder(app, content, chartVersion, cluster)));
}

function buildFolder(app: App, content: Content, chartVersion: string, cluster: string): Files {
  const { lib, override, defect } = content;
  const manifests = buildManifests(app, { ...content, own: guardToken(app, content.own) }, cluster);
  const documents = defect === "syntax" ? "a: [" : manifests.map((manifest) => json(manifest)).join("\n---\n");
  const path = app.has("chart") ? "" : `${getPath(app, content, cluster)}/`;
  const shared = `lib/${app.name}`;
  if (app.has("helm")) {
    return {
      [`${path}Chart.yaml`]: json({ apiVersion: "v2", name: app.name, version: chartVersion }),
      [`${path}templates/all.yaml`]: defect === "template"
        ? '{{ fail (printf "bad %s" (toJson .Values)) }}'
        : documents,
      // Only the engine can tell that this depends neither on the revision nor on other API versions.
      [`${path}templates/NOTES.txt`]: '{{ .Release.Namespace }} {{ .Capabilities.APIVersions.Has "apps/v1" }}',
      [`${shared}/values.yaml`]: json({ lib }),
      ...override && { [`${shared}/override.yaml`]: json({ lib: override }) },
    };
  }
  if (app.has("jsonnet")) {
    const program = defect === "syntax" ? "[" : json(manifests).replace('"LIB"', 'import "lib.libsonnet"');
    return {
      [`${path}main.jsonnet`]: program,
      [`${shared}/lib.libsonnet`]: json(lib),
      [`${shared}-override/README`]: "Files in this directory take precedence.",
      ...override && { [`${shared}-override/lib.libsonnet`]: json(override) },
    };
  }
  // A file above the size limit has no effect unless a render reads it.
  const video = new TextDecoder().decode(createOversizedPointer("video", 2 ** 27));
  if (!app.has("kustomize")) return { [`${path}all.yaml`]: documents, [`${path}intro.mp4`]: video };
  const patch = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: `${app.name}-config` }, data: { lib } };
  return {
    [`${path}all.yaml`]: documents,
    [`${path}kustomization.yaml`]: json({ resources: ["all.yaml"], components: [`../../${shared}`] }),
    [`${shared}/kustomization.yaml`]: json({ kind: "Component", patches: [{ path: "patch.yaml" }] }),
    [`${shared}/patch.yaml`]: json(patch),
  };
}

function buildAnnex({ name }: App, { isMoved }: Content): Files {
  const configMap = (name: string): string =>
    json({ apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data: { own: "v0" } });
  return Object.fromEntries([
    ...ANNEX_SIDES.map((side) => [`annex/${name}/${side}/marker.yaml`, configMap(`${name}-${side}`)]),
    [`annex/${name}/${ANNEX_SIDES[isMoved ? 1 : 0]}/extra.yaml`, configMap(`${name}annex-extra`)],
  ]);
}

/** Returns the newest files of the Git repository, with the draft on top. */
export function buildRepository(apps: readonly App[], draft: Partial<Draft>): Files {
  const marker = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "root-marker" } };
  const files: Files = { "hub/marker.yaml": json(marker) };
  for (const app of apps) {
    if (app.has("values")) {
      files[`values/${app.name}.yaml`] = json({ lib: draft.values?.get(app) ?? app.values.at(-1)!.value });
    }
    if (!app.isInGit) continue;
    const content = draft.contents?.get(app) ?? app.head.value;
    Object.assign(files, buildFiles(app, content), app.has("annex") && buildAnnex(app, content));
    if (app.has("neighbor")) Object.assign(files, BROKEN_CHART);
    if (app.has("followed")) Object.assign(files, buildFollowed(app, content.followed));
    if (app.has("relay")) Object.assign(files, buildRelay(app, content, SOURCE));
    if (app.has("shaped")) Object.assign(files, buildShape(app, content, SOURCE));
    if (app.has("filed")) files[`items/${app.name}/excluded/Chart.yaml`] = json({ name: "excluded" });
    const { settings, setting } = content;
    const input = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: `${app.name}-input` }, data: { setting } };
    if (app.has("generated")) {
      const configMapGenerator = [{ name: input.metadata.name, literals: [`setting=${setting}`] }];
      files[`inputs/${app.name}/kustomization.yaml`] = json({ namespace: TARGET_NAMESPACE, configMapGenerator });
    } else if (setting) files[`inputs/${app.name}/input.yaml`] = json(input);
    if (settings && (!settings.isRemoved || app.has("set"))) {
      files[`hub/${app.name}.yaml`] = json(buildOwner(app, settings));
    }
  }
  return files;
}

function buildRender(app: App, settings: Settings): object {
  const { imageTag } = settings;
  const option = app.has("vars") ? "${{ vars.option }}" : settings.option;
  const generated = app.has("generated") && { clusterNamespace: TARGET_NAMESPACE, generatedBy: `${app.name}-inputs` };
  const references = [
    ...app.has("configmap") && !app.has("mapped") || app.has("sibling")
      ? [{ kind: "ConfigMap", name: `${app.name}-input`, key: "setting", ...generated }]
      : [],
    ...app.has("secret") ? [{ kind: "Secret", name: `${app.name}-input`, key: "password" }] : [],
  ];
  const shared = `lib/${app.name}`;
  const root = app.has("chart") ? "" : app.has("item") ? "../../../" : "../../";
  const helm = {
    values: { option },
    valuesFrom: references.map((reference) => ({ ...reference, targetPath: reference.key })),
    ...app.has("tested") && { runTests: true },
    ignoreMissingValuesFiles: true,
    ...app.has("values")
      ? { valuesRepository: app.has("twin") ? TWIN : SOURCE, valuesFiles: [`$values/values/${app.name}.yaml`] }
      : { valuesFiles: [`${root}${shared}/values.yaml`, `${root}${shared}/override.yaml`] },
  };
  return {
    targetNamespace: TARGET_NAMESPACE,
    ...mountsConfig(app) && { restartOnConfigChange: true },
    ...app.has("helm") ? { helm } : { substitute: { variables: { option }, variablesFrom: references } },
    ...app.has("jsonnet") && { jsonnet: { libraries: [shared, `${shared}-override`] } },
    ...imageTag && { kustomize: { images: [{ name: "web", newTag: imageTag }] } },
  };
}

/** Returns the Release or the ReleaseSet of an application. */
export function buildOwner(app: App, settings: Settings): KubeObject {
  const { name, namespace, dependency } = app;
  const shared = app.has("tenant") && { namespace: "default" };
  const path = app.has("item")
    ? "${{ item.path }}"
    : `apps/${name}` + (app.has("folders") ? "-${{ cluster.name }}" : "");
  const source = app.has("chart")
    ? { chart: { registry: SOURCE, name, version: "1.x" } }
    : app.has("oci")
    ? { oci: { registry: SOURCE, repository: name, tag: "latest", path } }
    : { git: { repository: app.has("twin") ? TWIN : SOURCE, path } };
  const spec = {
    source: { ...source, ...shared },
    render: buildRender(app, settings),
    ...app.has("tagged") &&
      { images: [{ name: "agent", registry: SOURCE, repository: `${name}-agent`, semver: "1.x", replaces: "agent" }] },
    timeout: "20s",
    clusterWave: app.clusterWave,
    ...dependency && { dependsOn: [{ name: dependency.name + (dependency.has("set") ? "-${{ cluster.name }}" : "") }] },
    ...settings.observeOnly && { observeOnly: true },
    ...settings.isManual && { syncPolicy: "Manual" },
    ...app.has("orphan") && { deletionPolicy: "Orphan" },
    ...app.has("correct") && { drift: { mode: "Correct" } },
    ...app.has("remediate") && { remediation: { retries: 1, rollback: true } },
  };
  const annotations = app.has("child") ? { "convoy.kumodo.io/wave": String(app.previous.length) } : {};
  const head = { apiVersion: API_VERSION, metadata: { name, namespace, annotations } };
  if (!app.has("set")) {
    const cluster = { name: app.clusters[0], ...shared };
    return { ...head, kind: "Release", spec: { ...spec, cluster } } as KubeObject;
  }
  return {
    ...head,
    kind: "ReleaseSet",
    spec: buildSetSpec(app, settings, spec, { source: SOURCE, namespace: TARGET_NAMESPACE }),
  } as KubeObject;
}

const BROKEN_CHART = {
  "neighbor/Chart.yaml": "{apiVersion: v2, name: neighbor, version: 1.0.0}",
  "neighbor/templates/all.yaml": "{{",
};
