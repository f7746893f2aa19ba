import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { SummaryDiff } from "../../../../../shared/api/plan/mod.ts";
import { type Diff, DiffView, parseDiff } from "../common/diff.tsx";
import { formatObject } from "../common/format.ts";
import { Banner } from "../common/layout.tsx";
import { Paged } from "./paged.tsx";
import { SubjectLinks } from "./subject_links.tsx";

/** Shows the diff that some Releases share. If its text omits anything, all changed objects are listed as well. */
export function DiffGroup({ group: { scope, subjects, releases, counts, diff } }: { group: SummaryDiff }): JSX.Element {
  const parsed = useMemo(() => parseCompleteObjects(diff.text), [diff]);
  return (
    <div class="card section" role="group" aria-label={`Diff of ${scope}`}>
      <div class="split">
        <h3 class="message">{scope}</h3>
        <SubjectLinks subjects={subjects} releases={releases} />
      </div>
      {(diff.truncated || !parsed || parsed.objects.length < diff.objects.length) && (
        <>
          <Banner tone="warn">This diff is not shown in full. These objects change ({counts}):</Banner>
          <Paged items={diff.objects} size={20} label="objects">
            {(shown) => (
              <ul class="affected mono">
                {shown.map((object, i) => <li key={i}>{object.change}: {formatObject(object)}</li>)}
              </ul>
            )}
          </Paged>
        </>
      )}
      {!!parsed?.objects.length && <DiffView diff={parsed} />}
    </div>
  );
}

/** A truncated text can end inside a hunk, which the parser rejects. */
function parseCompleteObjects(text: string): Diff | undefined {
  for (const end of [text.length, text.lastIndexOf("\n--- ") + 1]) {
    try {
      return parseDiff(text.slice(0, end));
    } catch {
      continue;
    }
  }
  return undefined;
}
