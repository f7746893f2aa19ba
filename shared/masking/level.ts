/** Decides how much an output hides. The decision depends neither on the client nor on the user. @module */
import { activeRender, type Release, rendersSecrets } from "../api/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";

/** The objects of a Render, and what it records about the Secret data in them. */
export interface RenderFacts {
  objects: readonly Unstructured[];
  /** Unset for objects that are not stored. */
  renderRef?: string | undefined;
  /** Whether the inputs included Secrets or encrypted files, if that was recorded. */
  secretInputs?: boolean | undefined;
  /** Secret data that the objects contain outside of Secrets. Set, even if empty, when a chart has looked up a Secret. */
  lookedUpSecrets?: readonly string[] | undefined;
  /** The result of `recordHiddenSpans`. Earlier versions did not record it. */
  hiddenSpans?: string | undefined;
  /**
   * The positions of the rendered lines that contain a value from a Secret that the chart read with Helm's `lookup`.
   * Unset if the chart read no Secret, or if an older Convoy made the Render.
   */
  lookupSpans?: string | undefined;
}

/** A Render that cannot be read may have had any input. */
export const UNKNOWN_RENDER: RenderFacts = { objects: [], secretInputs: true };

/**
 * Both levels hide the data of Secrets, copies of it, and the spans that the Renders record. They differ in the text that
 * no Render accounts for, such as a manual edit. `Known` shows it, and `Strict` hides it unless it is known to be public.
 */
type Level = "Known" | "Strict";

/**
 * Selects the level for an output that may contain text from any of the Renders. These differences are intended:
 *
 * - Messages hide a Secret's values even if they are plain in the source, because the role `view` and the receivers of
 *   notifications may read neither the source nor a diff.
 * - Messages are strict only with known Secret inputs, so that an upgrade of Convoy does not rewrite every status.
 * - `releases/render` and `releases/log` are not masked. Each has a permission of its own.
 */
export function selectLevel(output: "Objects" | "Messages", release: Release, renders: readonly RenderFacts[]): Level {
  if (hasSecretInputs(release, renders)) return "Strict";
  if (output === "Messages") return "Known";
  return renders.every((render) => getHiddenSpans(release, render) !== undefined) ? "Known" : "Strict";
}

/** Whether the Release or one of the Renders has Secret inputs. A pinned Render may be older than the spec. */
export function hasSecretInputs(release: Release, renders: readonly RenderFacts[]): boolean {
  return rendersSecrets(release) || renders.some((render) => render.secretInputs || render.lookedUpSecrets);
}

/** Returns undefined if an earlier version has stored the Render, and any of its text may be secret or generated. */
export function getHiddenSpans({ status }: Release, render: RenderFacts): string | undefined {
  if (render.hiddenSpans !== undefined) return render.hiddenSpans;
  if (render.secretInputs !== false || render.lookedUpSecrets) return undefined;
  // A pending Render has no row, and most likely has the chart of the active one.
  const row = status?.renders?.find(({ renderRef }) => renderRef === render.renderRef) ?? activeRender(status);
  return render.objects.length > 0 && row?.inputs && !row.inputs.pure ? undefined : "";
}
