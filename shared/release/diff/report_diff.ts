/** Builds the diff of a Release for the report of a plan or of an approval. @module */
import { MAX_BRIEF_LENGTH, type PlanDiff } from "../../api/plan/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { type DiffContent, formatChanges, toReportEntries } from "../../cluster/diff/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { entryKey } from "../../status/inventory/mod.ts";
import type { ComparedRenders } from "./compare_renders.ts";
import { foldVersionLabels } from "./version_labels.ts";

/** Formatting is expensive, so it is done once for all Releases with the same key. */
export interface UnformattedDiff {
  /** It covers the changed values, but not the unchanged lines around them. */
  key: string;
  /** @param maxLength a longer full text is omitted */
  format(maxLength: number): PlanDiff;
}

export function toReportDiff(content: ComparedRenders): UnformattedDiff {
  const entries = [...toReportEntries(content.changes)];
  const added = content.changes.flatMap(({ from, to }) => from ? [] : to);
  const { changes, labels } = foldVersionLabels(content);
  return {
    key: sha256(canonicalJson([entries, added, labels ?? null])),
    format(maxLength) {
      const objects = entries.map((entry) => ({ ...entryKey(entry), change: entry.change }));
      const brief = { ...formatText({ ...content, changes }, MAX_BRIEF_LENGTH), ...labels && { labels } };
      if (!labels && !brief.truncated) return { objects, text: brief.text };
      const full = formatText(content, maxLength);
      return { objects, ...full, ...full.truncated && { text: "" }, brief };
    },
  };
}

function formatText(content: DiffContent, maxLength: number): Pick<PlanDiff, "text" | "truncated"> {
  let text = "";
  for (const part of formatChanges({ ...content, withheld: [] })) {
    text += part;
    if (text.length > maxLength) return { text: text.slice(0, text.lastIndexOf("\n", maxLength) + 1), truncated: true };
  }
  return { text };
}
