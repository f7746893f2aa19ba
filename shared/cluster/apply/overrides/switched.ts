/** Keeps an earlier Render of a following root, as after a rollback, from undoing or repeating a switch. @module */
import { formatOrigin, isSwitchWanted, type Release } from "../../../api/mod.ts";
import { cloneJson } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";

/** Gives a converted Release or ReleaseSet the `observeOnly` that the root's spec has for it now. */
export function withCurrentSwitch(object: Unstructured, { render }: Release["spec"]): Unstructured {
  const readSpec = ({ kind, spec }: Unstructured): Partial<Release["spec"]> | undefined =>
    (kind === "ReleaseSet" ? getField(spec, "template", "spec") : spec) as Partial<Release["spec"]> | undefined;
  const { convertedFrom: origin, observeOnly } = (render?.convert && readSpec(object)) ?? {};
  if (!origin) return object;
  const isWanted = isSwitchWanted(render.convert!, formatOrigin(origin), origin.lapsedSwitch);
  if (isWanted !== observeOnly || (isWanted && (origin.blockers || origin.error))) return object;
  const copy = cloneJson(object);
  readSpec(copy)!.observeOnly = !isWanted;
  return copy;
}
