/** Suspends a Flux object, and turns off the settings with which Flux would delete data when it resumes. @module */
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import type { Step, SwitchContext } from "../adapter.ts";
import { formatRecord, readRecord, SWITCH_RECORD } from "../record.ts";
import type { Connection } from "./connection.ts";
import { type FluxNode, type FluxObject, KUSTOMIZATION } from "./objects.ts";
import { FLUX_PRUNE } from "./deployed.ts";
import { type Change, inOrder, requestReconcile } from "./request.ts";

/** With `disabled`, a parent Kustomization neither applies nor prunes the object, and neither does a Release. */
export const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

/** The second marker remains while the way back lets a parent update the object. */
const MARKERS = { [RECONCILE]: "disabled", ...FLUX_PRUNE };

/** What the record keeps, as the merge patch that undoes the switch. It is empty in a record that a user has written. */
export type Restore = Change;

const SAFE_HELM_ACTION = {
  disableHooks: true,
  disableTakeOwnership: false,
  // This strategy never uninstalls or rolls back. Versions that lack it ignore it, and follow `remediation`.
  strategy: { name: "RetryOnFailure" },
  remediation: { retries: 0, remediateLastFailure: false },
};

function getSafeSettings({ kind, spec }: FluxObject): JsonObject {
  if (kind === KUSTOMIZATION.kind) {
    return { prune: false, force: false, ...spec.deletionPolicy !== undefined && { deletionPolicy: "Orphan" } };
  }
  return {
    install: SAFE_HELM_ACTION,
    upgrade: { ...SAFE_HELM_ACTION, force: false, cleanupOnFail: false, chartNameChangeStrategy: "InPlaceUpdate" },
    // Drift correction would apply the manifests in Helm's record, which may be older than the cluster.
    driftDetection: { mode: "disabled" },
  };
}

export function toResumed(live: FluxObject): Change {
  return { spec: { ...getSafeSettings(live), suspend: null } };
}

/** Ends when neither the object nor a parent that could revert the suspension is in an earlier reconciliation. */
export function suspend(
  flux: Connection,
  node: FluxNode,
  parents: FluxNode[],
  context: SwitchContext,
): Step["advance"] {
  const change = (live: FluxObject): Change => {
    const settings = getSafeSettings(live);
    const recorded = readRecord<Restore>(live)?.restore;
    const restore: Restore = recorded?.spec ? recorded : {
      annotations: invert(MARKERS, live.metadata.annotations ?? {}),
      spec: { ...invert(settings, live.spec), suspend: live.spec.suspend ?? null },
    };
    return {
      annotations: { [SWITCH_RECORD]: formatRecord(context, restore), ...MARKERS },
      spec: { ...settings, suspend: true },
    };
  };
  const own = requestReconcile(flux, node, { change });
  // The second call checks that the spec is still the one that was written.
  return inOrder(own, ...parents.map((parent) => requestReconcile(flux, parent)), own);
}

/** Returns the merge patch that undoes `patch`. */
function invert(patch: JsonObject, before: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(patch).map(([key, value]): [string, JsonValue] => {
      const old = getField(before, key);
      return [key, isObject(value) && isObject(old) ? invert(value, old) : old ?? null];
    }),
  );
}
