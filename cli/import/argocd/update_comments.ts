/** Reports the comments that update tools read, because the output has no comments. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Fields } from "../../../shared/convert/fields.ts";
import type { Input } from "../input.ts";
import { isMarkerOf, type Marker, readMarkers } from "../markers.ts";
import { isReplaced } from "../../../shared/convert/argocd/kinds.ts";

/** Returns the markers in the files that define or patch Argo CD's objects. */
export async function readUpdateComments({ objects }: Input): Promise<Marker[]> {
  const markers: Marker[] = [];
  for (const file of new Set(objects.filter(({ object }) => isReplaced(object)).flatMap(({ file }) => file ?? []))) {
    markers.push(...await readMarkers(file));
  }
  return markers;
}

export function reportUpdateComments(fields: Fields, markers: readonly Marker[]): void {
  for (const { tool, field } of markers.filter((marker) => isMarkerOf(marker, fields.peek() as JsonObject))) {
    fields.report(
      field || "comment",
      `its comment for ${tool} is lost, so updates stop: add the comment to the converted object when you commit it`,
    );
  }
}
