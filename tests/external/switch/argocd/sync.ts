/** Makes Argo CD deploy the newest commit, and reads its results. @module */
import {
  type Application as SwitchedApplication,
  APPLICATION_SETS,
  APPLICATIONS,
  isSkipped,
  REFRESH,
} from "../../../../cli/switch/argocd/application.ts";
import { getField, getItems, getString } from "../../../../shared/base/json_fields/mod.ts";
import { ignoreNotFound, type KubeClient, type KubeObject, type Resource } from "../../../../shared/kube/client/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { formatId, type RecordedApplication } from "../../../support/comparison/cases.ts";

export type Application = SwitchedApplication;

const REFRESH_SET = "argocd.argoproj.io/application-set-refresh";
const TIMEOUT = 900_000;

/**
 * Refreshes the ApplicationSets and Applications until that changes nothing. A sync that has failed is terminated
 * instead of being retried for minutes, as with `argocd app terminate-op`. A switched Application is left out.
 * @param isAffected selects the Applications to refresh, as a webhook would. Argo CD refreshes one whose spec changes
 */
export async function syncArgoCd(
  client: KubeClient,
  isAffected: (application: Application) => boolean = () => true,
): Promise<Record<string, RecordedApplication>> {
  const patch = (resource: Resource, { metadata }: KubeObject, body: object): Promise<unknown> =>
    ignoreNotFound(client.patch(resource, metadata, { type: "merge", body }));
  const read = async (): Promise<{ sets: KubeObject[]; applications: Application[] }> => ({
    sets: (await client.list(APPLICATION_SETS)).items,
    applications: (await client.list<Application>(APPLICATIONS)).items.filter((one) => !isSkipped(one)),
  });
  const readIdle = async (): ReturnType<typeof read> => {
    const state = await read();
    for (const application of state.applications.filter(isRetryingInVain)) {
      const { resourceVersion } = application.metadata;
      const status = { operationState: { phase: "Terminating" } };
      await patch(APPLICATIONS, application, { metadata: { resourceVersion }, status });
    }
    const busy = [...state.sets.filter(isSetBusy), ...state.applications.filter(isBusy)];
    if (busy.length === 0) return state;
    throw new Error(
      busy.map((one) => `${one.metadata.name}: ${getString(one, "status", "operationState", "message")}`).join(),
    );
  };
  let { sets, applications } = await read();
  const summarize = (): string =>
    JSON.stringify(
      [...sets, ...applications].map((
        one,
      ) => [one.metadata.uid, getField(one, "spec"), getField(one, "status", "operationState", "startedAt")]),
    );
  const readStart = (one: Application): string => `${one.metadata.uid} ${one.status?.operationState?.startedAt}`;
  const starts = new Set(applications.map(readStart));
  for (let before = ""; before !== summarize();) {
    before = summarize();
    for (const set of sets) {
      // The annotation stays after an error, so the old error is removed to recognize a new one.
      await ignoreNotFound(client.patch(APPLICATION_SETS, set.metadata, {
        type: "merge",
        body: { status: { conditions: null } },
      }, { subresource: "status" }));
      await patch(APPLICATION_SETS, set, { metadata: { annotations: { [REFRESH_SET]: crypto.randomUUID() } } });
    }
    // Right after a sync, the status can still be that of the comparison before it.
    for (const application of applications.filter((one) => isAffected(one) || !starts.has(readStart(one)))) {
      await patch(APPLICATIONS, application, { metadata: { annotations: { [REFRESH]: "normal" } } });
    }
    ({ sets, applications } = await eventually(readIdle, { on: "Argo CD", timeout: TIMEOUT, every: 500 }));
  }
  const format = (kind: string, { metadata }: KubeObject): string => formatId(kind, metadata.namespace, metadata.name);
  return Object.fromEntries([
    ...sets.map((set) => [format("ApplicationSet", set), describe([], findSetError(set))]),
    ...applications.map((one) => [format("Application", one), readResult(one)]),
  ]);
}

export function readResult(application: Application): RecordedApplication {
  return describe(listRendered(application), findRefusal(application));
}

function describe(objects: string[], refusal: string | undefined): RecordedApplication {
  return { objects: objects.sort(), ...refusal && { refusal } };
}

/** Ignores a sync that lost the race with another Application to create a namespace, because its retry succeeds. */
function isRetryingInVain({ status }: Application): boolean {
  if (/namespaces "[^"]+" already exists/.test(status?.operationState?.message ?? "")) return false;
  return status?.operationState?.phase === "Running" && Boolean(getField(status.operationState, "retryCount"));
}

function isBusy({ metadata, operation, spec, status }: Application): boolean {
  const isRunning = ["Running", "Terminating"].includes(status?.operationState?.phase ?? "");
  const isInvalid = status?.conditions?.some(({ type }) => type === "InvalidSpecError");
  const compared = getField(status, "sync", "comparedTo", "source");
  const isStale = !status?.sync ||
    !isInvalid && spec.source && JSON.stringify(compared) !== JSON.stringify(spec.source);
  return Boolean(metadata.annotations?.[REFRESH] || metadata.deletionTimestamp || operation || isRunning || isStale);
}

function isSetBusy(set: KubeObject): boolean {
  return Boolean(set.metadata.deletionTimestamp || set.metadata.annotations?.[REFRESH_SET] && !findSetError(set));
}

function findSetError(set: KubeObject): string | undefined {
  const error = getItems(set, "status", "conditions").find((one) =>
    one.type === "ErrorOccurred" && one.status === "True"
  );
  return error && getString(error, "message");
}

function listRendered({ status }: Application): string[] {
  return (status?.resources ?? []).filter(({ hook, requiresPruning }) => !hook && !requiresPruning)
    .map(({ kind, namespace, name }) => formatId(kind, namespace, name));
}

function findRefusal({ status }: Application): string | undefined {
  const error = status?.conditions?.find(({ type }) => ["ComparisonError", "InvalidSpecError"].includes(type));
  if (error || status?.sync?.status === "Synced" || status?.operationState?.phase === "Succeeded") {
    return error?.message;
  }
  const failed = getItems(status?.operationState, "syncResult", "resources").filter((one) =>
    one.status === "SyncFailed"
  );
  return failed.map((one) => getString(one, "message")).sort().join("; ") || status?.operationState?.message;
}
