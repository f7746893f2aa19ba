/** Converts what Flux reaches from its first Kustomizations. @module */
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import type { BuiltFolder } from "../checkout.ts";
import { readController } from "../flux/controllers.ts";
import { Converter } from "../flux/convert.ts";
import { readBranch } from "../flux/locate.ts";
import { deploys, FLUX_NAMESPACE, FluxCluster, FluxNode, isFluxObject } from "../flux/objects.ts";
import { addConfig } from "../flux/variables.ts";
import { type BuildMemory, Walker } from "../flux/walker.ts";
import { getNamespacedName, type InputObject } from "../objects.ts";
import type { NameRelease } from "./assemble.ts";
import type { Following, Outline } from "./following.ts";

/** Longer values of a ConfigMap are files, not variables. */
const MAX_VARIABLE_LENGTH = 512;

export async function followFlux(following: Following): Promise<NameRelease> {
  const { checkout, external } = following;
  const cluster = new FluxCluster(following.options.cluster);
  cluster.findFollowed = ({ kind, spec }) => {
    const branch = kind === "GitRepository" ? readBranch(spec.at("ref")) : undefined;
    return branch && following.isFollowed(String(spec.peek("url")), branch) ? checkout : undefined;
  };
  const memory: BuildMemory = {
    // A recalled build is an outline already.
    remember: (node, built) => following.remember(node, built.files ? toOutline(built) : built),
    recall: (node) => following.recall(node),
  };
  const walker = new Walker([checkout], memory);
  for (const input of external) {
    addConfig(cluster, input.object);
    readController(cluster, input.object);
    const node = new FluxNode(input, cluster);
    // The repository's own definition of a source replaces this one.
    if (isFluxObject(input.object)) (deploys(node) ? cluster.nodes : cluster.spareSources).set(node.key, node);
  }
  const roots: FluxNode[] = [];
  for (const node of [...cluster.nodes.values()].filter(({ kind }) => kind === "Kustomization")) {
    const own = await walker.findOwnDefinition(node);
    cluster.nodes.set(node.key, own);
    roots.push(own);
  }
  await walker.walk(roots);
  const nameRelease = ({ object }: InputObject): string | undefined => {
    const { namespace, name } = getNamespacedName(object);
    if (object.kind === "HelmRelease") return following.createName(name, namespace || "default");
    if (object.kind === "ResourceSet") return following.createName(name, namespace || "default", "rset");
    if (object.kind !== "Kustomization") return undefined;
    return following.createName(name, ...namespace === FLUX_NAMESPACE ? [] : [namespace || "default", "ks"]);
  };
  const converter = new Converter(following, { nameRelease: (node) => nameRelease(node)!, keepsReleases: true });
  await converter.convertNodes(cluster);
  converter.reportOthers(cluster);
  return nameRelease;
}

/** Keeps what the conversion of other objects depends on. */
function toOutline({ objects, skipped, files = new Set() }: BuiltFolder): Outline {
  return {
    skipped,
    paths: [...files],
    objects: objects.map(({ object, location }) => ({ object: reduce(object), location })),
  };
}

function reduce(object: JsonObject): JsonObject {
  const { apiVersion, kind, metadata, spec, data, stringData, sops } = object;
  if (isFluxObject(object)) {
    return kind === "HelmRelease" && isObject(spec) ? { ...object, spec: { ...spec, values: null } } : object;
  }
  const { name, namespace, labels } = metadata as JsonObject;
  const identity = { apiVersion, kind, metadata: { name, namespace, labels } } as JsonObject;
  if (kind !== "ConfigMap" && kind !== "Secret") return identity;
  const entries = [data, stringData].filter(isObject).flatMap((map) => Object.entries(map)).map(([key, value]) => {
    const isKept = kind === "ConfigMap" && !sops && String(value).length <= MAX_VARIABLE_LENGTH;
    // A value with a variable counts as one that only the cluster has.
    return [key, isKept ? value : "${}"];
  });
  return { ...identity, data: Object.fromEntries(entries) };
}
