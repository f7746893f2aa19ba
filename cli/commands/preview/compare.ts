/** Compares a Release's Renders, local files and live objects, and formats the result. @module */
import { findRender } from "../../../apiserver/mod.ts";
import { type Release, RELEASE_INVENTORIES, type ReleaseInventory } from "../../../shared/api/mod.ts";
import { parseJson } from "../../../shared/base/json/mod.ts";
import {
  compareObjects,
  type DiffRemarks,
  formatObjectPath,
  formatRemarks,
  listKnownSecrets,
  type ReleaseDiff,
  type ReportEntry,
  serializeReport,
  toReportEntries,
  unifiedDiff,
} from "../../../shared/cluster/diff/mod.ts";
import type { Target } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound, type KubeClient, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { RenderContent, RolloutAction } from "../../../shared/render/pipeline/mod.ts";
import { compareLive } from "../../../shared/release/preview/compare_live.ts";
import { releasePath } from "../shared.ts";
import { serialize } from "../../common/output.ts";
import type { ApiConnection } from "../../common/connect.ts";

export type DiffFormat = "text" | "json" | "yaml";

export interface DiffResult {
  text: string;
  changedObjects: number;
  /** Number of objects that could not be compared. */
  unknown: number;
  /** The reasons why objects could not be compared. */
  warnings?: string[];
  /** Why the old side may be another revision than the cluster runs. */
  incomplete?: string | undefined;
}

/** One side of a comparison. `origin` identifies it in JSON and YAML output, and `label` in text output. */
export interface Side extends RenderContent {
  origin: object;
  label: string;
  /** Unset for local files and live objects. */
  renderRef?: string;
  action?: RolloutAction | undefined;
}

export async function readRender(client: KubeClient, { metadata }: Release, renderRef: string): Promise<RenderContent> {
  const list = await client.raw<{ items: Unstructured[]; metadata: { lookedUpSecrets?: string[] } }>({
    method: "GET",
    path: `${releasePath(metadata.namespace ?? "", metadata.name)}/render?ref=${renderRef}&lookedUpSecrets=true`,
  });
  return { objects: list.items, lookedUpSecrets: list.metadata.lookedUpSecrets };
}

export async function readStoredSide(client: KubeClient, release: Release, ref: string): Promise<Side> {
  const { renderRef, revision } = findRender(release, ref);
  const label = `${renderRef.slice(0, 19)} ${revision}`;
  return { ...await readRender(client, release, renderRef), origin: { renderRef, revision }, label, renderRef };
}

export function readInventory(client: KubeClient, { metadata }: Release): Promise<ReleaseInventory | undefined> {
  const key = { namespace: metadata.namespace ?? "", name: metadata.name };
  return ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, key));
}

interface LiveOptions {
  format: DiffFormat;
  /** Shows how the live objects differ from the side, instead of what its rollout would change. */
  isDrift?: boolean;
  /** Covers only the objects that `InSync` describes: no hooks, no `spec.createNamespace` and no CRDs from `crds/`. */
  isInventoryOnly?: boolean;
  signal?: AbortSignal;
}

/** @throws Error if the rollout would not start, TransportError if the cluster becomes unreachable */
export async function compareWithCluster(
  { client, clock }: ApiConnection,
  target: Target,
  release: Release,
  side: Side,
  { format, isDrift = false, isInventoryOnly = isDrift, signal = new AbortController().signal }: LiveOptions,
): Promise<DiffResult> {
  const inventory = await readInventory(client, release);
  const loadRender = (ref: string): Promise<RenderContent | undefined> =>
    ignoreNotFound(readRender(client, release, ref));
  const input = {
    release,
    inventory,
    client,
    target,
    side,
    loadRender,
    isDrift,
    isInventoryOnly,
    now: clock.now(),
    signal,
  };
  const { live, desired, unknown, secrets, addedFields, notes, hooks, warning } = await compareLive(
    input,
  );
  const { name: cluster } = release.spec.cluster;
  const liveSide = {
    objects: live,
    lookedUpSecrets: secrets,
    origin: { live: true, cluster },
    label: `live on ${cluster}`,
  };
  const other = { ...side, objects: desired };
  const [from, to] = isDrift ? [other, liveSide] : [liveSide, other];
  return {
    ...compareSides(release, from, to, format, { addedFields, notes, hooks, warning }, unknown),
    warnings: unknown.map((entry) => `${formatObjectPath(entry)}: ${entry.message}`),
  };
}

export function compareSides(
  release: Release,
  from: Side,
  to: Side,
  format: DiffFormat,
  remarks: DiffRemarks = {},
  unknown: readonly ReportEntry[] = [],
): DiffResult {
  const secrets = [from, to].flatMap(listKnownSecrets);
  const changes = [...compareObjects(from.objects, to.objects, secrets)];
  const entries = [...toReportEntries(changes), ...unknown];
  const sides = { from: from.origin, to: to.origin, ...remarks };
  const pieces = serializeReport(release, sides, entries, to.objects.length + unknown.length, "json");
  const labels = { from: from.label, to: to.label };
  const text = (): string => changes.map((change) => unifiedDiff(change, labels)).join("");
  return formatReport(parseJson([...pieces].join("")) as unknown as ReleaseDiff, format, text);
}

export function formatReport(report: ReleaseDiff, format: DiffFormat, text = (): string => ""): DiffResult {
  const { unknown } = report.summary;
  return {
    text: format === "text" ? text() + formatRemarks(report) : serialize(report, format),
    changedObjects: report.objects.length - unknown,
    unknown,
    incomplete: report.incomplete,
  };
}
