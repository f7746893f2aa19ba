/** What a rollback returns each Release to. The subresource `diff` of a Release or a set serves it with `?rollback=true`. @module */
import type { DiffReader, DiffRequest } from "./set_previews.ts";

export interface RollbackPreview {
  /** The name of the Release. */
  name: string;
  /** The Render that it had with that content. It is unset if that is no longer retained. */
  renderRef?: string | undefined;
  /** The Secrets that go back to an earlier value: referenced ones, and objects of the Render. */
  secrets: string[];
  /** The Secret keys that keep their live values because the chart reads them from the cluster, each as `name (keys)`. */
  keptSecrets?: string[];
  /** The workloads whose configuration goes back without a restart, each as `Kind/name`. */
  unrestarted?: string[];
}

/** @throws Error if the request fails */
export async function readRollbackPreviews(
  reader: Pick<DiffReader, "json">,
  request: DiffRequest,
): Promise<RollbackPreview[]> {
  const { items } = await reader.json({ ...request, query: { ...request.query, rollback: "true" } }) as {
    items?: RollbackPreview[];
  };
  if (!items) throw new Error("the server has an earlier version of Convoy");
  return items;
}

export function describeReturningSecrets(previews: readonly RollbackPreview[]): string | undefined {
  const names = [...new Set(previews.flatMap(({ secrets }) => secrets))].sort();
  return names.length > 0
    ? `these Secrets go back to earlier values, which may be revoked by now: ${names.join(", ")}`
    : undefined;
}

export function describeKeptSecrets(previews: readonly RollbackPreview[]): string | undefined {
  const names = [...new Set(previews.flatMap(({ keptSecrets = [] }) => keptSecrets))].sort();
  return names.length > 0 ? `these Secret values stay as they are on the cluster: ${names.join(", ")}` : undefined;
}
