/** Identifies a revision of a ReleaseSet by its commit or version. @module */
import { Fragment, type JSX } from "preact";
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  getRevision,
  listNamingSources,
  listShownSources,
  listStepVersions,
  readRunningVersions,
  type RevisionPlace,
  summarizeRevision,
} from "../../../../../shared/api/state/mod.ts";
import { formatVersion } from "../common/format.ts";
import { Version, type VersionProps } from "../common/version.tsx";
import { Images } from "./images.tsx";
import { needsRevisionId } from "./wording.ts";

/**
 * Returns the name and namespace of the GitRepository that the ReleaseSet's revision `id` comes from. Returns undefined
 * if the revision uses no GitRepository, or more than one.
 */
export function findRepository(set: ReleaseSet, id: string): VersionProps["repository"] {
  const [first, ...rest] = listShownSources(getRevision(set, id)).filter(({ kind }) => kind === "GitRepository")
    .map(({ name, namespace = set.metadata.namespace! }) => ({ namespace, name }));
  return rest.every(({ namespace, name }) => namespace === first!.namespace && name === first!.name)
    ? first
    : undefined;
}

interface RevisionProps {
  set: ReleaseSet;
  id: string;
  /** Selects a step by its number. The component lists the revision's images and chart for that step. */
  step?: number;
  /**
   * A step's status. If set, the component lists the images and the chart that this step runs now, and ignores `step`.
   */
  current?: StepStatus;
  /**
   * Selects the commit to show, because one revision can have two. For example, commit C reverts B and so restores the
   * revision of commit A. A step that has already deployed the revision from A shows A. If neither `place` nor
   * `current` is set, the newest commit is shown.
   */
  place?: RevisionPlace;
}

export function Revision(
  { set, id, step = 0, current, place = current?.step }: RevisionProps,
): JSX.Element {
  const { namespace = "" } = set.metadata;
  const { subject, author } = summarizeRevision(set, id, place);
  const named = listNamingSources(set, id, place).filter(({ revision }) => revision);
  // Several sources can be at one commit. Show each commit only once.
  const sources = [...new Map(named.map((source) => [formatVersion(source.revision!), source]))];
  const details = [author && `by ${author}`, needsRevisionId(set, id) && `revision ${id}`].filter(Boolean).join(" · ");
  return (
    <div class="revision">
      <div>
        {sources.map(([key, { kind, name, revision, namespace: own = namespace }]) => (
          <Fragment key={key}>
            <Version
              revision={revision}
              namespace={namespace}
              repository={kind === "GitRepository" ? { namespace: own, name } : undefined}
            />
            {" "}
          </Fragment>
        ))}
        <bdi>{subject}</bdi>
      </div>
      {details && <bdi class="muted small">{details}</bdi>}
      <Images
        {...current ? readRunningVersions(set, current) : { running: listStepVersions(set, step, id) }}
        omitted={current?.versions?.omitted}
      />
    </div>
  );
}
