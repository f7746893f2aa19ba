/** Builds the response that compares two Renders of a Release. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { listImageChanges } from "../../../shared/api/preview/mod.ts";
import {
  compareObjects,
  type DiffRemarks,
  formatRemarks,
  serializeReport,
  toReportEntries,
  unifiedDiff,
} from "../../../shared/cluster/diff/mod.ts";
import { listSecretValues } from "../../../shared/cluster/redaction/mod.ts";
import type { StoredRender } from "../../../shared/render/pipeline/mod.ts";
import type { ServerResponse } from "../../generic/mod.ts";
import { type OutputFormat, streamResponse } from "./output_format.ts";
import type { RetainedRender } from "./refs.ts";
import { hideValues } from "./strict_mask.ts";

export type RenderSide = RetainedRender & StoredRender;

const VALUES_HIDDEN = "# Values are hidden, because these Renders may contain data from Secrets or encrypted files.\n";

/** Responds with a ReleaseDiff object, or with a unified diff for the text format. */
export function respondWithDiff(
  release: Release,
  from: RenderSide,
  to: RenderSide,
  format: OutputFormat,
  isStrict: boolean,
  remarks: DiffRemarks = {},
): Promise<ServerResponse> {
  const valuesHidden = isStrict && [from, to].some((side) => side.secretInputs !== false);
  const secrets = [from, to].flatMap(({ lookedUpSecrets = [], objects }) =>
    isStrict ? [...lookedUpSecrets, ...listSecretValues(objects)] : lookedUpSecrets
  );
  const compared = compareObjects(from.objects, to.objects, [...new Set(secrets)]);
  const changes = valuesHidden ? compared.map(hideValues) : compared;
  if (format === "text") {
    const labels = { from: formatLabel(from), to: formatLabel(to) };
    const header = (index: number) => valuesHidden && index === 0 ? VALUES_HIDDEN : "";
    return streamResponse(format, [
      ...changes.map((change, i) => header(i) + unifiedDiff(change, labels)),
      formatRemarks(remarks),
    ]);
  }
  const side = ({ renderRef, revision }: RetainedRender) => ({ renderRef, revision });
  const listed = [...changes];
  const images = listImageChanges(listed);
  const sides = {
    from: side(from),
    to: side(to),
    ...valuesHidden && { valuesHidden },
    ...images.length > 0 && { images },
    ...remarks,
  };
  return streamResponse(format, serializeReport(release, sides, toReportEntries(listed), to.objects.length, format));
}

function formatLabel({ renderRef, revision }: RetainedRender): string {
  return `${renderRef.slice(0, 19)}${revision ? ` ${revision}` : ""}`;
}
