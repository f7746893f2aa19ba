/** Converts what the levels of Flux's tree say about deletion. @module */
import type { JsonObject } from "../../base/json/mod.ts";
import type { Conversion, Spec } from "../conversion.ts";
import { Fields } from "../fields.ts";
import type { ToolNode } from "../objects.ts";
import type { FluxNode } from "./objects.ts";

/** kustomize-controller never deletes an object that has one of these labels or annotations. */
const KEEP_MARKERS = { prune: /^disabled$/i, reconcile: /^disabled$/i, ssa: /^ignore$/i };

/** Whether Flux keeps the object, and what it has deployed, when it is removed from Git. */
export function isProtected(node: FluxNode): boolean {
  return (node.parent !== undefined && node.parent.spec.peek("prune") !== true) || hasKeepMarker(node.object);
}

/** Makes a Release keep its objects wherever Flux does. */
export function convertDeletion(node: FluxNode, release: Spec, conversion: Conversion): void {
  const { isFollowed } = node.cluster;
  const keptWithout = listKeptWithout(node);
  conversion.keptWithout.push(...keptWithout);
  // An import marks the Release of a protected object, so that its own parent never prunes it.
  if (node.isSuspended || (isFollowed && isProtected(node))) release.deletionPolicy = "Orphan";
  if (isFollowed || isProtected(node) || keptWithout.length === 0 || release.deletionPolicy === "Orphan") return;
  release.deletionPolicy = "Orphan";
  conversion.remind(
    `Flux keeps the applications below ${
      keptWithout[0]
    } when that object is removed, so their Releases have deletionPolicy: Orphan`,
  );
}

export function toToolNode(node: FluxNode): ToolNode {
  const { object, parent, otherParents, isSuspended } = node;
  return {
    object,
    parents: parent ? [parent.key, ...otherParents] : [],
    prunes: (child) => !isSuspended && !node.problem && node.spec.peek("prune") === true && !hasKeepMarker(child),
    cascades: (child = {}) =>
      node.kind === "HelmRelease" ? !isSuspended : deletesContent(node) && !hasKeepMarker(child),
  };
}

/** Returns the ancestors whose removal from Git does not reach the node's objects. */
function listKeptWithout(node: FluxNode): string[] {
  const keys: string[] = [];
  let isCut = false;
  for (let child = node; child.parent; child = child.parent) {
    isCut ||= hasKeepMarker(child.object) || !deletesContent(child.parent);
    if (isCut || isProtected(child.parent)) keys.push(child.parent.key);
  }
  return keys;
}

function deletesContent({ spec, isSuspended }: FluxNode): boolean {
  const policy = spec.peek("deletionPolicy") ?? "MirrorPrune";
  return !isSuspended && (policy === "MirrorPrune" ? spec.peek("prune") === true : policy !== "Orphan");
}

function hasKeepMarker(object: JsonObject): boolean {
  const metadata = new Fields(object).at("metadata");
  return ["labels", "annotations"].some((field) =>
    Object.entries(KEEP_MARKERS).some(([key, value]) =>
      value.test(String(metadata.at(field).key(`kustomize.toolkit.fluxcd.io/${key}`).peek()))
    )
  );
}
