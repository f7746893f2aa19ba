/** Loads and shows the difference between two Renders. @module */
import { parsePatch, type StructuredPatch } from "diff";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { request, toApiError } from "../../api/client.ts";
import type { Loaded } from "../../api/hooks.ts";
import { apiPath, RELEASES } from "../../api/resources.ts";
import { Empty } from "../../components/mod.ts";
import { formatCount } from "./format.ts";
import { Banner, type ObjectKey } from "./layout.tsx";

export interface DiffRequest extends ObjectKey {
  from: string;
  to: string;
  /** Whether a pin or a rollback selects `to`, which decides its hooks. */
  pin?: boolean;
}

export interface Diff {
  objects: StructuredPatch[];
  valuesHidden: boolean;
  /** The hooks that the rollout runs, and the changes that it does not apply as shown. */
  remarks: string[];
  /** Why the old side may not be what the cluster runs. */
  caveat: string | undefined;
}

const OBJECTS_PER_PAGE = 25;
const LINES_PER_PAGE = 300;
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
    .filter((patch) => patch.oldFileName);
  // A comment before the first object announces hidden values. The remarks follow the last one.
  const valuesHidden = objects.length > 0 && text.startsWith("#");
  const remarks = lines.slice(valuesHidden ? 1 : 0).flatMap((line) => line.startsWith("#") ? line.slice(2) : []);
  const caveat = remarks.find((remark) => /^(Incomplete|Warning): /.test(remark));
  return { objects, valuesHidden, remarks: remarks.filter((remark) => remark !== caveat), caveat };
}

function changeOf({ oldFileName, newFileName }: StructuredPatch): "Added" | "Removed" | "Changed" {
  return oldFileName === NO_FILE ? "Added" : newFileName === NO_FILE ? "Removed" : "Changed";
}

export function DiffView({ diff }: { diff: Diff }): JSX.Element {
  return (
    <>
      {diff.caveat && <Banner tone="warn">{diff.caveat}.</Banner>}
      <Changes diff={diff} />
    </>
  );
}

function Changes({ diff: { objects, valuesHidden, remarks } }: { diff: Diff }): JSX.Element {
  const [limit, setLimit] = useState(OBJECTS_PER_PAGE);
  if (objects.length === 0) {
    return <Empty icon="ok" title="No differences">Both Renders contain the same objects.</Empty>;
  }
  const groups = Object.groupBy(objects, changeOf);
  // Removals come first, because they can destroy data.
  const sorted = [...groups.Removed ?? [], ...groups.Changed ?? [], ...groups.Added ?? []];
  return (
    <div class="stack">
      <p>
        <strong>{formatCount(objects.length, "object")}:</strong>{" "}
        {`${groups.Removed?.length ?? 0} removed, ${groups.Changed?.length ?? 0} changed, ${
          groups.Added?.length ?? 0
        } added`}
      </p>
      {valuesHidden && (
        <Banner tone="unknown">
          Values are hidden where they may come from a Secret or an encrypted file.
        </Banner>
      )}
      {remarks.length > 0 && (
        <ul class="affected mono" aria-label="Hooks and notes">
          {remarks.map((remark, i) => <li key={i}>{remark}</li>)}
        </ul>
      )}
      {sorted.slice(0, limit).map((patch, i) => <ObjectDiff key={i} patch={patch} />)}
      {limit < objects.length && (
        <button type="button" onClick={() => setLimit(limit * 2)}>
          Show more objects ({objects.length - limit} left)
        </button>
      )}
    </div>
  );
}

function ObjectDiff({ patch }: { patch: StructuredPatch }): JSX.Element {
  const [limit, setLimit] = useState(LINES_PER_PAGE);
  const change = changeOf(patch);
  const lines = patch.hunks.flatMap((hunk) => [...hunk.newStart > 1 ? ["@ ⋯"] : [], ...hunk.lines]);
  const classes: Partial<Record<string, string>> = { "+": "added", "-": "removed", "@": "gap" };
  return (
    <details class="diff" open>
      <summary>
        <code>{change === "Added" ? patch.newFileName : patch.oldFileName}</code>
        <span class={`badge tone-${{ Added: "ok", Removed: "bad", Changed: "progress" }[change]}`}>{change}</span>
      </summary>
      <pre>
        {lines.slice(0, limit).map((line, i) => (
          <span key={i} class={classes[line[0]!]}>{`${line[0] === "@" ? " " : line[0]} ${line.slice(1)}\n`}</span>
        ))}
      </pre>
      {limit < lines.length && (
        <button type="button" onClick={() => setLimit(limit * 4)}>Show more lines ({lines.length - limit} left)</button>
      )}
    </details>
  );
}
