/** Builds the diff of a Release for the report of a plan or of an approval. @module */
import { GROUP } from "../../api/mod.ts";
import { type DiffSection, MAX_BRIEF_LENGTH, type PlanDiff } from "../../api/plan/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import {
  changedFields,
  type DiffContent,
  formatChanges,
  type ObjectChange,
  toReportEntries,
} from "../../cluster/diff/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { entryId, entryKey } from "../../status/inventory/mod.ts";
import { digestChange } from "./change_digest.ts";
import type { ComparedRenders } from "./compare_renders.ts";
import { foldVersionLabels } from "./version_labels.ts";

/** The fields of a Release or ReleaseSet that only determine its objects. */
const RENDER_INPUT = /^\/spec\/(template\/spec\/)?(render\/|source\/\w+\/(version|tag|digest)$)/;

/** Formatting is expensive, so it is done once for all Releases with the same key. */
export interface UnformattedDiff {
  /** It covers the changed values, but not the unchanged lines around them. */
  key: string;
  /** @param maxLength a longer full text is omitted */
  format(maxLength: number): PlanDiff;
}

/** @param withSections lets the report fold the changes that many objects have */
export function toReportDiff(content: ComparedRenders, { withSections = false } = {}): UnformattedDiff {
  const entries = [...toReportEntries(content.changes)];
  const added = content.changes.flatMap(({ from, to }) => from ? [] : to);
  const { changes, labels } = foldVersionLabels(content);
  return {
    key: sha256(canonicalJson([entries, added, labels ?? null])),
    format(maxLength) {
      const objects = entries.map((entry) => ({ ...entryKey(entry), change: entry.change }));
      const { lengths, ...shown } = formatText({ ...content, changes }, MAX_BRIEF_LENGTH);
      const brief = { ...shown, ...labels && { labels } };
      const sections = withSections && !brief.truncated && { sections: listSections(objects, changes, lengths) };
      if (!labels && !brief.truncated) return { objects, text: brief.text, ...sections };
      const { lengths: _, ...full } = formatText(content, maxLength);
      return { objects, ...full, ...full.truncated && { text: "" }, brief, ...sections };
    },
  };
}

function listSections(objects: PlanDiff["objects"], changes: ObjectChange[], lengths: number[]): DiffSection[] {
  const ids = objects.map(entryId);
  let object = -1;
  return changes.map((change, i) => {
    const { from, to, group } = change;
    const isInput = group === GROUP && from && to &&
      changedFields(from, to).every(({ path }) => RENDER_INPUT.test(path));
    object = ids.indexOf(entryId(change), object + 1);
    return { object, length: lengths[i]!, digest: digestChange(change), ...isInput && { isInput } };
  });
}

/** `lengths` has that of each object's part. */
function formatText(
  content: DiffContent,
  maxLength: number,
): Pick<PlanDiff, "text" | "truncated"> & { lengths: number[] } {
  let text = "";
  const lengths: number[] = [];
  for (const part of formatChanges({ ...content, withheld: [] })) {
    text += part;
    lengths.push(part.length);
    if (text.length > maxLength) {
      return { text: text.slice(0, text.lastIndexOf("\n", maxLength) + 1), truncated: true, lengths };
    }
  }
  return { text, lengths };
}
