/** The result of `convoy tree` for a ReleaseSet: its steps, with the Releases of each. @module */
import { type Release, RELEASE_SETS, type ReleaseSet, SET_ITEM, SET_NEXT } from "../../shared/api/mod.ts";
import {
  findClusterStep,
  findReleaseStep,
  formatStepState,
  listShownSteps,
  listStateWords,
  parseStepRevision,
  readReleaseState,
  type Staleness,
  summarizeRelease,
  summarizeRevision,
} from "../../shared/api/state/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import type { WarnedConnection } from "./connection.ts";
import { findStaleReleases } from "./fleet_problems.ts";
import { formatRows } from "../common/output.ts";
import { listMembers } from "../set/client.ts";
import { formatStepName } from "./set_pipeline.ts";
import { formatMemberSelector } from "../../shared/hub/mod.ts";

interface ReleaseNode {
  /** Empty if the Release does not exist. */
  name: string;
  cluster: string;
  state: string;
  /** The revision of its source. */
  revision: string;
  message: string;
}

interface StepNode {
  title: string;
  state: string;
  revision: string;
  version: string;
  message: string;
  releases: ReleaseNode[];
}

export interface SetTree {
  namespace: string;
  name: string;
  steps: StepNode[];
}

export async function readSetTree(api: WarnedConnection, name: string): Promise<SetTree> {
  const { client, namespace } = api;
  const set = await client.get<ReleaseSet>(RELEASE_SETS, { namespace, name });
  const members = await listMembers(client, set);
  const stale = api.getWarnings().length > 0
    ? await findStaleReleases(api, { namespace, labelSelector: formatMemberSelector(name) })
    : undefined;
  const shown = listShownSteps(set);
  const existing = members.map((release) => ({
    number: findReleaseStep(set, release),
    node: toNode(release, stale?.get(keyOf(release))),
  }));
  const missing = listMissing(set, members).map((node) => ({ number: findClusterStep(set, node.cluster), node }));
  const byStep = Map.groupBy(
    [...existing, ...missing],
    ({ number }) => shown.find(({ step }) => shown.length === 1 || step === number),
  );
  const toNodes = (rows: typeof existing = []): ReleaseNode[] => rows.map(({ node }) => node);
  const steps = shown.map((status): StepNode => ({
    title: `Step ${formatStepName(set, status)}`,
    state: formatStepState(status),
    revision: status.revision ?? "",
    version: summarizeRevision(set, status.revision, status.step).version,
    message: status.message ?? "",
    releases: toNodes(byStep.get(status)),
  }));
  const releases = toNodes(byStep.get(undefined));
  const message = "No step has updated these Releases yet";
  const others = { title: "Other Releases", state: "", revision: "", version: "", message, releases };
  return { namespace, name, steps: releases.length > 0 ? [...steps, others] : steps };
}

/** Lists the problems of the Releases that the set has not created. */
function listMissing({ status }: ReleaseSet, members: readonly Release[]): ReleaseNode[] {
  return (status?.problems ?? []).flatMap(({ cluster, item, reason, message }) => {
    const exists = members.some(({ metadata, spec }) =>
      spec.cluster.name === cluster && (item === undefined || metadata.labels?.[SET_ITEM] === item)
    );
    if (exists) return [];
    return { name: "", cluster, state: reason, revision: "", message: item ? `Item ${item}: ${message}` : message };
  });
}

function toNode(release: Release, staleness: Staleness | undefined): ReleaseNode {
  const { metadata, spec, status } = release;
  const overview = summarizeRelease(readReleaseState(release, staleness));
  const next = parseStepRevision(metadata.annotations?.[SET_NEXT]);
  return {
    name: metadata.name,
    cluster: spec.cluster.name,
    state: listStateWords(overview).join(),
    revision: status?.source?.revision ?? "",
    message: overview.cause?.message ?? (next ? `Waits for revision ${next.revision}` : ""),
  };
}

export function formatSetTree({ name, steps }: SetTree): string {
  if (steps.length === 0) return `ReleaseSet "${name}" has no status yet.`;
  const rows = steps.flatMap(({ title, state, version, message, releases }) => [
    [title, "", state, version, message],
    ...releases.map((release, i) => [
      `${i === releases.length - 1 ? "└─" : "├─"} ${release.name || "<none>"}`,
      release.cluster,
      release.state,
      release.revision.replace(/^sha\d+:([0-9a-f]{7}).*|(@sha\d+:[0-9a-f]{7}).*/, "$1$2"),
      release.message,
    ]),
  ]);
  return formatRows([["RELEASE", "CLUSTER", "STATE", "SOURCE", "MESSAGE"], ...rows]);
}
