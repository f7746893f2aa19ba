/** Converts a HelmRelease. @module */
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { overlapsTargetPath } from "../../render/pipeline/mod.ts";
import { type Spec, unlessEmpty } from "../conversion.ts";
import { ConversionError, Fields } from "../fields.ts";
import { INSTALLS_FLUX } from "./controllers.ts";
import { readSourcePath } from "./locate.ts";
import type { FluxNode } from "./objects.ts";
import { convertOverlayImages, readPatches } from "./overlay.ts";
import {
  convertHealthRules,
  convertTargetCluster,
  readDriftIgnore,
  readServiceAccount,
  type ReleaseContext,
} from "./release.ts";
import { convertOciRepository, readVerify } from "./sources.ts";

const MAX_RELEASE_NAME = 53;
const FLUX_CHARTS = /(^|\/)(flux2|flux2-sync|flux-operator|flux-instance)$/;

interface Chart {
  source: Spec;
  /** The chart's name, folder or OCI repository. */
  name: string;
  helm?: Spec;
  ignore?: string[] | undefined;
}

/** Whether Flux considers the release ready without waiting for its objects. */
export function skipsWait({ spec }: FluxNode): boolean {
  return spec.peek("install.disableWait") === true || spec.peek("upgrade.disableWait") === true;
}

/** Returns the spec of the Release, without `dependsOn`. */
export async function convertHelmRelease(context: ReleaseContext): Promise<Spec> {
  const { node, conversion, spec } = context;
  const chart = await readChart(context);
  const targetNamespace = spec.string("targetNamespace") ?? node.namespace;
  noteStorage(context, targetNamespace);
  const renderers = spec.items("postRenderers").map((renderer) => renderer.at("kustomize"));
  if (node.substitute && spec.has("kubeConfig")) {
    spec.fail("values", "with kubeConfig, the variables in it are not on the target: use valuesFrom");
  }
  const installsFlux = FLUX_CHARTS.test(chart.name);
  const isSuspended = installsFlux && !node.cluster.isFollowed;
  if (installsFlux) conversion.blockers.push(INSTALLS_FLUX);
  if (isSuspended) conversion.note("it installs Flux, so its Release is suspended and never deletes anything");
  // Assume that Flux uses server-side apply only if the HelmRelease enables it explicitly. By default, an upgrade
  // applies objects in the same way as the install did, and installs were client-side before Flux 2.8.
  if (spec.peek("upgrade.serverSideApply") === "enabled" && spec.peek("install.serverSideApply") !== false) {
    conversion.applying.serverSideApply = true;
  }
  readUninstall(spec);
  ignoreEquivalents(spec);
  readValidation(spec, node.cluster.isFollowed && !conversion.applying.serverSideApply);
  if (["upgrade", "rollback"].filter((action) => spec.boolean(`${action}.cleanupOnFail`)).length > 0) {
    spec.report("cleanupOnFail", "the objects that a failed rollout created stay until a healthy rollout prunes them");
  }
  if (
    spec.peek("install.remediation.retries") && !skipsWait(node) &&
    spec.peek("install.strategy.name") !== "RetryOnFailure"
  ) {
    conversion.remind("Convoy retries a failed install without uninstalling it first");
  }
  return {
    cluster: convertTargetCluster(context),
    source: chart.source,
    render: {
      type: "Helm",
      ignore: chart.ignore,
      targetNamespace,
      helm: {
        releaseName: readReleaseName(node, spec),
        ...chart.helm,
        ...readCrdPolicy(spec),
        runTests: readTests(spec) || undefined,
        valuesFrom: unlessEmpty(spec.items("valuesFrom").map((from) => readValuesFrom(context, from))),
        values: spec.object("values"),
      },
      substitute: node.substitute,
      kustomize: unlessEmpty({
        patches: unlessEmpty(renderers.flatMap(readPatches)),
        images: unlessEmpty(renderers.flatMap(convertOverlayImages)),
      }),
      commonLabels: spec.stringMap("commonMetadata.labels"),
      commonAnnotations: spec.stringMap("commonMetadata.annotations"),
    },
    createNamespace: spec.boolean("install.createNamespace") ? {} : undefined,
    serviceAccountName: readServiceAccount(context, targetNamespace),
    interval: spec.string("interval"),
    timeout: readTimeout(spec),
    postHooks: skipsWait(node) ? "AfterApply" : undefined,
    remediation: readRemediation(spec, skipsWait(node)),
    retentionPolicy: readRetention(spec),
    drift: {
      mode: spec.string("driftDetection.mode") === "enabled" ? "Correct" : "Report",
      // Flux's ignore rules affect only drift detection. A Helm upgrade still applies the fields.
      ignore: readDriftIgnore(spec.items("driftDetection.ignore"))?.map((rule) => ({ ...rule, applyChanges: true })),
    },
    // A parent's expressions also apply to the objects of a chart, if its healthChecks name them.
    healthRules: unlessEmpty(withJobRule(spec, [...convertHealthRules(spec), ...listInheritedRules(node)])),
    ...(installsFlux && { suspend: isSuspended || undefined, prune: false, deletionPolicy: "Orphan" }),
  };
}

/** Returns the annotations that the Release needs. */
export function readHookPolicy(spec: Fields): Spec {
  if (!disablesHooks(spec)) return {};
  spec.ignore("install.disableHooks", "upgrade.disableHooks", "rollback.disableHooks", "uninstall.disableHooks");
  return { "convoy.kumodo.io/hooks": "Disabled" };
}

function listInheritedRules({ parent }: FluxNode): Spec[] {
  if (!parent) return [];
  const checked = parent.spec.items("healthChecks").map((check) => check.string("kind"));
  return convertHealthRules(parent.spec).filter(({ kind }) => checked.includes(kind as string));
}

/** Converts `disableWaitForJobs`. Hooks are waited for regardless, as in Helm. */
function withJobRule(spec: Fields, rules: Spec[]): Spec[] {
  if (!spec.boolean("upgrade.disableWaitForJobs")) return rules;
  spec.ignore("rollback.disableWaitForJobs");
  if (!spec.boolean("install.disableWaitForJobs")) {
    spec.note(
      "upgrade.disableWaitForJobs",
      "a Release has one setting for installs and upgrades, so an install does not wait for Jobs either",
      "Minor",
    );
  }
  if (rules.some(({ group, kind }) => group === "batch" && kind === "Job")) return rules;
  const degraded =
    'has(object.status) && has(object.status.conditions) && object.status.conditions.exists(c, c.type == "Failed" && c.status == "True")';
  return [...rules, { group: "batch", kind: "Job", degraded, healthy: "true" }];
}

async function readChart(context: ReleaseContext): Promise<Chart> {
  const { node, spec } = context;
  if (spec.string("chart.kind") === "OCIRepository") return readInlineRepository(context);
  if (!spec.has("chartRef")) return await readChartTemplate(context, node, spec.at("chart.spec"));
  const key = node.readReference(spec.at("chartRef"));
  const template = node.cluster.find(key);
  if (template?.kind === "HelmChart") {
    if (template.problem) {
      throw new ConversionError(`${key} in ${template.location} was not converted: ${template.problem}`);
    }
    const fields = template.spec;
    const chart = await readChartTemplate(context, template, fields);
    for (const { path, reason } of fields.listDropped()) spec.report(`${path} of ${key}`, reason);
    return chart;
  }
  const { source, ignore } = await context.getFolderSource(
    readSourcePath(node, spec.at("chartRef"), spec.at("chartRef.path")),
  );
  context.conversion.remind(VERSION_SUFFIX);
  return { source, ignore, name: String((source.oci as Spec | undefined)?.repository) };
}

/**
 * Converts a HelmRelease whose `spec.chart.spec` describes an OCIRepository instead of a HelmChart. In Flux,
 * helm-controller creates that OCIRepository.
 */
function readInlineRepository({ node, conversion, spec }: ReleaseContext): Chart {
  const template = spec.at("chart.spec");
  // Ignore these two HelmChart fields. If `spec.chart.spec` describes an OCIRepository, the API server accepts only
  // their default values.
  template.ignore("version", "reconcileStrategy");
  const { kind, spec: registry, artifact } = convertOciRepository(node, conversion, template);
  const name = conversion.addSource(kind, { ...registry, interval: registry.interval ?? spec.string("interval") });
  conversion.remind(VERSION_SUFFIX);
  return { source: { oci: { registry: name, ...artifact, path: "." } }, name: String(artifact!.repository) };
}

const VERSION_SUFFIX =
  "Flux appends a digest or commit to the version of a chart from an OCIRepository, from chartRef or with " +
  "reconcileStrategy Revision, and Convoy does not. Pods that have the version in a label restart on the switch";

async function readChartTemplate(context: ReleaseContext, owner: FluxNode, chart: Fields): Promise<Chart> {
  const key = owner.readReference(chart.at("sourceRef"));
  const name = chart.requireString("chart");
  const version = chart.string("version");
  const followsRevision = chart.string("reconcileStrategy") === "Revision";
  // The interval of the source determines when a new chart is found.
  chart.ignore("interval");
  const files = [...[chart.string("valuesFile") ?? []].flat(), ...chart.strings("valuesFiles")];
  const isPackaged = key.startsWith("HelmRepository ");
  const valuesFiles = files.map((file) =>
    posix.relative(isPackaged ? "/" : posix.join("/", name), posix.join("/", file))
  );
  if (files.length > 0 && !valuesFiles.includes("values.yaml")) {
    chart.report(`${chart.path}.valuesFiles`, "they replace the chart's values.yaml in Flux, and add to it in Convoy");
  }
  const helm = {
    valuesFiles: unlessEmpty(valuesFiles),
    ignoreMissingValuesFiles: chart.boolean("ignoreMissingValuesFiles") || undefined,
  };
  if (isPackaged) {
    const { kind, spec } = await context.getSource(key);
    const verify = readVerify(owner, context.conversion, chart.at("verify"));
    const registry = context.conversion.addSource(kind, { ...spec, verify });
    return { source: { chart: { registry, name, version } }, name, helm };
  }
  if (name.endsWith(".tgz")) chart.fail("chart", "Convoy reads a chart in Git from a folder: unpack the archive");
  if (followsRevision) context.conversion.remind(VERSION_SUFFIX);
  else if (!owner.cluster.isFollowed) {
    const reason = "Flux waits for a new version in Chart.yaml, and Convoy deploys every change of the chart's files";
    chart.report(`${chart.path}.reconcileStrategy`, reason);
  }
  const source = await context.getFolderSource(readSourcePath(owner, chart.at("sourceRef"), chart.at("chart")));
  const expectsNewVersion = (owner.cluster.isFollowed && !followsRevision) || undefined;
  return { ...source, name, helm: { ...helm, expectsNewVersion } };
}

/** The status of a live object shows where Helm's record is, even if the spec has changed since. */
function noteStorage({ node, conversion, spec }: ReleaseContext, targetNamespace: string): void {
  const configured = spec.string("storageNamespace") ?? node.namespace;
  const storage = new Fields(node.object).string("status.storageNamespace") ?? configured;
  if (storage !== targetNamespace) {
    conversion.note(
      `Helm's record is in namespace ${storage}; remove it from there once Convoy deploys the application`,
      "Minor",
    );
    if (storage !== node.namespace) conversion.applying.storageNamespace = storage;
  }
}

function readRetention(spec: Fields): Spec | undefined {
  const count = spec.number("maxHistory");
  if (count !== undefined && count > 0) return { count };
  spec.drop("maxHistory", "Convoy has no unlimited history: set retentionPolicy.count", "Minor");
  return undefined;
}

/** Reports the settings with which Flux deletes less than Convoy, or deletes in another way. */
function readUninstall(spec: Fields): void {
  const uninstall = spec.at("uninstall");
  const propagation = uninstall.string("deletionPropagation");
  if (propagation === "orphan") {
    const reason = "deleting the Release also deletes the dependents of its objects: set deletionPolicy: Orphan";
    uninstall.drop("deletionPropagation", reason, "DataLoss");
  } else if (propagation === "foreground") {
    uninstall.drop("deletionPropagation", "Convoy deletes dependents in the background", "Minor");
  }
  if (uninstall.boolean("disableHooks") && !disablesHooks(spec)) {
    uninstall.drop("disableHooks", "deleting the Release runs the chart's delete hooks", "DataLoss");
  }
  if (uninstall.boolean("keepHistory")) uninstall.drop("keepHistory", "Renders are deleted with the Release", "Minor");
  uninstall.drop("timeout", "a Release has one timeout", "Minor");
}

/** Reports the validations that the HelmRelease turns off, but that Convoy still performs. */
function readValidation(spec: Fields, dropsUnknownFields: boolean): void {
  const reasons = {
    disableSchemaValidation:
      "a value that the chart's values.schema.json forbids fails the render: correct the value or the schema",
    disableOpenAPIValidation:
      "an unknown field fails the rollout, unless its object has the annotation argocd.argoproj.io/sync-options: Validate=false",
  };
  for (const [key, reason] of Object.entries(reasons)) {
    const paths = [`install.${key}`, `upgrade.${key}`].filter((path) => spec.boolean(path));
    if (key === "disableOpenAPIValidation" && dropsUnknownFields) continue;
    if (paths.length > 0) spec.drop(paths.at(-1)!, reason);
  }
}

function disablesHooks(spec: Fields): boolean {
  return spec.peek("install.disableHooks") === true && spec.peek("upgrade.disableHooks") === true;
}

function readReleaseName(node: FluxNode, spec: Fields): string {
  const target = spec.string("targetNamespace");
  const name = spec.string("releaseName") ?? (target ? `${target}-${node.name}` : node.name);
  if (name.length <= MAX_RELEASE_NAME) return name;
  return `${name.slice(0, MAX_RELEASE_NAME - 13)}-${createHash("sha256").update(name).digest("hex").slice(0, 12)}`;
}

/** A test that Flux skips or whose failure it ignores must not start to fail rollouts. */
function readTests(spec: Fields): boolean {
  const isIgnored = (action: string): unknown =>
    spec.peek(`${action}.remediation.ignoreTestFailures`) ?? spec.peek("test.ignoreFailures");
  const filters = spec.peek("test.filters");
  if (!spec.boolean("test.enable")) spec.ignore("test");
  else if (isIgnored("upgrade")) {
    spec.drop("test", "a failed test always fails the rollout, so no test runs: set helm.runTests to run them");
  } else if (Array.isArray(filters) && filters.length > 0) {
    spec.drop(
      "test",
      "tests cannot be filtered, so none runs: disable the unwanted ones in the values, and set helm.runTests",
    );
  } else {
    spec.ignore("test.ignoreFailures", "test.filters");
    spec.drop(
      "test.timeout",
      "each test has the Release's timeout, unless it is annotated convoy.kumodo.io/hook-timeout",
    );
    if (isIgnored("install")) spec.note("test", "a failed test also fails an install");
    return true;
  }
  return false;
}

function readCrdPolicy(spec: Fields): Spec {
  const skips = spec.boolean("install.skipCRDs");
  const install = spec.string("install.crds") ?? (skips ? "Skip" : "Create");
  const upgrade = spec.string("upgrade.crds");
  if (install === "CreateReplace" && upgrade !== install) {
    spec.drop("install.crds", "an install does not replace existing CRDs: set upgradeCRDs, which also covers upgrades");
  } else if (install === "Skip" && (upgrade ?? "Skip") !== "Skip") {
    spec.report("spec.install.crds", "a Release has one policy for CRDs, so an install also creates them");
  }
  return {
    includeCRDs: install === "Skip" && (upgrade ?? "Skip") === "Skip" ? false : undefined,
    upgradeCRDs: upgrade === "CreateReplace" || undefined,
  };
}

function readValuesFrom({ node, conversion, spec }: ReleaseContext, from: Fields): Spec {
  const kind = from.requireString("kind");
  const name = from.requireString("name");
  const { namespace } = node;
  if (overlapsTargetPath(spec.peek("values"), from.string("targetPath") ?? "")) {
    from.note(
      "targetPath",
      "spec.values also sets this path, and which one applies depends on Flux's version: remove one",
    );
  }
  if (spec.has("kubeConfig")) {
    const missing = from.boolean("optional") ? ", and the chart is deployed without these values until it exists" : "";
    from.note(
      "name",
      `with kubeConfig, the Release reads a copy in the hub. It does not follow the original${missing}`,
    );
  }
  if (from.boolean("literal")) from.drop("literal", "the value is parsed like that of helm --set: put it in quotes");
  return {
    kind,
    // With kubeConfig, the object is on Flux's cluster and not on the target.
    ...(spec.has("kubeConfig")
      ? { name: conversion.needSecret({ namespace, name, cluster: node.cluster.name }, kind) }
      : { name, clusterNamespace: namespace }),
    key: from.string("valuesKey"),
    targetPath: from.string("targetPath"),
    optional: from.boolean("optional") || undefined,
  };
}

function readTimeout(spec: Fields): string | undefined {
  const [timeout] = ["upgrade.timeout", "timeout", "install.timeout"].flatMap((path) => spec.string(path) ?? []);
  for (const path of ["install.timeout", "rollback.timeout"]) {
    if (spec.string(path) !== timeout) spec.drop(path, "a Release has one timeout for all rollouts");
  }
  return timeout;
}

/** A Release has one policy for installs and upgrades. That of upgrades takes precedence. */
function readRemediation(spec: Fields, skipsWait: boolean): Spec | undefined {
  const [install, upgrade] = ["install", "upgrade"].map((action) => {
    spec.ignore(`${action}.remediation.ignoreTestFailures`);
    spec.drop(`${action}.strategy.retryInterval`, "Convoy retries with its own backoff", "Minor");
    const retriesForever = spec.string(`${action}.strategy.name`) === "RetryOnFailure";
    if (retriesForever) spec.ignore(`${action}.remediation`);
    const retries = retriesForever ? -1 : spec.number(`${action}.remediation.retries`);
    return { retriesForever, retries: retries && Math.max(retries, -1) };
  }) as [Attempts, Attempts];
  const retries = upgrade.retries ?? install.retries;
  const rollback = !upgrade.retriesForever &&
    (spec.boolean("upgrade.remediation.remediateLastFailure") ?? (upgrade.retries ?? 0) > 0);
  const uninstalls = spec.string("upgrade.remediation.strategy") === "uninstall";
  if (skipsWait && (retries || rollback)) {
    spec.ignore("install.remediation", "upgrade.remediation");
    spec.report("remediation", "with disableWait, it would roll back unhealthy objects, which Flux leaves in place");
    return undefined;
  }
  if (install.retries !== undefined && install.retries !== retries) {
    spec.report("spec.install.remediation.retries", `a Release retries installs as often as upgrades (${retries})`);
  }
  if (retries && (install.retries === undefined || upgrade.retries === undefined)) {
    const action = install.retries === undefined ? "install" : "upgrade";
    spec.note(
      `${action}.remediation`,
      `a Release has one number of retries, so it also retries a failed ${action}, which Flux does not`,
    );
  }
  if (uninstalls) spec.drop("upgrade.remediation.strategy", "Convoy never uninstalls after a failure");
  if (spec.boolean("install.remediation.remediateLastFailure") && !install.retriesForever) {
    spec.drop("install.remediation.remediateLastFailure", "Convoy never uninstalls after a failure");
  }
  return unlessEmpty({ retries: retries || undefined, rollback: (rollback && !uninstalls) || undefined });
}

interface Attempts {
  retriesForever: boolean;
  retries: number | undefined;
}

/** Marks the settings that Convoy always has, or that concern only how Flux runs Helm. */
function ignoreEquivalents(spec: Fields): void {
  spec.ignore("persistentClient", "chart.metadata", "waitStrategy", "install.replace");
  if (spec.peek("postRenderStrategy") !== "nohooks") spec.ignore("postRenderStrategy");
  for (const name of ["install", "upgrade", "rollback", "uninstall"]) {
    const action = spec.at(name);
    action.ignore("disableWait", "serverSideApply");
    // False is the default of every switch.
    for (const [key, value] of Object.entries(action.peek() ?? {})) if (value === false) action.key(key).value();
  }
  if (spec.boolean("upgrade.preserveValues")) {
    spec.drop(
      "upgrade.preserveValues",
      "values of earlier upgrades are lost: add those of helm get values to the Release",
    );
  }
}
