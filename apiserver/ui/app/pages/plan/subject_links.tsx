import type { JSX } from "preact";
import type { PlanSubject, SummaryEntry } from "../../../../../shared/api/plan/mod.ts";
import { CLUSTERS, GIT_REPOSITORIES, RELEASE_SETS, RELEASES } from "../../api/resources.ts";
import { objectHref } from "../../router.ts";
import { formatObject } from "../common/format.ts";
import { Paged } from "./paged.tsx";

const LINKED = [RELEASES, RELEASE_SETS, CLUSTERS, GIT_REPOSITORIES];

/** Links to the Releases or other objects of an entry or a diff. A Release that the change creates has no page yet. */
export function SubjectLinks({ subjects, releases }: Pick<SummaryEntry, "subjects" | "releases">): JSX.Element {
  const added = new Set(releases.filter(({ action }) => action === "Install").map(formatObject));
  function showSubject(subject: PlanSubject, key: number): JSX.Element {
    const { kind, namespace, name } = subject;
    const resource = LINKED.find((linked) => linked.kind === kind);
    if (added.has(formatObject({ namespace, name }))) return <span key={key} class="muted">{name} (new)</span>;
    if (!resource) return <span key={key} class="muted">{name}</span>;
    return <a key={key} href={objectHref(resource, namespace, name)} title={formatObject(subject)}>{name}</a>;
  }
  return (
    <div class="subject-links small">
      <Paged items={subjects} size={4} label={subjects[0]?.kind === RELEASES.kind ? "Releases" : "objects"}>
        {(shown) => shown.map(showSubject)}
      </Paged>
    </div>
  );
}
