/** Turns the table of Releases into the Fleet's grid. @module */
import type { ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  type LastChange,
  OVERALL_STATES,
  type OverallState,
  parseOrigin,
  parseStepRevision,
  STATE_WORDS,
  type StateWord,
} from "../../../../shared/api/state/mod.ts";
import type { Finding } from "../../../../shared/api/state/problems/mod.ts";
import { SET_NEXT, SET_ROLLOUT } from "../../../../shared/api/browser/mod.ts";
import type { ListFormat } from "../api/list_watch.ts";
import { GROUP, type KubeObject } from "../api/resources.ts";
import { conditionTone, SIGNALS, type Tone } from "../components/badge.tsx";

/** The column titles of `kubectl get releases` for SIGNALS. */
const SIGNAL_COLUMNS = ["Applied", "InSync", "Healthy", "Rollout"] as const;

/** Replaces Failing in a parent that only repeats the failure of a child on the page. */
export const CHILD_FAILING = "Child failing";

export const TONES: Record<StateWord | typeof CHILD_FAILING, Tone> = {
  Failing: "bad",
  [CHILD_FAILING]: "unknown",
  Stale: "stale",
  Waiting: "progress",
  Paused: "paused",
  Ready: "ok",
  Drifted: "warn",
  Stopped: "paused",
  Retired: "paused",
  Observed: "unknown",
  Pinned: "paused",
  Mutated: "paused",
  Frozen: "paused",
  Behind: "progress",
  Unpruned: "warn",
  Matching: "ok",
  Differing: "warn",
  Uncompared: "unknown",
  Unconverted: "warn",
};

export function parseStateFilter(text: string): StateWord | undefined {
  return STATE_WORDS.find((word) => word.toLowerCase() === text.toLowerCase());
}

export interface FleetRelease extends KubeObject {
  application: string;
  /** The Argo CD or Flux object, as `KIND NAMESPACE/NAME`, or "". It tells apart applications with one name. */
  origin: string;
  /** The application's name in Argo CD or Flux, if the Release was converted from an object of one of these tools. */
  title?: string | undefined;
  lastChange?: LastChange | undefined;
  cluster: string;
  /** The cells of these columns. See `formatVersionChange` for the form of the last three. */
  revision: string;
  version: string;
  chart: string;
  images: string;
  /** True, False, Unknown or Stale for each of SIGNALS. */
  statuses: string[];
  tones: Tone[];
  state: OverallState;
  /** The overall state and the flags. */
  words: (StateWord | typeof CHILD_FAILING)[];
  findings: Finding[];
}

export interface FleetApplication {
  set: ReleaseSet | undefined;
  /** Most urgent first. */
  releases: FleetRelease[];
  state: OverallState;
}

interface Table {
  columnDefinitions?: { name: string }[] | null;
  rows?: { cells: (string | null)[]; object: KubeObject }[];
}

/** Reads Releases as a Table, which is a fraction of their size and the only form that marks each stale result. */
export function createTableFormat(): ListFormat<FleetRelease> {
  let columns: string[] = [];
  return {
    accept: "application/json;as=Table;v=v1;g=meta.k8s.io;drop=metadata.managedFields;columns=all",
    decode(body) {
      const { columnDefinitions, rows } = body as Table;
      if (columnDefinitions?.length) columns = columnDefinitions.map(({ name }) => name);
      return (rows ?? []).map(({ cells, object: { metadata } }) => {
        const cell = (title: string) => cells[columns.indexOf(title)] ?? "";
        const cluster = cell("Cluster");
        const origin = cell("Origin");
        const application = parseOrigin(origin)?.name ?? findApplication(metadata, cluster);
        const statuses = SIGNAL_COLUMNS.map((title) => cell(title) || "Unknown");
        const words = cell("State").split(",") as StateWord[];
        return {
          apiVersion: "",
          kind: "Release",
          metadata,
          application,
          origin,
          title: cell("Title") || undefined,
          lastChange: cell("Changed")
            ? { time: cell("Changed"), author: cell("Author"), subject: cell("Subject") }
            : undefined,
          cluster,
          revision: cell("NamedRevision") || cell("Revision"),
          version: cell("Version"),
          chart: cell("Chart"),
          images: cell("Images"),
          statuses,
          tones: statuses.map((status, i) => status === "Stale" ? "stale" : conditionTone(SIGNALS[i]!, { status })),
          state: words[0] as OverallState,
          words,
          findings: JSON.parse(cell("Findings") || "[]"),
        };
      });
    },
  };
}

function findApplication({ name, labels }: KubeObject["metadata"], cluster: string): string {
  const label = labels?.[`${GROUP}/release-set`] || labels?.["app.kubernetes.io/name"];
  if (label) return label;
  if (name.startsWith(`${cluster}-`)) return name.slice(cluster.length + 1);
  return name.endsWith(`-${cluster}`) ? name.slice(0, -cluster.length - 1) : name;
}

/** A failing Release can also be stale. */
export function hasState({ words, statuses }: FleetRelease, wanted: StateWord): boolean {
  return words.includes(wanted) || (wanted === "Stale" && statuses.includes("Stale"));
}

/** Whether the Release is anything other than ready and following its source, or matching it. */
export function isNotable({ state, words }: FleetRelease): boolean {
  return state !== "Ready" || words.slice(1).some((word) => word !== "Observed" && word !== "Matching");
}

/** Returns the word for a Release's state. `Ready` alone would not say that an observed one matches Git. */
export function getHeadword({ words }: FleetRelease): FleetRelease["words"][number] {
  return words[0] === "Ready" && words.includes("Matching") ? "Matching" : words[0]!;
}

/** A row or a column of the grid. */
export interface Line {
  key: string;
  name: string;
  /** For a row, the state of its application. */
  state: OverallState;
  /** The Releases by the key of the crossing line, most urgent first. */
  releases: Map<string, FleetRelease>;
}

/** Orders by urgency, then by name. The input is nearly sorted by name, which makes this fast. */
export function sortByUrgency(releases: FleetRelease[]): FleetRelease[] {
  const compare = (a = "", b = "") => a < b ? -1 : a > b ? 1 : 0;
  const byName = releases.toSorted(({ metadata: a }, { metadata: b }) =>
    compare(a.namespace, b.namespace) || compare(a.name, b.name)
  );
  // A ready Release with a flag comes before the other ready ones.
  const groups = Map.groupBy(byName, (one) => OVERALL_STATES.indexOf(one.state) * 2 + Number(!isNotable(one)));
  return [...groups].sort(([a], [b]) => a - b).flatMap(([, group]) => group);
}

const collator = new Intl.Collator("en", { numeric: true });

/** The number of columns that fit at 1,400 pixels. */
const VISIBLE_COLUMNS = 33;

/** Returns the step in which a set updates the Release, or 1. */
export function getMemberStep({ metadata: { annotations } }: KubeObject): number {
  return parseStepRevision(annotations?.[SET_NEXT] ?? annotations?.[SET_ROLLOUT])?.step ?? 1;
}

/**
 * Rows keep their order. Columns are in the order of promotion, then by name. If they do not
 * all fit, those with a failure come first.
 */
export function buildGrid(applications: readonly FleetApplication[]): { rows: Line[]; columns: Line[] } {
  const rows = new Map<string, Line>();
  const columns = new Map<string, Line>();
  const steps = new Map<string, number>();
  function add(
    lines: Map<string, Line>,
    key: string,
    name: string,
    crossing: string,
    release: FleetRelease,
    state: OverallState,
  ): void {
    if (!lines.has(key)) lines.set(key, { key, name, state, releases: new Map() });
    lines.get(key)!.releases.set(crossing, release);
  }
  for (const { releases, state } of applications) {
    for (const release of releases) {
      const { application, origin, cluster, metadata: { namespace, name } } = release;
      // A second Release of an application on the same cluster gets its own row.
      const shared = `${namespace}/${origin || application}`;
      const isTaken = rows.get(shared)?.releases.has(cluster);
      const key = isTaken ? `${shared}/${name}` : shared;
      add(rows, key, application, cluster, release, state);
      add(columns, cluster, cluster, key, release, release.state);
      if (release.state === "Failing") columns.get(cluster)!.state = release.state;
      steps.set(cluster, Math.max(getMemberStep(release), steps.get(cluster) ?? 1));
    }
  }
  const rank = ({ name }: Line): number => steps.get(name)!;
  const { failing = [], others = [] } = Object.groupBy(
    columns.values(),
    ({ state }) => columns.size > VISIBLE_COLUMNS && state === "Failing" ? "failing" : "others",
  );
  return {
    rows: [...rows.values()],
    columns: [...failing, ...others.sort((a, b) => rank(a) - rank(b) || collator.compare(a.name, b.name))],
  };
}
