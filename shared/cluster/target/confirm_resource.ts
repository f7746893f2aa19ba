/** Looks a kind up without trusting a miss in the cached discovery, which may predate a new CRD. @module */
import { DiscoveryError, ignoreNotFound, type Resource } from "../../kube/client/mod.ts";
import type { GroupKind, Target } from "./contract.ts";

/**
 * Returns the resource. If the server does not serve it, returns whether it serves the API version.
 * @throws DiscoveryError, StatusError
 */
export async function confirmResource(
  target: Pick<Target, "client" | "resourceFor" | "invalidateDiscovery">,
  groupKind: GroupKind & { version: string },
): Promise<Resource | { hasApiVersion: boolean }> {
  const cached = await target.resourceFor(groupKind);
  if (cached) return cached;
  const { group, version, kind } = groupKind;
  if (!/^(\w[\w.-]*)?$/.test(group) || !/^\w+$/.test(version)) return { hasApiVersion: false };
  const path = group === "" ? `/api/${version}` : `/apis/${group}/${version}`;
  const served = await ignoreNotFound(target.client.raw<{ resources?: { kind: string }[] }>({ method: "GET", path }));
  const unserved = { hasApiVersion: served !== undefined };
  if (!served?.resources?.some((resource) => resource.kind === kind)) return unserved;
  target.invalidateDiscovery();
  return await target.resourceFor(groupKind) ?? unserved;
}

/**
 * Confirms that a kind has no objects, after a request for one of its versions found that version unserved.
 * @throws DiscoveryError if the kind is served in another version, or soon may be
 */
export async function confirmUnserved(target: Target, { group, kind }: GroupKind): Promise<void> {
  target.invalidateDiscovery();
  await target.confirmDiscovery(group);
  if (await target.resourceFor({ group, kind })) throw new DiscoveryError(`the versions of kind ${kind} are changing`);
}
