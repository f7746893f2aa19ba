/**
 * Stores the report of a Plan in a Render. No Release can deploy it, because a Release deploys only the Renders that it
 * has rendered itself.
 *
 * The editors of a namespace can read its Renders. A report that mentions another namespace is therefore stored in the
 * system namespace. The Plan cannot own a Render there, so the `plan` role deletes it.
 * @module
 */
import { API_VERSION, type Plan, RENDERS } from "../../api/mod.ts";
import type { PlanReport } from "../../api/plan/mod.ts";
import { ignoreNotFound, type KubeClient, type Unstructured } from "../../kube/client/mod.ts";
import { getRender, putRender, putSharedRender, RenderStoreError } from "../../render/pipeline/mod.ts";

/** The label of a report in the system namespace. Its value is the UID of the Plan. */
const REPORT_OF = "convoy.kumodo.io/report-of";
const KIND = "PlanReport";

/** Returns the value for `status.reportRef`: `NAME`, or `NAMESPACE/NAME` for a Render in the system namespace. */
export async function putPlanReport(
  client: KubeClient,
  { metadata }: Plan,
  report: PlanReport,
  systemNamespace: string,
): Promise<string> {
  const { uid = "" } = metadata;
  const objects = [{ apiVersion: API_VERSION, kind: KIND, metadata: { name: uid }, report } as unknown as Unstructured];
  const subjects = [...report.releases, ...report.notChecked.flatMap(({ subject }) => subject ?? [])];
  if (subjects.every(({ namespace }) => namespace === metadata.namespace)) {
    return (await putRender(client, { kind: "Plan", metadata }, report.headCommit ?? "", objects)).renderRef;
  }
  const holder = { namespace: systemNamespace, name: `plan/${uid}` };
  const [name] = await putSharedRender(client, holder, { [REPORT_OF]: uid }, objects);
  return `${systemNamespace}/${name}`;
}

/** Returns the frozen, unrestricted report, or undefined if the Plan has not finished. @throws RenderStoreError */
export async function getPlanReport(client: KubeClient, { metadata, status }: Plan): Promise<PlanReport | undefined> {
  if (!status?.reportRef) return undefined;
  const [name = "", namespace = metadata.namespace ?? ""] = status.reportRef.split("/").reverse();
  const { objects: [object] } = await getRender(client, namespace, name);
  if (object?.kind === KIND && object.metadata.name === metadata.uid) return object["report"] as unknown as PlanReport;
  throw new RenderStoreError(
    "NotFound",
    `Render ${name} is not the report of Plan ${metadata.name}: create a new Plan`,
  );
}

/** Deletes the reports in the system namespace, except those of the Plans with the UIDs that `listUids` returns. */
export async function deleteAbandonedReports(
  client: KubeClient,
  systemNamespace: string,
  listUids: () => readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { items } = await client.list(RENDERS, { namespace: systemNamespace, labelSelector: REPORT_OF, signal });
  const uids = new Set(listUids());
  for (const { metadata: { name, labels = {} } } of items) {
    if (uids.has(labels[REPORT_OF]!)) continue;
    await ignoreNotFound(client.delete(RENDERS, { namespace: systemNamespace, name }, { signal }));
  }
}
