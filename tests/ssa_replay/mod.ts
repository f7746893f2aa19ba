/** Replays recorded Server-Side Apply sequences and reports the differences. @module */
import { type JsonObject, type JsonValue, parseJson, stringifyJson } from "../../shared/base/json/mod.ts";
import type { Recordings } from "./recordings.ts";
import { replay } from "./replay.ts";
import type { Difference, Sequence } from "./types.ts";

export { committedRecordings, folderRecordings } from "./recordings.ts";
export type { Difference } from "./types.ts";

export interface ReplayResult {
  sequences: number;
  differences: Difference[];
}

/** Replays the sequences whose file name contains `only`. An unreadable file is reported as a difference. */
export async function replayRecordings(recordings: Recordings, only = ""): Promise<ReplayResult> {
  const files = recordings.sequences.filter((name) => name.includes(only));
  const schemas = new Map<string, JsonObject>();
  const differences: Difference[] = [];
  for (const file of files) {
    let sequence: Sequence;
    let schema: JsonObject;
    try {
      sequence = readJson(recordings, file) as unknown as Sequence;
      schema = schemas.get(sequence.schemaRef) ?? readJson(recordings, sequence.schemaRef) as JsonObject;
    } catch (error) {
      differences.push({ sequence: file, step: 0, path: "file", expected: "a JSON recording", got: String(error) });
      continue;
    }
    schemas.set(sequence.schemaRef, schema);
    differences.push(...await replay(file, sequence, schema));
  }
  return { sequences: files.length, differences };
}

function readJson(recordings: Recordings, path: string): JsonValue {
  try {
    return parseJson(recordings.read(path));
  } catch (cause) {
    throw new Error(`Cannot replay ${path}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}

/** Formats a summary line and one line per difference. Accepted differences are only counted by default. */
export function report({ sequences, differences }: ReplayResult, withAccepted = false): string {
  const unexpected = differences.filter((d) => !d.accepted);
  const lines = [`${sequences} sequences, ${unexpected.length} differences`];
  for (const d of unexpected) lines.push(formatDifference(d));
  const counts = new Map<string, number>();
  for (const d of differences) if (d.accepted) counts.set(d.accepted, (counts.get(d.accepted) ?? 0) + 1);
  if (counts.size > 0) {
    const list = [...counts].sort(([a], [b]) => a < b ? -1 : 1).map(([id, n]) => `${id} ${n}`).join(", ");
    lines.push(`accepted differences (see tests/ssa_replay/expected_differences.json): ${list}`);
  }
  if (withAccepted) {
    for (const d of differences) {
      if (d.accepted) lines.push(`[${d.accepted}] ${formatDifference(d)}`);
    }
  }
  return lines.join("\n");
}

function formatDifference(d: Difference): string {
  const show = (v: JsonValue | undefined) => {
    const text = v === undefined ? "nothing" : stringifyJson(v);
    return text.length > 600 ? `${text.slice(0, 600)}…` : text;
  };
  return `${d.sequence} step ${d.step}: ${d.path}: expected ${show(d.expected)}, got ${show(d.got)}`;
}
