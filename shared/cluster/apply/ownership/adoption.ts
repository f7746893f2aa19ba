/** Decides which fields Convoy takes over from other field managers. @module */
import type { Release } from "../../../api/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import type { ManagedFieldsEntry, Unstructured } from "../../../kube/client/mod.ts";
import { BEFORE_FIRST_APPLY, FieldSet } from "../../../kube/ssa/mod.ts";
import { getOwner } from "../../target/mod.ts";
import { sharesObject } from "../common/annotations.ts";
import { FALLBACK_MANAGER, isOwnEntry, parseEntryFields } from "../common/manager.ts";
import { isSecret } from "../../../masking/mod.ts";

export interface Adoption {
  /** Returns the entry's fields that become Convoy's, so that an apply removes those that the manifest lacks. */
  adoptedFields(entry: ManagedFieldsEntry): FieldSet | undefined;
  /** Whether a field that the entry shares with Convoy is removed when the manifest drops it. */
  yieldsSharedFields(entry: ManagedFieldsEntry): boolean;
}

const HELM_MANAGERS = ["helm", "helm-controller"];
const GITOPS_MANAGERS = [
  "kustomize-controller",
  "helm-controller",
  "argocd-controller",
  "argocd-application-controller",
];
const LAST_APPLIED = ["f:metadata", "f:annotations", "f:kubectl.kubernetes.io/last-applied-configuration"];

/** Returns the adoption rules from `spec.adoptManagers`, or the defaults if it is unset. */
export function resolveAdoption(release: Release, desired: Unstructured, live: Unstructured): Adoption {
  const configured = release.spec.adoptManagers;
  const isShared = sharesObject(desired, live);
  const isTakeover = getOwner(live) === undefined;
  return {
    adoptedFields(entry) {
      const { manager = "" } = entry;
      if (manager === FALLBACK_MANAGER) return parseEntryFields(entry);
      if (entry.subresource || isOwnEntry(entry) || isShared) return undefined;
      if (configured) return configured.includes(manager) ? parseEntryFields(entry) : undefined;
      if (!isAlwaysAdopted(entry) && !(isTakeover && isAdoptedAtTakeover(entry))) return undefined;
      const fields = parseEntryFields(entry)?.recursiveDifference(retainedFields(manager, desired, live));
      return fields?.empty ? undefined : fields;
    },
    yieldsSharedFields({ manager = "", operation, subresource }) {
      if (subresource || isShared || configured?.length === 0) return false;
      return GITOPS_MANAGERS.includes(manager) || manager === BEFORE_FIRST_APPLY ||
        operation === "Update" && /^kubectl(-|$)/.test(manager);
    },
  };
}

function isAlwaysAdopted(entry: ManagedFieldsEntry): boolean {
  const { manager, operation } = entry;
  // Before 1.19, every kubectl command used the manager `kubectl`. The annotation identifies a client-side apply.
  return manager === "helm" || manager === "kubectl-client-side-apply" ||
    manager === "kubectl" && operation === "Update" && parseEntryFields(entry)?.has(LAST_APPLIED) === true;
}

/** Whether the manager is adopted only at takeover. Fields that it adds later may be deliberate and in use. */
function isAdoptedAtTakeover({ manager = "", operation }: ManagedFieldsEntry): boolean {
  return GITOPS_MANAGERS.includes(manager) ||
    operation === "Apply" && (manager === "kubectl" || manager === "kubectl-last-applied");
}

/** The fields that an adopted manager keeps. */
function retainedFields(manager: string, desired: Unstructured, live: Unstructured): FieldSet {
  const retained = new FieldSet();
  // Flux and Argo CD use the same managers to write the finalizers and status of their own custom resources.
  if (GITOPS_MANAGERS.includes(manager)) {
    retained.insert(["f:metadata", "f:finalizers"]);
    retained.insert(["f:status"]);
  }
  // Leave a Namespace's `name` label with Helm's field manager, so that the apply does not remove it. Helm adds this
  // label when it creates the namespace of a release, and a NetworkPolicy may select by it.
  if (live.kind === "Namespace" && HELM_MANAGERS.includes(manager) && desired.metadata.labels?.name === undefined) {
    retained.insert(["f:metadata", "f:labels", "f:name"]);
  }
  // Users add credentials with `kubectl apply`, and the Secret may hold the only copy. Helm's keys came from the chart.
  if (isSecret(desired) && !HELM_MANAGERS.includes(manager)) {
    const rendered = isObject(desired.data) ? desired.data : {};
    for (const key of Object.keys(live.data ?? {})) if (!rendered[key]) retained.insert(["f:data", `f:${key}`]);
  }
  return retained;
}
