/** Shows the state of an application, which a failing Release decides even after its set has succeeded. @module */
import type { JSX } from "preact";
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { formatShortHeadline, readApplicationState } from "../../../../../shared/api/state/mod.ts";
import { Badge } from "../../components/mod.ts";
import { findApplications } from "../../fleet/applications.ts";
import { type FleetApplication, type FleetRelease, TONES } from "../../fleet/model.ts";
import { withQuery } from "../../router.ts";
import { formatClusterNames } from "./steps.ts";
import { rewordMessage } from "./wording.ts";

export function ApplicationBadge({ state }: FleetApplication): JSX.Element {
  return <Badge tone={TONES[state]}>{state}</Badge>;
}

export function describeApplication(application: FleetApplication): string {
  const clusters = formatDecidingClusters(application);
  return clusters
    ? `${application.state} on ${clusters}`
    : rewordMessage(application.set!, formatShortHeadline(application.set!));
}

/** Returns "" if the state is that of the set. */
function formatDecidingClusters({ set, state, releases }: FleetApplication): string {
  const deciding = readApplicationState(set, []) === state ? [] : releases.filter((release) => release.state === state);
  return formatClusterNames([...new Set(deciding.map(({ cluster }) => cluster))]);
}

export function SetSubtitle({ set, releases }: { set: ReleaseSet; releases: FleetRelease[] | undefined }): JSX.Element {
  const application = releases && findApplications(releases, [set])[0];
  const clusters = application && formatDecidingClusters(application);
  return (
    <div class="toolbar">
      <span>ReleaseSet in {set.metadata.namespace}</span>
      {application && <ApplicationBadge {...application} />}
      {clusters && <a href={withQuery({ tab: "releases" })}>on {clusters}</a>}
    </div>
  );
}
