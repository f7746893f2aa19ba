/** An action on a ReleaseSet, and where the page offers it. @module */
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { RELEASE_SETS } from "../../api/resources.ts";
import type { Action } from "../actions/action_bar.tsx";

/** `history/STEP/REVISION` and `check/STEP/NAME`. An action at `none` only keeps an open dialog valid. */
type Location = "header" | "none" | `step/${number}` | `check/${number}/${string}` | `history/${number}/${string}`;

export interface SetAction extends Action {
  location: Location;
}

export function selectActions(actions: readonly SetAction[], location: Location): SetAction[] {
  return actions.filter((action) => action.location === location);
}

export function getAccess(
  { metadata: { namespace, name } }: ReleaseSet,
  verb: Action["access"]["verb"],
  subresource: "approve" | "pin" | "sync",
): Action["access"] {
  return { verb, resource: RELEASE_SETS, namespace, name, subresource };
}
