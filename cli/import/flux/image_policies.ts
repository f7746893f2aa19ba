/** Reads Flux's ImageRepositories, ImagePolicies and ImageUpdateAutomations. @module */
import { join } from "../../../shared/base/paths/mod.ts";
import { matchesLabels } from "../../../shared/api/mod.ts";
import { normalizeImageName } from "../../../shared/render/pipeline/mod.ts";
import type { Checkout } from "../../../shared/convert/checkout.ts";
import type { Conversion, Spec } from "../../../shared/convert/conversion.ts";
import { ConversionError, type Fields } from "../../../shared/convert/fields.ts";
import { findCheckout, readBranch, readSourcePath, toSourcePath } from "../../../shared/convert/flux/locate.ts";
import type { FluxCluster, FluxNode } from "../../../shared/convert/flux/objects.ts";
import { readStrings } from "../../../shared/convert/flux/overlay.ts";
import { convertCredentials } from "../../../shared/convert/flux/sources.ts";
import type { Trace } from "./trace.ts";

export interface Policy {
  node: FluxNode;
  repository: FluxNode;
  /** The full name of the scanned image. */
  image: string;
  /** The fields of an entry of `spec.images` that select the tag. */
  selection: Spec;
  hasDigest: boolean;
}

/** The cluster's own image controllers do not update a marker either. */
export class IdleMarkerError extends ConversionError {}

/** Convoy never selects the tags of signatures and attestations. */
const SIGNATURE_TAGS = /^\^?(\.\*)?\\?\.(sig|att|sbom)\$$/;

/** @throws ConversionError if a Release cannot select the same tags */
export function readPolicy(cluster: FluxCluster, key: string): Policy {
  const find = (key: string): FluxNode => {
    const node = cluster.others.get(key);
    if (!node) throw new IdleMarkerError(`${key} was not found for this cluster`);
    if (node.problem) throw new ConversionError(`${key} cannot be read: ${node.problem}`);
    if (node.isSuspended || node.suspendedAncestor) throw new IdleMarkerError(`${key} is suspended`);
    return node;
  };
  const node = find(key);
  const repository = find(node.readReference(node.spec.at("imageRepositoryRef"), "ImageRepository"));
  const { spec } = repository;
  if (!spec.strings("exclusionList").every((pattern) => SIGNATURE_TAGS.test(pattern))) {
    throw new ConversionError(`${repository.key} has an exclusionList, which Convoy does not have`);
  }
  if ((spec.string("provider") ?? "generic") !== "generic" || spec.has("serviceAccountName")) {
    throw new ConversionError(`${repository.key} logs in without a secretRef`);
  }
  const hasDigest = (node.spec.string("digestReflectionPolicy") ?? "Never") !== "Never";
  return {
    node,
    repository,
    image: normalizeImageName(spec.requireString("image")),
    selection: readSelection(node.spec),
    hasDigest,
  };
}

export function readSelection(spec: Fields): Spec {
  spec.ignore("imageRepositoryRef", "interval", "suspend");
  if (spec.string("digestReflectionPolicy") === "IfNotPresent") {
    spec.drop("digestReflectionPolicy", "Convoy also deploys a new digest of the selected tag");
  }
  const filter = readStrings(spec.at("filterTags"), ["pattern", "extract"]);
  if (spec.has("policy.semver")) return { semver: spec.requireString("policy.semver.range"), ...filter };
  const order = ["Alphabetical", "Numerical"].find((name) => spec.has(`policy.${name.toLowerCase()}`));
  if (!order) spec.fail("policy", "it must have semver, alphabetical or numerical");
  const descending = spec.string(`policy.${order.toLowerCase()}.order`) === "desc" || undefined;
  const tag = /^\^((?:[\w-]|\\\.)+)\$$/.exec(filter.pattern ?? "")?.[1];
  return tag ? { tag: tag.replaceAll("\\", "") } : { order, descending, ...filter };
}

/** Returns the spec of the OCIRegistry for an ImageRepository. */
export function readRegistry(node: FluxNode, conversion: Conversion): Spec & { url: string } {
  const spec = conversion.fields.at("spec");
  spec.ignore("exclusionList", "accessFrom", "suspend");
  return {
    url: `oci://${normalizeImageName(spec.requireString("image")).split("/")[0]}`,
    ...readStrings(spec, ["interval", "timeout"]),
    insecure: spec.boolean("insecure") || undefined,
    secretRef: convertCredentials(node, conversion, conversion.fields.at("spec")),
  };
}

/** Returns the automations that update a marker, whether or not they are active. */
export function listAutomations({ marker }: Trace, policy: FluxNode, checkouts: readonly Checkout[]): FluxNode[] {
  const { cluster, namespace, labels } = policy;
  return [...cluster.others.values()].filter((node) => {
    if (node.kind !== "ImageUpdateAutomation" || node.namespace !== namespace) return false;
    const source = node.readReference(node.spec.at("sourceRef"), "GitRepository");
    const known = findCheckout(cluster, source, checkouts);
    const path = toSourcePath(node.spec.string("update.path")?.replace(/[^/]*\$\{.*/, "") ?? "");
    const candidates = known ? [known] : checkouts.filter(({ remotes }) => remotes.length === 0);
    return candidates.some(({ root }) => `${marker.file}/`.startsWith(join(root, path, "/"))) &&
      matchesLabels(node.spec.object("policySelector") ?? {}, labels);
  });
}

/** @throws ConversionError unless one of the automations gets its updates deployed without a review */
export function checkAutomations(automations: readonly FluxNode[], { readers }: Trace): void {
  if (automations.length === 0) throw new IdleMarkerError("no ImageUpdateAutomation of this cluster covers it");
  const active = automations.filter((node) => !node.isSuspended && !node.suspendedAncestor);
  if (active.length === 0) throw new IdleMarkerError(`${automations[0]!.key} is suspended`);
  const isDirect = (node: FluxNode): boolean => {
    const { cluster, spec } = node;
    const describe = (source: string): string => readBranch(cluster.find(source)?.spec.at("ref")) ?? source;
    const own = node.readReference(spec.at("sourceRef"), "GitRepository");
    const read = spec.has("git.checkout.ref") ? readBranch(spec.at("git.checkout.ref")) : describe(own);
    const isBranch = read !== own || !cluster.find(own);
    const deployed = readers.map((reader) =>
      describe(
        reader.content?.folder
          ? readSourcePath(reader, reader.spec.at("sourceRef"), reader.spec.at("path")).source
          : own,
      )
    );
    return isBranch && !spec.has("git.push.refspec") &&
      [spec.string("git.push.branch") ?? read, ...deployed].every((branch) => branch === read);
  };
  if (active.some((node) => !node.problem && isDirect(node))) return;
  const unreadable = active.find(({ problem }) => problem);
  if (unreadable) throw new ConversionError(`${unreadable.key} cannot be read without a variable from the cluster`);
  throw new ConversionError(
    `${active[0]!.key} pushes to another branch than the deployed one, so updates need a review`,
  );
}
