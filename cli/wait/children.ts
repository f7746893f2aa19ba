/** Finds the Releases that a parent's commit also rolls out. @module */
import {
  getSourceRef,
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
} from "../../shared/api/mod.ts";
import { followsSource, readReleaseState } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";

/** Returns the Releases that `parent` applies to the hub, that use its source and that no user holds back. */
export async function listChildren(client: KubeClient, parent: Release, signal: AbortSignal): Promise<Release[]> {
  if (!parent.spec.hub) return [];
  const inventory = await ignoreNotFound(
    client.get<ReleaseInventory>(RELEASE_INVENTORIES, parent.metadata, { signal }),
  );
  const entries = managedEntries(inventory).filter(({ group, kind }) => group === GROUP && kind === RELEASES.kind);
  const keys = new Set(entries.map((metadata) => keyOf({ metadata })));
  const children: Release[] = [];
  for (const namespace of new Set(entries.map((entry) => entry.namespace))) {
    const { items } = await client.list<Release>(RELEASES, { namespace, signal });
    children.push(
      ...items.filter((child) =>
        keys.has(keyOf(child)) && hasSameSource(child, parent) && followsSource(readReleaseState(child))
      ),
    );
  }
  return children;
}

function hasSameSource(a: Release, b: Release): boolean {
  const [first, second] = [a, b].map(getSourceRef).map((
    { resource, namespace, name },
  ) => [resource.kind, namespace, name]);
  return equalJson(first, second);
}
