/**
 * Records a chart's inputs without the API versions that it did not ask for, so that an unrelated
 * CustomResourceDefinition causes no render, also after a restart.
 *
 * A record is a digest, followed by a short tag for each API version that was asked for. The names themselves could come
 * from Secret data. An unrelated name with the same tag only causes a render.
 * @module
 */
import { crc32 } from "node:zlib";
import type { HelmOutput } from "../engine/contract.ts";
import { atRevision, type ChartJob } from "./job.ts";

const DIGEST_LENGTH = 24;
const MAX_TAGS = 64;

/** Returns undefined if any API version may affect one of the outputs. */
export function recordReadInputs(job: ChartJob, outputs: readonly HelmOutput[]): string | undefined {
  if (!job.job.apiVersions || outputs.some(({ reads }) => reads.allApiVersions)) return undefined;
  // Whether `crds/` adds a version of a kind depends on the other versions that the cluster serves.
  const names = outputs.flatMap(({ reads, crds }) =>
    Object.keys(reads.apiVersions).map((name) => crds.length > 0 ? toGroup(name) : name)
  );
  const tags = new Set(names.map(toTag).sort());
  return tags.size > MAX_TAGS ? undefined : formatRecord(job, tags);
}

/** Whether the job differs from the recorded one at most in API versions that the chart did not ask for. */
export function matchesReadInputs(job: ChartJob, record: string | undefined): boolean {
  return record !== undefined && record === formatRecord(job, new Set(record.split(" ").slice(1)));
}

function formatRecord(chart: ChartJob, tags: ReadonlySet<string>): string {
  const { apiVersions = [], revision = 1 } = chart.job;
  const asked = apiVersions.filter((name) => tags.has(toTag(name)) || tags.has(toTag(toGroup(name))));
  const { digest } = atRevision({ ...chart, job: { ...chart.job, apiVersions: asked } }, revision);
  return [digest.slice(0, DIGEST_LENGTH), ...tags].join(" ");
}

function toGroup(name: string): string {
  return `${name.split("/")[0]}/`;
}

function toTag(name: string): string {
  return (crc32(name) & 0xffff).toString(16);
}
