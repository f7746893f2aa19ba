/** Decides what follows when a chart's lookups have new results. @module */
import { equalJson } from "../../base/json/mod.ts";
import { findKeepMarker } from "../../cluster/deletion/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { unmarkPrerequisite } from "./annotations/crds.ts";
import { selectManagedObjects } from "./annotations/hooks.ts";
import type { LookupRequest } from "./engine/contract.ts";
import { applyOrder } from "./manifests/order.ts";
import type { RenderedRelease } from "./render.ts";
import { isSecret } from "../../masking/mod.ts";
import { withLiveValues } from "./secrets/secret_data.ts";
import { createCounterpartFinder, type EarlierObject } from "./helm/keep_generated.ts";

export type LookupChange = { type: "None" | "Deploy" } | { type: "Withhold"; warning: string };

/** The objects that the chart has created itself do not count as new results. */
export function compareLookups(rendered: RenderedRelease | undefined, deployed: readonly Unstructured[]): LookupChange {
  const lookups = rendered?.outputs[0]?.lookups ?? [];
  if (!rendered || lookups.every((lookup) => deployed.some((object) => finds(lookup, object)))) return { type: "None" };
  const isLookedUp = (object: Unstructured): boolean => lookups.some((lookup) => finds(lookup, object));
  const selectOthers = (all: readonly Unstructured[]): Unstructured[] =>
    applyOrder(selectManagedObjects(all)).filter((object) => !isLookedUp(object)).map(unmarkPrerequisite);
  if (equalJson(selectOthers(rendered.objects), selectOthers(deployed))) return { type: "None" };
  const [lost] = listLost(rendered, deployed);
  if (!lost) return { type: "Deploy" };
  const warning =
    `The new results of the chart's lookups are not deployed, because that would delete ${lost.kind} "${lost.metadata.name}". ` +
    "The chart renders it only while it is missing, so any upgrade deletes it: annotate it with helm.sh/resource-policy: keep " +
    "on the cluster, and then change a value";
  return { type: "Withhold", warning };
}

/** Adds the deployed Secrets that the chart renders only while they are missing, which the rollout would otherwise prune. */
export async function keepCreatedSecrets(
  rendered: RenderedRelease,
  deployed: readonly Unstructured[],
  readLive: EarlierObject,
  renderWithoutLookups: () => Promise<RenderedRelease | undefined>,
): Promise<RenderedRelease> {
  const lost = listLost(rendered, deployed).filter(isSecret);
  if (lost.length === 0) return rendered;
  const findWanted = createCounterpartFinder((await renderWithoutLookups())?.objects ?? lost);
  const objects = [...rendered.objects];
  for (const secret of lost.filter((one) => findWanted(one))) {
    objects.push(withLiveValues(secret, await readLive(secret)));
  }
  return { ...rendered, objects };
}

/** Returns the objects that the chart looks up, and that its rollout would delete. */
function listLost({ objects, outputs }: RenderedRelease, deployed: readonly Unstructured[]): Unstructured[] {
  const lookups = outputs[0]?.lookups ?? [];
  if (lookups.length === 0) return [];
  const findRendered = createCounterpartFinder(objects);
  return selectManagedObjects(deployed).filter((object) =>
    lookups.some((lookup) => finds(lookup, object)) && !findRendered(object) && !findKeepMarker(object, "prune")
  );
}

function finds({ kind, namespace, name }: LookupRequest, object: Unstructured): boolean {
  return kind === object.kind && name === object.metadata.name &&
    (!namespace || namespace === object.metadata.namespace);
}
