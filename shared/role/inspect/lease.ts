/** The format of the Lease in which the `inspect` role announces its address. @module */
import { createHmac } from "node:crypto";
import { formatBuckets, GROUP, parseBuckets } from "../../api/mod.ts";
import type { Lease } from "../../kube/controller/mod.ts";
import type { InspectKeys } from "./keys.ts";

/** The label of these Leases. Its value is `true`. */
export const INSPECT_LABEL = `${GROUP}/inspect`;

const ADDRESS = `${GROUP}/address`;
const SIGNATURE = `${GROUP}/signature`;
const BUCKETS = `${GROUP}/buckets`;
const PROBLEM = `${GROUP}/problem`;

export interface Announcement {
  /** `HOST:PORT`. Unset while the role does not listen. */
  address?: string | undefined;
  /** Unset if the role works on all Clusters. */
  buckets?: ReadonlySet<number> | undefined;
  /** Why the role cannot listen. */
  problem?: string | undefined;
}

/** Shard indexes are reused, so the number of Leases is bounded and none needs to be deleted. */
export function inspectLeaseName(shardIndex?: number): string {
  return `convoy-inspect${shardIndex === undefined ? "" : `-${shardIndex}`}`;
}

/** Returns the annotations of the Lease. */
export function formatAnnouncement(
  { address, buckets, problem }: Announcement,
  keys: InspectKeys | undefined,
): Record<string, string> {
  return {
    ...address && keys && { [ADDRESS]: address, [SIGNATURE]: sign(address, keys) },
    ...buckets && { [BUCKETS]: formatBuckets(buckets) },
    ...problem && { [PROBLEM]: problem },
  };
}

/** Omits an address that was not signed with `keys`, so permission to write Leases cannot redirect an API server. */
export function parseAnnouncement({ metadata: { annotations = {} } }: Lease, keys?: InspectKeys): Announcement {
  const address = annotations[ADDRESS];
  const buckets = annotations[BUCKETS];
  return {
    address: address && keys && annotations[SIGNATURE] === sign(address, keys) ? address : undefined,
    buckets: buckets === undefined ? undefined : parseBuckets(buckets) ?? new Set(),
    problem: annotations[PROBLEM],
  };
}

function sign(address: string, keys: InspectKeys): string {
  return createHmac("sha256", keys["server.key"]).update(address).digest("base64url");
}
