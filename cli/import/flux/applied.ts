/** Reconstructs the tree from objects that were read from a cluster, using Flux's labels and inventories. @module */
import { Buffer } from "node:buffer";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { getNamespacedName, type InputObject } from "../../../shared/convert/objects.ts";
import { isInstallationId } from "../../../shared/convert/flux/controllers.ts";
import {
  deploys,
  FLUX_GROUPS,
  type FluxCluster,
  type FluxNode,
  isFluxObject,
} from "../../../shared/convert/flux/objects.ts";

/** Shorter values occur by chance, and Convoy does not redact them elsewhere either. */
const MIN_SECRET_LENGTH = 4;

/** Lists the Secrets whose values Flux may have substituted into these objects. */
export function listSubstitutedSecrets(objects: readonly JsonObject[]): { namespace: string; name: string }[] {
  return objects.filter(isFluxObject).flatMap((object) => {
    const from = getField(object, "spec", "postBuild", "substituteFrom");
    return (Array.isArray(from) ? from : []).filter((item) => getField(item, "kind") === "Secret")
      .map((item) => ({ namespace: getNamespacedName(object).namespace, name: String(getField(item, "name")) }));
  });
}

/**
 * Links each object to the Kustomization that applied it, and rejects those that contain the value of a Secret.
 * @returns the values that were found, which the report must mask
 */
export function linkAppliedObjects(cluster: FluxCluster, input: readonly InputObject[]): string[] {
  const nodes = [...cluster.nodes.values(), ...cluster.spareSources.values(), ...cluster.others.values()].filter((
    { parent },
  ) => !parent);
  const secrets = new Map(
    input.filter(({ object }) => object.kind === "Secret").map(({ object }) => {
      const { namespace, name } = getNamespacedName(object);
      return [`${namespace}/${name}`, readValues(object)];
    }),
  );
  for (const node of nodes) {
    const parent = cluster.nodes.get(`Kustomization ${readOwner(node, "kustomize")}`);
    const chart = readOwner(node, "helm");
    if (parent && !listAncestors(parent).includes(node) && parent !== node) {
      node.parent = parent;
      if (!cluster.others.has(node.key)) parent.children.push(node);
    } else if (chart && (node.kind === "Kustomization" || node.kind === "HelmRelease")) {
      node.problem = `the chart of HelmRelease ${chart} renders it, so it stays with Flux: move it out of the chart`;
    }
    const set = getField(node.object, "metadata", "labels", "resourceset.fluxcd.controlplane.io/name");
    if (set && deploys(node)) {
      node.problem = `ResourceSet ${set} generates it, so it stays with Flux: create a ReleaseSet instead`;
    }
    if (node.kind === "Kustomization") readInventory(node);
  }
  const found: string[] = [];
  for (const node of nodes) {
    const texts = listScalars([node.object.spec ?? null, node.object.metadata ?? null]).join("\n").toLowerCase();
    for (const { namespace, name } of listSubstitutedSecrets(listAncestors(node).map(({ object }) => object))) {
      const values = secrets.get(`${namespace}/${name}`);
      const used = values?.filter((v) => texts.includes(v.toLowerCase()));
      if (used?.length === 0) continue;
      found.push(...used ?? []);
      node.problem = `it ${used ? "contains" : "may contain"} a value that Flux substituted from Secret ` +
        `${namespace}/${name}${used ? "" : ", which could not be read"}: import the repository with -f instead`;
    }
  }
  return found;
}

function readOwner({ object }: FluxNode, controller: string): string | undefined {
  const [namespace, name] = ["namespace", "name"]
    .map((key) => getField(object, "metadata", "labels", `${controller}.toolkit.fluxcd.io/${key}`));
  return name ? `${namespace}/${name}` : undefined;
}

function listAncestors({ parent }: FluxNode): FluxNode[] {
  return parent ? [parent, ...listAncestors(parent)] : [];
}

function readValues({ data, stringData }: JsonObject): string[] {
  const decoded = listScalars(isObject(data) ? Object.values(data) : []).map((v) =>
    Buffer.from(v, "base64").toString()
  );
  // Flux removes line breaks, and YAML removes the quotes.
  return [...decoded, ...listScalars(isObject(stringData) ? Object.values(stringData) : [])]
    .map((value) => value.replaceAll("\n", "").trim().replace(/^(["'])(.*)\1$/, "$2"))
    .filter((value) => value.length >= MIN_SECRET_LENGTH);
}

function listScalars(value: JsonValue): string[] {
  if (typeof value !== "object" || value === null) return [String(value)];
  if (Array.isArray(value)) return value.flatMap(listScalars);
  return Object.entries(value).flatMap(([key, item]) => key === "managedFields" ? [] : [key, ...listScalars(item)]);
}

function readInventory(node: FluxNode): void {
  const entries = getField(node.object, "status", "inventory", "entries");
  if (node.content || !Array.isArray(entries)) return;
  const ids = entries.map((entry) => String(getField(entry, "id")));
  const isLocal = !getField(node.object, "spec", "kubeConfig");
  const isFlux = (id: string): boolean => isLocal && FLUX_GROUPS.includes(id.split("_").at(-2)!);
  const hasFluxControllers = isLocal &&
    ids.some((id) => /_(source-controller_apps_Deployment|fluxcd\.controlplane\.io_FluxInstance)$/.test(id));
  const isController = (id: string): boolean => hasFluxControllers && isInstallationId(id);
  node.content = {
    objects: ids.filter((id) => !isFlux(id) && !isController(id)).map((id) => {
      const parts = id.split("_");
      return { kind: parts.at(-1)!, metadata: { namespace: parts[0]!, name: parts[1]! } };
    }),
    hasFluxObjects: ids.some(isFlux),
    hasFluxControllers,
    isComplete: true,
  };
}
