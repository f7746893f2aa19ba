/**
 * Shows Release progress for the demo. A terminal gets a table redrawn in place, other outputs one line per Release.
 * @module
 */
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import {
  CONDITION_TYPES,
  readReleaseState,
  type ShownCondition,
  summarizeRelease,
} from "../../shared/api/state/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { formatRows, wrapText } from "../common/output.ts";

function getConditionStatus(release: Release, type: string): string {
  return release.status?.conditions?.find((c) => c.type === type)?.status ?? "";
}

/** Reports whether the Release is ready: all four conditions are True for its current spec, or it has no objects. */
export function allConditionsTrue(release: Release): boolean {
  return summarizeRelease(readReleaseState(release)).overall === "Ready";
}

/** Formats a table that fits 80 columns. It shows reasons, because messages can have any length. */
export function formatReleaseTable(releases: Iterable<Release>): string {
  const rows = [...releases].sort((a, b) => a.metadata.name.localeCompare(b.metadata.name, "en")).map((r) => [
    r.metadata.name,
    ...CONDITION_TYPES.map((type) => getConditionStatus(r, type) || "-"),
    findProblem(r)?.reason ?? "",
  ]);
  return formatRows([["RELEASE", "APPLIED", "INSYNC", "HEALTHY", "ROLLOUT", "REASON"], ...rows]);
}

function findProblem(release: Release): ShownCondition | undefined {
  return release.status?.conditions && summarizeRelease(readReleaseState(release)).cause;
}

function describeProblem(release: Release): string {
  const problem = findProblem(release);
  return problem ? `${problem.reason}: ${problem.message}` : "no status yet";
}

/**
 * Displays the named Releases until each is ready.
 * @throws Error listing the Releases that are not ready, if the signal aborts first
 */
export async function showUntilReady(
  client: KubeClient,
  namespace: string,
  names: ReadonlySet<string>,
  options: { terminal: boolean; write(text: string): void; signal: AbortSignal },
): Promise<void> {
  const releases = new Map<string, Release>();
  const lastPrinted = new Map<string, string>();
  let lines = 0;
  const draw = () => {
    const shown = [...releases.values()].filter(({ metadata }) => names.has(metadata.name));
    if (options.terminal) {
      const text = formatReleaseTable(shown);
      options.write((lines > 0 ? `\x1b[${lines}A\x1b[0J` : "") + text + "\n");
      lines = text.split("\n").length;
      return;
    }
    for (const release of shown) {
      const { name } = release.metadata;
      const isReady = allConditionsTrue(release);
      const hasFailed = ["Applied", "RolloutSucceeded"].some((type) => getConditionStatus(release, type) === "False");
      if (!isReady && !hasFailed) continue;
      const line = wrapText(`${name}: ${isReady ? "rolled out" : describeProblem(release)}`, "", "  ");
      if (lastPrinted.get(name) !== line) options.write(`${line}\n`);
      lastPrinted.set(name, line);
    }
  };
  const complete = () => [...names].every((name) => releases.has(name) && allConditionsTrue(releases.get(name)!));
  while (!options.signal.aborted) {
    const list = await client.list<Release>(RELEASES, { namespace });
    releases.clear();
    for (const item of list.items) releases.set(item.metadata.name, item);
    draw();
    if (complete()) return;
    const stopWatch = new AbortController();
    const signal = AbortSignal.any([options.signal, stopWatch.signal]);
    try {
      const events = await client.watch<Release>(RELEASES, {
        namespace,
        resourceVersion: list.metadata.resourceVersion,
        signal,
      });
      for await (const event of events) {
        if (event.type === "ERROR") break;
        if (event.type === "BOOKMARK") continue;
        if (event.type === "DELETED") releases.delete(event.object.metadata.name);
        else releases.set(event.object.metadata.name, event.object);
        draw();
        if (complete()) return;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      stopWatch.abort();
    }
  }
  const missing = [...names].filter((name) => !releases.has(name) || !allConditionsTrue(releases.get(name)!));
  throw new Error(
    `Some Releases did not become ready: ${
      missing.map((n) => `${n} (${releases.has(n) ? describeProblem(releases.get(n)!) : "missing"})`).join("; ")
    }`,
  );
}
