/** The kinds that a standalone server serves. @module */
import { asRecord } from "../shared/base/json_fields/mod.ts";
import { DELETION_POLICY_ANNOTATION } from "../shared/api/mod.ts";
import { kindDefinitions } from "./convoy/mod.ts";
import { builtinKinds } from "./builtin/mod.ts";
import type { ActionHandler, KindDefinition, ReadHandler } from "./generic/mod.ts";
import { releaseActions, releaseSetActions } from "./convoy/actions/mod.ts";
import { createValidator, erasePlanFiles } from "./convoy/admission/mod.ts";
import { EVENT_TTL_SECONDS } from "./maintenance/expire_events.ts";
import { initialNamespaces } from "./maintenance/namespaces.ts";

/** `group/Kind` of the built-in kinds that Convoy's own loops need. */
const BUILTIN = new Set([
  "/Namespace",
  "/Secret",
  "/ConfigMap",
  "/Event",
  "events.k8s.io/Event",
  "/ServiceAccount",
  "coordination.k8s.io/Lease",
  "rbac.authorization.k8s.io/Role",
  "rbac.authorization.k8s.io/RoleBinding",
  "rbac.authorization.k8s.io/ClusterRole",
  "rbac.authorization.k8s.io/ClusterRoleBinding",
]);

/** Kinds deleted last from a terminating namespace, because Releases need them to clean up their target clusters. */
const DELETED_LAST = new Set(["Secret", "Cluster", "Grant", "ReleaseInventory", "Render"]);

const STRATEGIES: Record<string, KindDefinition["strategy"]> = {
  Plan: { allocate: erasePlanFiles },
  Release: {
    orphan(release) {
      const metadata = asRecord(release["metadata"]);
      metadata["annotations"] = { ...asRecord(metadata["annotations"]), [DELETION_POLICY_ANNOTATION]: "Orphan" };
    },
  },
};

/**
 * Returns Convoy's kinds with their subresources, and the built-in kinds that Convoy needs.
 * @param token handles the `serviceaccounts/token` subresource
 * @param reads handle the read-only subresources of each kind
 */
export function servedKinds(
  token?: ActionHandler,
  reads: Partial<Record<"Release" | "ReleaseSet" | "Plan", Readonly<Record<string, ReadHandler>>>> = {},
  systemNamespace?: string,
  eventTtlSeconds = EVENT_TTL_SECONDS,
): KindDefinition[] {
  const convoyKinds = kindDefinitions().map((kind) => {
    const validate = createValidator(kind.kind);
    return {
      ...kind,
      ...(validate ? { strategy: { validate, ...STRATEGIES[kind.kind] } } : {}),
      ...(kind.kind === "Release" ? { actions: releaseActions, reads: reads.Release ?? {} } : {}),
      ...(kind.kind === "ReleaseSet" ? { actions: releaseSetActions, reads: reads.ReleaseSet ?? {} } : {}),
      ...(kind.kind === "Plan" ? { reads: reads.Plan ?? {} } : {}),
    };
  });
  const builtin = builtinKinds(({ group, kind }) => BUILTIN.has(`${group}/${kind}`));
  const customize = (kind: KindDefinition): KindDefinition => {
    if (kind.kind === "Namespace") return { ...kind, undeletable: initialNamespaces(systemNamespace) };
    if (kind.kind === "Event") return { ...kind, ttlSeconds: eventTtlSeconds };
    return token && kind.kind === "ServiceAccount" ? { ...kind, actions: { token } } : kind;
  };
  return [...builtin.map(customize), ...convoyKinds].map((kind) => ({
    ...kind,
    deleteLast: DELETED_LAST.has(kind.kind),
  }));
}
