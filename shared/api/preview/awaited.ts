/** Reads the preview of the revision that a Release of a ReleaseSet waits for. @module */
import { activeRender } from "../queries/active_render.ts";
import { SET_NEXT } from "../metadata_keys.ts";
import type { Release } from "../kinds/types.ts";
import { parseStepRevision, type StepRevision } from "../state/mod.ts";

export type SetPreview = NonNullable<NonNullable<Release["status"]>["setPreview"]>;

export interface AwaitedRevision extends StepRevision {
  /** The stored preview, if it was made for this revision and for the current state of the Release. */
  preview: SetPreview | undefined;
}

/** The preview of a Release that its set has yet to create. It has either `renderRef` or `error`. */
export interface InstallPreview extends Pick<SetPreview, "renderRef" | "error" | "warning"> {
  name: string;
  cluster: string;
  item?: string;
  /** The revision of the set. */
  revision: string;
  /** Identifies the content of the Release. */
  digest: string;
}

/** Returns undefined unless the Release's set has announced a revision to it. */
export function readAwaitedRevision({ metadata, status }: Release): AwaitedRevision | undefined {
  const awaited = parseStepRevision(metadata.annotations?.[SET_NEXT]);
  if (!awaited) return undefined;
  const stored = status?.setPreview;
  const isValid = stored?.setRevision === awaited.revision && stored.generation === metadata.generation &&
    stored.baseRenderRef === activeRender(status)?.renderRef;
  return { ...awaited, preview: isValid ? stored : undefined };
}

/** Says why the awaited revision has no Render. */
export function describeMissingPreview(
  { revision, preview }: { revision: string; preview: Pick<SetPreview, "error"> | undefined },
): string {
  return preview?.error
    ? `revision ${revision} of its ReleaseSet cannot be rendered: ${preview.error}`
    : `revision ${revision} of its ReleaseSet has not been rendered yet. Try again`;
}

/** Returns a line such as `/spec/prune: true -> false`. */
export function formatSetting(
  { path, from = "(unset)", to = "(unset)" }: NonNullable<SetPreview["settings"]>[number],
): string {
  return `${path}: ${from} -> ${to}`;
}
