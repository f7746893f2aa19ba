/** Makes Flux deploy the newest commit, and reads its results. @module */
import { getField, getItems, getString } from "../../../shared/base/json_fields/mod.ts";
import { ignoreNotFound, type KubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { formatId, type RecordedApplication } from "../../support/comparison/cases.ts";
import { listObjects } from "../../support/comparison/cluster_state.ts";
import { FLUX_REPOSITORIES, HELM_RELEASES, KUSTOMIZATIONS } from "./flux_resources.ts";

const REQUESTED_AT = "reconcile.fluxcd.io/requestedAt";

/** Reconciles the sources, the Kustomizations and the HelmReleases until that changes nothing. */
export async function syncFlux(client: KubeClient): Promise<Record<string, RecordedApplication>> {
  let results = "unknown";
  for (let before = ""; before !== results;) {
    before = results;
    results = "";
    for (const resource of [FLUX_REPOSITORIES, KUSTOMIZATIONS, HELM_RELEASES]) {
      const token = crypto.randomUUID();
      const items = await eventually(async () => {
        const { items } = await client.list(resource);
        const busy = items.filter((one) =>
          one.metadata.deletionTimestamp ||
          !getField(one, "spec", "suspend") && getString(one, "status", "lastHandledReconcileAt") !== token
        );
        const isRequested = ({ metadata }: KubeObject): boolean => metadata.annotations?.[REQUESTED_AT] === token;
        const isReconciling = items.some((one) => findReady(one)?.status === "Unknown") ||
          busy.some((one) => isRequested(one) && !one.metadata.deletionTimestamp);
        if (isReconciling) return undefined;
        // An object is not ready during its reconcile, and Flux then refuses its dependents. So request one at a time.
        const next = busy.find((one) => !isRequested(one));
        if (next) {
          const body = { metadata: { annotations: { [REQUESTED_AT]: token } } };
          await ignoreNotFound(client.patch(resource, next.metadata, { type: "merge", body }));
        }
        return busy.length === 0 ? items : undefined;
      }, { on: `Flux's ${resource.plural}`, timeout: 300_000, every: 100 });
      results += JSON.stringify(
        items.map((
          one,
        ) => [
          one.metadata.uid,
          one.metadata.generation,
          findReady(one)?.reason,
          getField(one, "status", "lastAppliedRevision"),
        ]),
      );
    }
  }
  const objects = [...await listObjects(client)];
  const listInstalled = ({ metadata }: KubeObject): string[] =>
    objects.filter(([, { metadata: { annotations = {} } }]) =>
      annotations["meta.helm.sh/release-name"] === metadata.name &&
      annotations["meta.helm.sh/release-namespace"] === metadata.namespace
    ).map(([id]) => id);
  const applications = objects.filter(([, { kind }]) => kind === KUSTOMIZATIONS.kind || kind === HELM_RELEASES.kind);
  return Object.fromEntries(applications.map(([id, one]) => {
    const ready = findReady(one);
    const own = one.kind === HELM_RELEASES.kind ? listInstalled(one) : listInventory(one);
    return [id, { objects: own.sort(), ...ready?.status === "False" && { refusal: getString(ready, "message") } }];
  }));
}

function findReady(object: KubeObject): Record<string, unknown> | undefined {
  return getItems(object, "status", "conditions").find(({ type }) => type === "Ready");
}

function listInventory(kustomization: KubeObject): string[] {
  return getItems(kustomization, "status", "inventory", "entries").map((entry) => {
    const [namespace, name, _group, kind] = getString(entry, "id").replaceAll("__", (text, index, id) =>
      // Two underscores are an empty group before the kind, and otherwise a colon in the name.
      id.indexOf("_", index + 2) < 0 ? text : ":").split("_");
    return formatId(kind!, namespace, name!);
  });
}
