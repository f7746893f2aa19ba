/** Links to the Releases of a report, a few at a time. @module */
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import type { SummaryEntry } from "../../../../../shared/api/plan/mod.ts";
import { CLUSTERS, GIT_REPOSITORIES, RELEASE_SETS, RELEASES } from "../../api/resources.ts";
import { objectHref } from "../../router.ts";
import { formatObject } from "./format.ts";

const LINKED = [RELEASES, RELEASE_SETS, CLUSTERS, GIT_REPOSITORIES];

/**
 * Shows a link to each of `subjects`, which are the Releases or other objects that one entry of a plan's report is
 * about. A Release that the planned change would create gets no link, because it has no page yet.
 */
export function SubjectLinks({ subjects, releases }: Pick<SummaryEntry, "subjects" | "releases">): JSX.Element {
  const added = new Set(releases.filter(({ action }) => action === "Install").map(formatObject));
  function showSubject(subject: SummaryEntry["subjects"][number], key: number): JSX.Element {
    const { kind, namespace, name, origin } = subject;
    const label = origin ? `${origin.title} on ${origin.cluster}` : name;
    const resource = LINKED.find((linked) => linked.kind === kind);
    if (added.has(formatObject({ namespace, name }))) return <span key={key} class="muted">{label} (new)</span>;
    if (!resource) return <span key={key} class="muted">{name}</span>;
    return <a key={key} href={objectHref(resource, namespace, name)} title={formatObject(subject)}>{label}</a>;
  }
  return (
    <div class="subject-links small">
      <Paged items={subjects} size={4} label={subjects[0]?.kind === RELEASES.kind ? "Releases" : "objects"}>
        {(shown) => shown.map(showSubject)}
      </Paged>
    </div>
  );
}

interface PagedProps<T> {
  items: readonly T[];
  /** The number of items that are shown at first. */
  size: number;
  /** The plural name of the items. */
  label: string;
  children(shown: T[]): ComponentChildren;
}

/** Renders the first items of a list, and a button that adds more. */
export function Paged<T>({ items, size, label, children }: PagedProps<T>): JSX.Element {
  const [limit, setLimit] = useState(size);
  return (
    <>
      {children(items.slice(0, limit))}
      {limit < items.length && (
        <button type="button" class="link-button show-more" onClick={() => setLimit(limit * 5)}>
          Show more {label} ({(items.length - limit).toLocaleString("en")} left)
        </button>
      )}
    </>
  );
}
