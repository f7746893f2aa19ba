/** Defines the columns of the list view on the Fleet page. @module */
import { OVERALL_STATES, parseVersionChange } from "../../../../shared/api/state/mod.ts";
import { RELEASES } from "../api/resources.ts";
import { Badge, type Column, Icon, NameLink, SIGNAL_TITLES, SIGNALS } from "../components/mod.ts";
import { Time } from "../components/time.tsx";
import { formatCluster } from "./common/format.ts";
import { Version } from "./common/version.tsx";
import { VersionText } from "./common/version_text.tsx";
import { objectHref } from "../router.ts";
import { type FleetRelease, TONES } from "../fleet/model.ts";

export const RELEASE_COLUMNS: Column<FleetRelease>[] = [
  {
    title: "Release",
    width: "18%",
    sortBy: ({ metadata }) => metadata.name,
    cell: ({ metadata: { namespace = "", name } }) => (
      <NameLink href={objectHref(RELEASES, namespace, name)} name={name} />
    ),
  },
  {
    title: "Namespace",
    width: "112px",
    isSecondary: true,
    sortBy: ({ metadata }) => metadata.namespace,
    cell: ({ metadata }) => metadata.namespace,
  },
  {
    title: "Cluster",
    width: "100px",
    isSecondary: true,
    sortBy: ({ cluster }) => cluster,
    cell: ({ cluster }) => formatCluster(cluster),
  },
  {
    title: "State",
    width: "124px",
    sortBy: ({ state }) => OVERALL_STATES.indexOf(state),
    cell: ({ words }) => <Badge tone={TONES[words[0]!]}>{words.join(", ")}</Badge>,
  },
  {
    title: "Version",
    sortBy: ({ version }) => version,
    cell: ({ version, chart, images }) => (
      <VersionText change={parseVersionChange(version)} title={`${chart}\n${images}`.trim()} />
    ),
  },
  ...SIGNALS.map((type, i) => ({
    title: SIGNAL_TITLES[type],
    width: "60px",
    isSecondary: true,
    cell: ({ tones, statuses }: FleetRelease) => (
      <span class={`signal tone-${tones[i]}`} title={statuses[i]}>
        <Icon name={tones[i]!} />
        <span class="visually-hidden">{statuses[i]}</span>
      </span>
    ),
  })),
  {
    title: "Revision",
    width: "96px",
    isSecondary: true,
    cell: ({ revision, metadata }) => <Version revision={revision} namespace={metadata.namespace} />,
  },
  {
    title: "Changed",
    width: "104px",
    isSecondary: true,
    sortBy: ({ lastChange }) => Date.parse(lastChange?.time ?? "") || 0,
    cell: ({ lastChange }) => <Time at={lastChange?.time} />,
  },
];
