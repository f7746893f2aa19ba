/** The stored Renders to which a ReleaseSet can return one of its Releases. @module */
import { SET_RENDERS, SET_REVISION } from "../metadata_keys.ts";
import type { Release } from "../kinds/types.ts";
import { activeRender, type RenderRow } from "./active_render.ts";

/** Returns the names of the Renders by the digest of the set's content. */
export function readSetRenders({ metadata }: Pick<Release, "metadata">): Map<string, string> {
  const entries = (metadata.annotations?.[SET_RENDERS] ?? "").matchAll(/([^,=]+)=([^,]+)/g);
  return new Map(entries.map(([, digest, renderRef]) => [digest!, renderRef!]));
}

export function formatSetRenders(renders: ReadonlyMap<string, string>): string {
  return [...renders].map((entry) => entry.join("=")).sort().join();
}

/** Returns the name of the Render that the set has selected. A promotion selects none, so the Release renders its spec. */
export function getSelectedRender(release: Pick<Release, "metadata">): string | undefined {
  return readSetRenders(release).get(release.metadata.annotations?.[SET_REVISION] ?? "");
}

/** Returns the Render that the set has selected, until its rollout starts. */
export function findSetReturn(release: Pick<Release, "metadata" | "status">): RenderRow | undefined {
  const { metadata, status } = release;
  const selected = getSelectedRender(release);
  if (!selected || activeRender(status)?.setContent === metadata.annotations![SET_REVISION]) return undefined;
  return status?.renders?.find(({ renderRef }) => renderRef === selected);
}
