/** Recognizes the objects of Flux's installation, and reads the flags of its controllers. @module */
import { getField } from "../../base/json_fields/mod.ts";
import { type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import { getGroupKind, getNamespacedName } from "../objects.ts";
import type { Findings } from "../collector.ts";
import { deploys, type FluxCluster, isFluxObject } from "./objects.ts";

const CONTROLLER_KINDS = new Map([["kustomize-controller", "Kustomization"], ["helm-controller", "HelmRelease"]]);
const CONTROLLER_NAME =
  /(source|kustomize|helm|notification|image-(reflector|automation))-controller|source-watcher|flux-operator/;
const INSTANCE = "fluxcd.controlplane.io/FluxInstance";
const STRICT = "--feature-gates=StrictPostBuildSubstitutions=true";
/** The flags that only tune or connect a controller, and those that the import carries over. */
const KNOWN_FLAG = new RegExp(
  "^--(log-|events-addr|enable-leader|leader-election|concurrent|kube-api-|metrics-|health-addr|storage-|requeue-|" +
    "(min|max)-retry|http-retry|helm-cache|oom-watch|interval-jitter|graceful-|token-cache|default-service-account|" +
    "watch-all-namespaces(=true)?$|feature-gates=(OOMWatch|CacheSecretsAndConfigMaps|StrictPostBuildSubstitutions)=)",
);

/** The inventory IDs of an installation's objects. An ID has the form `NAMESPACE_NAME_GROUP_KIND`. */
const CONTROLLER_IDS = [
  /_fluxcd\.controlplane\.io_FluxInstance$/,
  /^_.*\.fluxcd\.io_apiextensions\.k8s\.io_CustomResourceDefinition$/,
  /^_flux-system__Namespace$/,
  /^_(crd-controller|cluster-reconciler|flux-edit|flux-view)[\w-]*_rbac\./,
  /^flux-system_([a-z-]+-controller|source-watcher|webhook-receiver)_(apps_Deployment|_Service|_ServiceAccount)$/,
  /^flux-system_(allow-(egress|scraping|webhooks)_.*_NetworkPolicy|critical-pods[\w-]*__ResourceQuota)$/,
];

export function isInstallationId(id: string): boolean {
  return CONTROLLER_IDS.some((pattern) => pattern.test(id));
}

export function isInstallationObject(object: JsonObject): boolean {
  const { namespace, name } = getNamespacedName(object);
  return isInstallationId(`${namespace}_${name}_${getGroupKind(object).replace("/", "_")}`);
}

/** Whether an object is the Deployment of one of Flux's controllers or their shards, in any namespace. */
export function isControllerDeployment(object: JsonObject): boolean {
  return object.kind === "Deployment" && CONTROLLER_NAME.test(getNamespacedName(object).name);
}

/** `flux bootstrap` and `flux install` set this label on all objects of the installation. */
export function isFluxController(object: JsonObject): boolean {
  return getGroupKind(object) === INSTANCE ||
    (getField(object, "metadata", "labels", "app.kubernetes.io/part-of") === "flux" && !isFluxObject(object));
}

/** Records the flags of a controller's Deployment, or those that a FluxInstance sets. Other objects are ignored. */
export function readController(cluster: FluxCluster, object: JsonObject): void {
  const { name } = getNamespacedName(object);
  if (object.kind === "Deployment" && CONTROLLER_KINDS.has(name)) {
    addFlags(cluster, name, stringifyJson(object.spec ?? null).replace(/("--[\w-]+)","(?!-)/g, "$1="));
  }
  // The chart that creates a FluxInstance has its spec in the value `instance`.
  const spec = getGroupKind(object) === INSTANCE
    ? object.spec
    : isFluxObject(object) && getField(object, "spec", "values", "instance");
  if (!spec || !["distribution", "cluster", "sync", "kustomize"].some((key) => getField(spec, key))) return;
  const account = getField(spec, "cluster", "tenantDefaultServiceAccount") ?? "default";
  const lockdown = `--default-service-account=${account} --no-cross-namespace-refs=true --no-remote-bases=true`;
  const patches = getField(spec, "kustomize", "patches");
  for (const controller of CONTROLLER_KINDS.keys()) {
    const own = (Array.isArray(patches) ? patches : []).filter((patch) =>
      String(getField(patch, "target", "name") ?? controller).includes(controller)
    );
    addFlags(
      cluster,
      controller,
      [getField(spec, "cluster", "multitenant") ? lockdown : "", ...own.map((patch) => getField(patch, "patch"))].join(
        " ",
      ),
    );
  }
}

function addFlags(cluster: FluxCluster, controller: string, text: string): void {
  cluster.flags ??= new Set();
  for (const [, name, value] of text.matchAll(/(--[a-z][\w-]*)(?:=([^\s"']*))?/g)) {
    if (name === "--default-service-account" && value) {
      cluster.defaultAccounts.set(CONTROLLER_KINDS.get(controller)!, value);
    }
    const values = name === "--feature-gates" ? value?.split(",") : undefined;
    for (const one of values ?? [value]) cluster.flags.add(one === undefined ? name! : `${name}=${one}`);
  }
}

export function hasStrictSubstitutions({ flags }: FluxCluster): boolean {
  return flags?.has(STRICT) ?? false;
}

export function reportFlags({ flags, nodes, label, isUnreached }: FluxCluster, report: Findings): void {
  if (isUnreached || ![...nodes.values()].some(deploys)) return;
  if (!flags) {
    const text = "the flags of Flux's controllers were not found, so no default ServiceAccount, tenant lockdown or " +
      "feature gate is assumed: add their Deployments with -f";
    report.addReminder(text, "Deployment", label);
  }
  for (const flag of [...flags ?? []].filter((flag) => !KNOWN_FLAG.test(flag))) {
    report.addReminder(`the flag ${flag} of Flux's controllers is not carried over`, "Deployment", label, flag);
  }
}
