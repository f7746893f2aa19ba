/**
 * Shows the applications of a "following root". That is a Release that follows an Argo CD or Flux repository, and
 * creates one child Release for each application in it. The children are shown because the root's own conditions do not
 * say whether they are healthy.
 * @module
 */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { OWNER_LABEL } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { formatApplicationCounts, parseVersionChange, shortenCause } from "../../../../../shared/api/state/mod.ts";
import { type Loaded, useStale } from "../../api/hooks.ts";
import { RELEASES } from "../../api/resources.ts";
import { Badge, Failure } from "../../components/mod.ts";
import { useFleetReleases } from "../../fleet/applications.ts";
import { type FleetRelease, isNotable, TONES } from "../../fleet/model.ts";
import { objectHref } from "../../router.ts";
import { Banner, Section } from "../common/layout.tsx";
import { Message } from "../common/message.tsx";
import { VersionText } from "../common/version_text.tsx";

const MAX_LISTED = 10;

export interface RootApplications extends Loaded<FleetRelease[]> {
  byName: ReadonlyMap<string, FleetRelease>;
}

/**
 * Watches the child Releases of `root`, and returns them with the most urgent state first. It sends no request unless
 * `root` follows an Argo CD or Flux repository (`spec.render.convert`).
 */
export function useRootApplications(namespace: string, root: Release | undefined): RootApplications {
  const selector = root?.spec.render.convert && formatSelector(root);
  const list = useFleetReleases(namespace, useStale(namespace), selector ?? "", !selector);
  return { ...list, byName: useMemo(() => new Map(list.data?.map((one) => [one.metadata.name, one])), [list.data]) };
}

function formatSelector({ metadata }: Release): string {
  return `${OWNER_LABEL}=${metadata.uid}`;
}

function getListHref(root: Release): string {
  return `/ui/?${new URLSearchParams({ namespace: root.metadata.namespace!, view: "list", q: formatSelector(root) })}`;
}

export function ApplicationCounts(
  { root, applications: { data, error, isPartial } }: { root: Release; applications: RootApplications },
): JSX.Element | null {
  if (!data || isPartial) return error ? <Failure error={error} /> : null;
  return (
    <Banner tone={TONES[data[0]?.state ?? "Ready"]}>
      <strong>Applications:</strong> {formatApplicationCounts(data.map(({ state }) => state))}.{" "}
      <a href={getListHref(root)}>Show all</a>
    </Banner>
  );
}

export function ApplicationProblems(
  { root, applications }: { root: Release; applications: RootApplications },
): JSX.Element | null {
  const notable = applications.data?.filter(isNotable) ?? [];
  if (notable.length === 0) return null;
  return (
    <Section title="Applications that need attention">
      <ul class="item-list">
        {notable.slice(0, MAX_LISTED).map((one) => <Problem key={one.metadata.uid} application={one} />)}
      </ul>
      {notable.length > MAX_LISTED && <a href={getListHref(root)}>Show the other {notable.length - MAX_LISTED}</a>}
    </Section>
  );
}

function Problem({ application }: { application: FleetRelease }): JSX.Element {
  const { metadata: { namespace = "", name }, words, version, images, findings: [first] } = application;
  return (
    <li>
      <div class="toolbar">
        <a class="problem-name" href={objectHref(RELEASES, namespace, name)}>{name}</a>
        <Badge tone={TONES[application.state]}>{words.join(", ")}</Badge>
        <VersionText change={parseVersionChange(version)} title={images} />
      </div>
      {first && (
        <p class="message">
          <Message text={first.summary ?? shortenCause(first.message)} keepsDigests />
          {first.origin && `. ${first.origin}`}
        </p>
      )}
    </li>
  );
}
