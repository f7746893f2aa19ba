/** Compares the versions of one application across its clusters, and names each by what sets it apart. @module */
import {
  MAX_STEP_VERSIONS,
  parseChart,
  parseVersionChange,
  type RolloutPhase,
  shortenImage,
} from "../../../../shared/api/state/mod.ts";
import type { FleetRelease, Line } from "./model.ts";

export interface ShownVersion {
  /** The label of the running version, or "" if none runs. */
  running: string;
  /** 0 for the most common version of the application, and a higher number for each other one. */
  rank: number;
  rollout?: { label: string; phase: RolloutPhase } | undefined;
}

export interface RowVersions {
  /** The running versions, most common first. */
  counts: { label: string; count: number }[];
  byRelease: Map<FleetRelease, ShownVersion>;
}

/** The tag of each image by its name, followed by the chart's version. Registries are left out, because mirrors differ by region. */
type Tags = Map<string, string>;

const CHART = "chart ";
/** If more than this many images share one tag, a version label shows their count instead: `1.5 (3 images)`. */
const MAX_NAMED = 2;
const rows = new WeakMap<Line, RowVersions>();

/** The result is cached, because the grid asks again for each frame while it scrolls. */
export function compareRowVersions(row: Line): RowVersions {
  if (!rows.has(row)) rows.set(row, compare([...row.releases.values()]));
  return rows.get(row)!;
}

function compare(releases: FleetRelease[]): RowVersions {
  const groups = [...Map.groupBy(releases, ({ chart, images }) => `${chart} ${images}`).values()]
    .map((members) => ({ members, ...readTags(members[0]!) }));
  const all = groups.flatMap(({ running, rollout }) => [running, ...rollout ? [rollout.tags] : []])
    .filter((tags) => tags.size > 0);
  const names = [...new Set(all.flatMap((tags) => [...tags.keys()]))];
  const differing = names.filter((name) => all.some((tags) => tags.get(name) !== all[0]!.get(name)));
  const shown = differing.length > 0 ? differing : names.filter((name, index) => index === 0 || name === CHART);
  const hasCommonImage = names.some((name) => name !== CHART && all.every((tags) => tags.has(name)));
  // Treat the first image as the application's main image. Choose none if there are MAX_STEP_VERSIONS names or more: a
  // ReleaseSet truncates its list of images at that length, so the main image may be missing.
  const main = names.length < MAX_STEP_VERSIONS ? names[0] : undefined;
  function toLabel(tags: Tags): string {
    const own = shown.filter((name) => tags.has(name));
    if (own.length === 0 && tags.size > 0 && hasCommonImage) {
      return `without ${shown.map((name) => name.slice(0, -1)).join(", ")}`;
    }
    if (own.length > MAX_NAMED && !own.includes(CHART) && new Set(own.map((one) => tags.get(one))).size === 1) {
      return `${tags.get(own[0]!)} (${own.length} images)`;
    }
    // Show other images as name and tag (`redis:7`). Show the main image as only its tag (`1.5`), unless the label has
    // more than MAX_NAMED items. If the Release has none of the images in `shown`, show its first image.
    return own.map((name) => `${name === main && own.length <= MAX_NAMED ? "" : name}${tags.get(name)}`).join(
      ", ",
    ) ||
      ([...tags][0]?.join("") ?? "");
  }
  const totals = new Map<string, number>();
  for (const { running, members } of groups.filter(({ running }) => running.size > 0)) {
    totals.set(toLabel(running), (totals.get(toLabel(running)) ?? 0) + members.length);
  }
  const counts = [...totals].map(([label, count]) => ({ label, count }))
    .sort((a, b) => b.count - a.count || a.label.localeCompare(b.label, "en", { numeric: true }));
  const byRelease = new Map<FleetRelease, ShownVersion>();
  for (const { members, running, rollout } of groups) {
    const label = toLabel(running);
    const version: ShownVersion = {
      running: label,
      rank: Math.max(0, counts.findIndex((entry) => entry.label === label)),
      rollout: rollout && { label: toLabel(rollout.tags), phase: rollout.phase },
    };
    for (const release of members) byRelease.set(release, version);
  }
  return { counts, byRelease };
}

function readTags(release: FleetRelease): { running: Tags; rollout?: { tags: Tags; phase: RolloutPhase } | undefined } {
  const images = parseVersionChange(release.images);
  const chart = parseVersionChange(release.chart);
  const phase = (images.rollout ?? chart.rollout)?.phase;
  return {
    running: toTags(images.running, chart.running),
    rollout: phase &&
      { phase, tags: toTags(images.rollout?.items ?? images.running, chart.rollout?.items ?? chart.running) },
  };
}

function toTags(images: string[], [chart]: string[]): Tags {
  const tags: Tags = new Map();
  // An item such as `+3` counts omitted images.
  for (const image of images.filter((item) => !item.startsWith("+"))) {
    const [, name, tag] = /^([^:@]*):?(.*)$/.exec(shortenImage(image))!;
    const earlier = tags.get(`${name}:`)?.split(", ") ?? [];
    // Sort the tags, because the order of the images can differ between clusters.
    tags.set(`${name}:`, [...earlier, tag || (name === "[redacted]" ? name : "latest")].sort().join(", "));
  }
  if (chart) tags.set(CHART, parseChart(chart)?.version ?? chart);
  return tags;
}
