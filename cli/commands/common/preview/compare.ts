/** Compares a Release's Renders, local files and live objects, and formats the result. @module */
import { findRender } from "../../../../apiserver/mod.ts";
import { activeRender, type Release, RELEASE_INVENTORIES, type ReleaseInventory } from "../../../../shared/api/mod.ts";
import { parseJson } from "../../../../shared/base/json/mod.ts";
import {
  type DiffContent,
  formatChanges,
  formatDiff,
  formatObjectPath,
  formatRemarks,
  type ReleaseDiff,
  toDiffSide,
} from "../../../../shared/cluster/diff/mod.ts";
import type { Target } from "../../../../shared/cluster/target/mod.ts";
import { ignoreNotFound, type KubeClient, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { createMask, type RenderContent } from "../../../../shared/render/pipeline/mod.ts";
import {
  compareLive,
  listLiveRenders,
  type Side as LiveSide,
} from "../../../../shared/release/preview/compare_live.ts";
import { releasePath } from "../shared.ts";
import { serialize } from "../../../common/output.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { type RenderFacts, UNKNOWN_RENDER } from "../../../../shared/masking/mod.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { isAccessError } from "../../../target/connection.ts";
import type { ReleaseReview } from "../../../../shared/api/preview/mod.ts";
import { reviewRollout } from "../../../../shared/release/diff/mod.ts";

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
  /** Set if it was requested. `text` then has only the remarks. */
  review?: ReleaseReview | undefined;
}

export type Side = LiveSide & { replacedMutations?: Release["spec"]["mutations"] };

export async function readRender(client: KubeClient, { metadata }: Release, renderRef: string): Promise<RenderContent> {
  const list = await client.raw<{ items: Unstructured[]; metadata: Omit<RenderFacts, "objects"> }>({
    method: "GET",
    path: `${releasePath(metadata.namespace ?? "", metadata.name)}/render?ref=${renderRef}&lookedUpSecrets=true`,
  });
  const { lookedUpSecrets, ...facts } = list.metadata;
  return { ...facts, renderRef, objects: list.items, ...lookedUpSecrets?.length && { lookedUpSecrets } };
}

export async function readStoredSide(client: KubeClient, release: Release, ref: string): Promise<Side> {
  const render = findRender(release, ref);
  return { ...await readRender(client, release, render.renderRef), ...toDiffSide(render) };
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
  withReview?: boolean | undefined;
  signal?: AbortSignal;
}

/** @throws Error if the rollout would not start, TransportError if the cluster becomes unreachable */
export async function compareWithCluster(
  { client, clock }: ApiConnection,
  target: Target,
  release: Release,
  side: Side,
  { format, isDrift = false, isInventoryOnly = isDrift, withReview, signal = new AbortController().signal }:
    LiveOptions,
): Promise<DiffResult> {
  const inventory = await readInventory(client, release);
  const renders = await mapLimit(listLiveRenders(release, inventory), async (ref) => {
    return await ignoreNotFound(readRender(client, release, ref)) ?? UNKNOWN_RENDER;
  });
  const active = activeRender(release.status);
  const deployed = active && renders.find(({ renderRef }) => renderRef === active.renderRef)?.objects;
  // The live objects still have the plain values of the mutations that a request replaces.
  const mutations = [...release.spec.mutations ?? [], ...side.replacedMutations ?? []];
  const mask = createMask({ ...release, spec: { ...release.spec, mutations } }, [side, ...renders]);
  const input = { release, inventory, client, target, side, deployed, mask, isDrift, isInventoryOnly, signal };
  const now = clock.now();
  const content = await compareLive({ ...input, now });
  if (!withReview) return toDiffResult(release, content, format);
  const review = reviewRollout(release, content, { comparedWith: "Cluster", renderRef: side.renderRef, now });
  return { ...toDiffResult(release, { ...content, changes: [] }, format), review };
}

export function toDiffResult(release: Release, content: DiffContent, format: DiffFormat): DiffResult {
  const report = parseJson([...formatDiff(release, content, "json")].join("")) as unknown as ReleaseDiff;
  const text = (): string => [...formatChanges({ ...content, withheld: [] })].join("");
  return { ...formatReport(report, format, text), warnings: explainUnknown(report) };
}

function explainUnknown({ objects }: ReleaseDiff): string[] {
  return objects.filter(({ change }) => change === "Unknown").map((one) => `${formatObjectPath(one)}: ${one.message}`);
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

interface HubDiff {
  result?: DiffResult;
  /** The reason why there is no result. */
  error?: Error;
}

type HubResponse = ReleaseDiff & { values?: true; valuesHidden?: true; text?: string; review?: ReleaseReview };

/** @param path the URL path of the Release on Convoy's API server */
export async function compareThroughHub(
  client: KubeClient,
  path: string,
  { from, to, isInventoryOnly, format, withReview }: LiveOptions & { from: string; to: string },
): Promise<HubDiff> {
  const query = new URLSearchParams({ from, to, values: "true" });
  if (from === "live" && isInventoryOnly) query.set("inventoryOnly", "true");
  if (format === "text") query.set("unified", "true");
  if (withReview) query.set("review", "true");
  let response: HubResponse;
  try {
    response = await client.raw<HubResponse>({ method: "GET", path: `${path}/diff?${query}` });
  } catch (error) {
    if (isAccessError(error)) return { error };
    throw error;
  }
  const { values: _, text = "", review, ...report } = response;
  const warnings = explainUnknown(report);
  if (report.objects.some(({ change, message }) => change === "Changed" && message !== undefined)) {
    warnings.push(
      "the hub hides values of objects that the Release does not own. To see them, read the cluster with its own credentials",
    );
  }
  return { result: { ...formatReport(report, format, () => review ? "" : text), warnings, review } };
}
