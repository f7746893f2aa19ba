/** Compares a Render with the live objects through the hub, which needs no credentials for the target cluster. @module */
import { formatObjectPath, type ReleaseDiff } from "../../../shared/cluster/diff/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { isAccessError } from "../../target/connection.ts";
import { type DiffFormat, type DiffResult, formatReport } from "./compare.ts";

interface HubDiff {
  result?: DiffResult;
  /** Whether the result covers all objects, with their values. */
  isComplete?: boolean;
  /** The reason why there is no result. */
  error?: Error;
}

type Response = ReleaseDiff & { values?: true; valuesHidden?: true; text?: string };

/** @param path the Release's path */
export async function compareThroughHub(
  client: KubeClient,
  path: string,
  { from, to, isInventoryOnly, format }: { from: string; to: string; isInventoryOnly: boolean; format: DiffFormat },
): Promise<HubDiff> {
  const query = new URLSearchParams({ from, to, values: "true" });
  if (from === "live" && isInventoryOnly) query.set("inventoryOnly", "true");
  if (format === "text") query.set("unified", "true");
  let response: Response;
  try {
    response = await client.raw<Response>({ method: "GET", path: `${path}/diff?${query}` });
  } catch (error) {
    if (isAccessError(error)) return { error };
    throw error;
  }
  const { values, text = "", ...report } = response;
  // An earlier version ignores the parameter, and responds with the drift loop's last result.
  if (!values) return { error: new Error("its version of Convoy does not serve live values") };
  const warnings = report.objects.filter(({ change }) => change === "Unknown")
    .map((entry) => `${formatObjectPath(entry)}: ${entry.message}`);
  if (report.valuesHidden) {
    warnings.push(
      "the hub hides values that may derive from a Secret, and those of objects that the Release does not own. " +
        'To see them, read the cluster with its own credentials, or run "convoy render" for the desired values',
    );
  }
  return { result: { ...formatReport(report, format, () => text), warnings }, isComplete: warnings.length === 0 };
}
