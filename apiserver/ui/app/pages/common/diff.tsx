/** Loads and shows the difference between two Renders. @module */
import { parsePatch, type StructuredPatch } from "diff";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { formatObjectRef } from "../../../../../shared/base/format/mod.ts";
import { request, toApiError } from "../../api/client.ts";
import type { Loaded } from "../../api/hooks.ts";
import { apiPath, RELEASES } from "../../api/resources.ts";
import { Empty } from "../../components/mod.ts";
import { useDiffChoices } from "./diff_hooks.ts";
import { type DiffItem, DiffList } from "./diff_list.tsx";
import { Banner, type ObjectKey } from "./layout.tsx";

export interface DiffRequest extends ObjectKey {
  from: string;
  to: string;
  /** Whether a pin or a rollback selects `to`, which decides its hooks. */
  pin?: boolean;
}

export interface Diff {
  objects: DiffItem[];
  valuesHidden: boolean;
  /** The hooks that the rollout runs, and the changes that it does not apply as shown. */
  remarks: string[];
  /** Why the old side may not be what the cluster runs. */
  caveat: string | undefined;
}

const NO_FILE = "/dev/null";

/** The server masks Secret data, so it never reaches the browser. The text format keeps 64-bit integers exact. */
export function useDiff(diff: DiffRequest | undefined): Loaded<Diff> {
  const query = diff &&
    new URLSearchParams({
      from: diff.from,
      to: diff.to,
      output: "text",
      mask: "strict",
      ...(diff.pin && { pin: "true" }),
    });
  const path = diff && `${apiPath(RELEASES, diff.namespace, diff.name, "diff")}?${query}`;
  const [state, setState] = useState<Loaded<Diff> & { path?: string }>({});
  useEffect(() => {
    if (!path) return;
    const abort = new AbortController();
    request(path, { signal: abort.signal }).then((response) => response.text()).then((text) => {
      setState({ path, data: parseDiff(text) });
    }).catch((error) => abort.signal.aborted || setState({ path, error: toApiError(error) }));
    return () => abort.abort();
  }, [path]);
  return state.path === path ? state : {};
}

/** Parses the text format of `releases/NAME/diff`. */
export function parseDiff(text: string): Diff {
  const lines = text.split("\n");
  const objects = parsePatch(lines.filter((line) => !line.startsWith("#")).join("\n"))
    .filter((patch) => patch.oldFileName).map(toItem);
  // A comment before the first object announces hidden values. The remarks follow the last one.
  const valuesHidden = objects.length > 0 && text.startsWith("#");
  const remarks = lines.slice(valuesHidden ? 1 : 0).flatMap((line) => line.startsWith("#") ? line.slice(2) : []);
  const caveat = remarks.find((remark) => /^(Incomplete|Warning): /.test(remark));
  return { objects, valuesHidden, remarks: remarks.filter((remark) => remark !== caveat), caveat };
}

function toItem({ oldFileName, newFileName, hunks }: StructuredPatch): DiffItem {
  const change = oldFileName === NO_FILE ? "Added" : newFileName === NO_FILE ? "Removed" : "Changed";
  // The diff has one "file" per object, named KIND.GROUP/NAMESPACE/NAME. An empty group or namespace is left out.
  const [type = "", ...path] = (change === "Added" ? newFileName : oldFileName)!.split("/");
  const [kind = "", ...group] = type.split(".");
  return {
    title: formatObjectRef({ kind, group: group.join("."), namespace: "", name: path.join("/") }),
    change,
    hunks,
  };
}

export function HiddenValues(): JSX.Element {
  return <Banner tone="unknown">Values are hidden where they may come from a Secret or an encrypted file.</Banner>;
}

/**
 * Shows a diff with its warnings and notes.
 * @param isPage whether the diff is the page's main content. The viewer's filters and layout are then kept in the URL.
 */
export function DiffView({ diff, isPage = false }: { diff: Diff; isPage?: boolean }): JSX.Element {
  const { objects, valuesHidden, remarks, caveat } = diff;
  const choices = useDiffChoices(isPage);
  return (
    <>
      {caveat && <Banner tone="warn">{caveat}.</Banner>}
      {valuesHidden && <HiddenValues />}
      {objects.length > 0 && remarks.length > 0 && (
        <ul class="affected mono" aria-label="Hooks and notes">
          {remarks.map((remark, i) => <li key={i}>{remark}</li>)}
        </ul>
      )}
      {objects.length > 0
        ? <DiffList items={objects} choices={choices} />
        : <Empty icon="ok" title="No differences">Both versions have the same manifests.</Empty>}
    </>
  );
}
