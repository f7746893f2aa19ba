/** Builds the diff of a Release for the report of a plan or of an approval. @module */
import { formatOrigin, GROUP } from "../../api/mod.ts";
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

/**
 * Matches the fields of an Application, a HelmRelease or a Kustomization whose only effect is on the objects that it
 * renders, such as `spec.values`.
 */
const TOOL_INPUT =
  /^\/spec\/(sources?|values|valuesFrom|chart|chartRef|postRenderers|path|patches|images|components|postBuild)\b/;

interface DiffOptions {
  /**
   * Whether to also return the diff in sections. The plan's report uses them to show a change only once if many objects
   * have it in common.
   */
  withSections?: boolean;
  /** For a diff of Argo CD or Flux objects, the file that defines each object, by `KIND NAMESPACE/NAME`. */
  files?: ReadonlyMap<string, string>;
}

/** Formatting is expensive, so it is done once for all Releases with the same key. */
export interface UnformattedDiff {
  /** It covers the changed values, but not the unchanged lines around them. */
  key: string;
  /** @param maxLength a longer full text is omitted */
  format(maxLength: number): PlanDiff;
}

export function toReportDiff(content: ComparedRenders, { withSections, files }: DiffOptions = {}): UnformattedDiff {
  const entries = [...toReportEntries(content.changes)];
  const added = content.changes.flatMap(({ from, to }) => from ? [] : to);
  const { changes, labels } = files ? { changes: content.changes, labels: undefined } : foldVersionLabels(content);
  return {
    key: sha256(canonicalJson([entries, added, labels ?? null, [...files ?? []]])),
    format(maxLength) {
      const objects = entries.map((entry) => {
        const file = files?.get(formatOrigin(entry));
        return { ...entryKey(entry), change: entry.change, ...file && { file } };
      });
      const inputs = files ? TOOL_INPUT : undefined;
      const { lengths, ...shown } = formatText({ ...content, changes }, MAX_BRIEF_LENGTH);
      const brief = { ...shown, ...labels && { labels } };
      const sections = withSections && !brief.truncated &&
        { sections: listSections(objects, changes, lengths, inputs) };
      if (!labels && !brief.truncated) return { objects, text: brief.text, ...sections };
      const { lengths: _, ...full } = formatText(content, maxLength);
      return { objects, ...full, ...full.truncated && { text: "" }, brief, ...sections };
    },
  };
}

function listSections(
  objects: PlanDiff["objects"],
  changes: readonly ObjectChange[],
  lengths: number[],
  inputs?: RegExp,
): DiffSection[] {
  const ids = objects.map(entryId);
  let object = -1;
  return changes.map((change, i) => {
    const { from, to, group } = change;
    const isInput = (inputs || group === GROUP) && from && to &&
      changedFields(from, to).every(({ path }) => (inputs ?? RENDER_INPUT).test(path));
    object = ids.indexOf(entryId(change), object + 1);
    return { object, length: lengths[i]!, digest: digestChange(change), ...isInput && { isInput } };
  });
}

/**
 * Formats the diff, truncated to `maxLength` characters. `lengths` has the full length of each object's text. Its last
 * entry is for the object at which the text was truncated, if any.
 */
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
