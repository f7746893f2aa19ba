/** Fits names into the length limits of Kubernetes. @module */
import { sha256 } from "./keys.ts";
import { RELEASE_SET } from "../api/mod.ts";

const MAX_LABEL = 63;

/** Returns the value of the label that assigns an object to a ReleaseSet. */
export function setLabel(set: string): string {
  return truncateName(set, MAX_LABEL);
}

export function formatMemberSelector(setName: string): string {
  return `${RELEASE_SET}=${setLabel(setName)}`;
}

/** Truncates a name to `max` characters. A truncated name ends with a digest, so that it stays unique. */
export function truncateName(name: string, max: number): string {
  if (name.length <= max) return name;
  const digest = sha256(name).slice(0, 10);
  return `${name.slice(0, max - digest.length - 1).replace(/[^a-z0-9]+$/, "")}-${digest}`;
}

/** Returns the name of a set's Release: `SET-CLUSTER` or `SET-ITEM-CLUSTER`, truncated if it is too long. */
export function releaseName(set: string, cluster: string, item?: string): string {
  return truncateName(item === undefined ? `${set}-${cluster}` : `${set}-${item}-${cluster}`, 253);
}
