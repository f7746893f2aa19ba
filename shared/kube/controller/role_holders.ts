/**
 * Records the holder of each role in the annotations of one Lease. A process therefore acquires all of its free roles
 * in one write, and a candidate that reads only the Lease's spec is kept out while any role is held.
 * @module
 */
import { createHash } from "node:crypto";
import type { Patch } from "../client/mod.ts";
import type { Lease } from "./resources.ts";

/** The annotation `leader.convoy.kumodo.io/ROLE` has the value `IDENTITY RENEW_TIME`. */
const PREFIX = "leader.convoy.kumodo.io/";

/** The annotation `claim.convoy.kumodo.io/ROLE` has the holder's claim, if it has one. */
const CLAIM_PREFIX = "claim.convoy.kumodo.io/";

/** A digest of the holders and their claims, which a renewal does not change. */
const DIGEST = "convoy.kumodo.io/holders-digest";

/** The key of a holder that records no roles, as version 0.1.0 does. It counts as holding all of them. */
export const ALL_ROLES = "*";

export interface RoleHolder {
  identity: string;
  /** Time of the last renewal on the holder's clock, in RFC 3339 format. */
  renewTime: string;
  /** The part of the work that the holder has taken, if several roles divide it. */
  claim?: string;
}

/** Returns the recorded holders by role, including expired ones. */
export function readRoleHolders({ metadata, spec }: Lease): Map<string, RoleHolder> {
  const holders = new Map<string, RoleHolder>();
  if (!spec?.holderIdentity) return holders;
  for (const [key, value] of Object.entries(metadata.annotations ?? {})) {
    const at = value.lastIndexOf(" ");
    if (!key.startsWith(PREFIX) || at < 0) continue;
    const role = key.slice(PREFIX.length);
    const claim = metadata.annotations?.[CLAIM_PREFIX + role];
    holders.set(role, { identity: value.slice(0, at), renewTime: value.slice(at + 1), ...(claim && { claim }) });
  }
  if (holders.values().some(({ identity }) => identity === spec.holderIdentity)) return holders;
  return new Map([[ALL_ROLES, { identity: spec.holderIdentity, renewTime: spec.renewTime ?? "" }]]);
}

/** Returns the process that last held a role of this Lease, or undefined if the role is free. */
export function findRoleHolder(lease: Lease, role: string): RoleHolder | undefined {
  const holders = readRoleHolders(lease);
  return holders.get(role) ?? holders.get(ALL_ROLES);
}

/** Returns the renewed Lease with these holders. `spec.holderIdentity` names one of them, or is empty. */
export function withRoleHolders(
  { metadata, spec, ...lease }: Lease,
  holders: ReadonlyMap<string, RoleHolder>,
  renewal: { renewTime: string; leaseDurationSeconds: number },
): Lease {
  const annotations = Object.fromEntries([
    ...Object.entries(metadata.annotations ?? {}).filter(([key]) =>
      !key.startsWith(PREFIX) && !key.startsWith(CLAIM_PREFIX)
    ),
    ...[...holders].map(([role, { identity, renewTime }]) => [PREFIX + role, `${identity} ${renewTime}`]),
    ...[...holders].flatMap(([role, { claim }]) => claim ? [[CLAIM_PREFIX + role, claim]] : []),
  ]);
  const members = [...holders].map(([role, { identity, claim }]) => [role, identity, claim].join()).sort();
  annotations[DIGEST] = createHash("sha256").update(members.join("\n")).digest("hex").slice(0, 32);
  const identities = [...holders.values()].map(({ identity }) => identity);
  const [first = ""] = identities;
  const transition = identities.includes(spec?.holderIdentity ?? "") ? {} : {
    holderIdentity: first,
    acquireTime: renewal.renewTime,
    leaseTransitions: (spec?.leaseTransitions ?? 0) + (spec && first ? 1 : 0),
  };
  return { ...lease, metadata: { ...metadata, annotations }, spec: { ...spec, ...transition, ...renewal } };
}

/**
 * Returns a JSON patch that turns `stored` into `next`. It fails if a holder or a claim has changed, or if an expired
 * holder that it removes has renewed after all. Returns undefined if the last writer recorded no digest.
 */
export function createRenewalPatch(stored: Lease, next: Lease): (Patch & { type: "json" })["body"] | undefined {
  const before = stored.metadata.annotations ?? {};
  const after = next.metadata.annotations ?? {};
  if (!before[DIGEST] || !stored.spec?.holderIdentity || readRoleHolders(stored).has(ALL_ROLES)) return undefined;
  const path = (key: string) => `/metadata/annotations/${key.replace("/", "~1")}`;
  const changed = Object.keys({ ...before, ...after }).filter((key) => before[key] !== after[key]);
  return [
    { op: "test", path: "/spec/holderIdentity", value: stored.spec.holderIdentity },
    ...[DIGEST, ...changed].flatMap((key) => key in before ? { op: "test", path: path(key), value: before[key]! } : []),
    ...changed.map((key) => ({
      path: path(key),
      ...key in after ? { op: "add", value: after[key]! } : { op: "remove" },
    })),
    { op: "replace", path: "/spec", value: { ...next.spec } },
  ];
}
