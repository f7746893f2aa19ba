/** Admits writes to Convoy's objects, and returns warnings when they are created, updated or deleted. @module */
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { warnAboutUnpinnedValues } from "./sets/unpinned_values.ts";
import { describePausedUninstall, GROUP, isDeletionPaused, type Release } from "../../../shared/api/mod.ts";
import { kindDefinitions } from "../kinds.ts";
import { type Logger, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { NamespaceLimits } from "../../../shared/role/mod.ts";
import type { AdmissionRequest, ApiServerOptions, Authorizer, DeletionNotice } from "../../generic/mod.ts";
import { follow } from "../../storage/mod.ts";
import { attributeRequests } from "./attribution.ts";
import { recordChanges } from "./changes.ts";
import { isNewlyApplied, warnAboutDroppedNulls } from "./dropped_nulls.ts";
import { admitFreeze, type FreezeDeps } from "./freeze.ts";
import { warnAboutGrants } from "./grants.ts";
import { listHubPermissions } from "./hub_access.ts";
import { admitInCluster } from "./in_cluster.ts";
import { requirePermissions } from "./permissions.ts";
import { admitNewPlan, attributePlan } from "./plans/plan.ts";
import { listCommentPermissions } from "./plans/plan_comments.ts";
import { Quotas } from "./quotas.ts";
import { preserveRateLimit } from "./rate_limit.ts";
import { describePauses, describeRequests } from "./request_events.ts";
import { listSecretPermissions } from "./secret_access.ts";
import { checkReference, type HostReader, listReferences } from "./references.ts";
import { ReleaseIndex, toIndexedRelease } from "./release_index.ts";
import { checkSetMember } from "./sets/set_member.ts";
import { describeSetRequests, voidPinnedApprovals } from "./sets/set_requests.ts";
import { checkSourceHost } from "./source_hosts.ts";
import { limitEarlierSyncRequest } from "./sync_policy.ts";
import { explainUnknown, suggestEnumValues } from "./unknown_fields.ts";
import { checkDefaultRollback } from "./default_rollback.ts";
import { enableExpressions } from "./sets/set_expressions.ts";

interface Admission extends Required<Pick<ApiServerOptions, "admit" | "onDeleted" | "explainUnknown">> {
  close(): Promise<void>;
}

interface AdmissionOptions extends FreezeDeps {
  logger: Logger;
  /** Decides on the permissions that some fields need. If unset, every user has them. */
  authorizer?: Authorizer;
  /** Reads Secrets and ConfigMaps in aggregated mode. */
  readFromHost?: HostReader | undefined;
  namespaceLimits?: NamespaceLimits | undefined;
}

const MAX_LISTED_RELEASES = 3;
/** Deleting an object of these kinds returns a warning if Releases still reference it. */
const REFERENCED_KINDS = new Set(["Cluster", "GitRepository", "HelmRegistry", "OCIRegistry"]);

/**
 * Starts indexing Releases and returns the admission hooks.
 * @throws Error if storage cannot be read
 */
export async function openAdmission(
  options: AdmissionOptions,
): Promise<Admission> {
  const { storage, clock, logger, readFromHost, authorizer } = options;
  const quotas = new Quotas(storage, options.namespaceLimits);
  const index = new ReleaseIndex();
  const stop = await follow({ storage, prefix: `/${GROUP}/releases/`, follower: index, clock, logger });
  const schemas = new Map(kindDefinitions().map((kind) => [kind.kind, kind.versions[0]!.schema]));

  async function checkReferences(
    object: JsonObject,
    old: JsonObject | undefined,
    request: AdmissionRequest,
  ): Promise<void> {
    const { kind, namespace = "", warnOnSuccess } = request;
    for (const reference of listReferences(kind, object)) {
      const warning = await checkReference(storage, namespace, reference, readFromHost);
      if (warning !== undefined) warnOnSuccess?.(warning);
    }
    if (kind === "Cluster" && old && connectionChanged(object, old)) {
      const { count } = index.findReferrers(namespace, kind, getName(object), 0);
      if (count > 0) {
        warnOnSuccess?.(
          `spec: ${formatReferenceCount(count)} this Cluster. If it now points to a different cluster, ` +
            "the objects on the previous cluster will not be pruned.",
        );
      }
    }
    if (kind === "ReleaseSet") warnAboutUnpinnedValues(object, old).forEach((warning) => warnOnSuccess?.(warning));
    if (kind !== "Release") return;
    for (const warning of await warnAboutGrants(storage, namespace, object)) warnOnSuccess?.(warning);
    const entry = toIndexedRelease(object, namespace);
    const duplicate = entry && index.findDuplicate(entry);
    if (duplicate !== undefined) {
      warnOnSuccess?.(
        `spec.source: Release "${duplicate}" has the same cluster, source, path and target namespace. ` +
          "If both render an object, the Release that applied it first owns it until that Release is deleted. " +
          "To rename a chart's Release, " +
          `keep its spec.render.helm.releaseName ("${duplicate}" if unset), or the chart is installed a second time, without the existing data`,
      );
    }
  }

  return {
    explainUnknown,
    async admit(object, old, request) {
      const { group, kind, subresource, user } = request;
      if (group !== GROUP || subresource === "status") return;
      if (kind === "ReleaseSet") enableExpressions(object, old);
      // An approval has been authorized, and records its own user. Only its time differs from a spent one of the same revision.
      const isAttributed = subresource || request.action === "approve";
      await requirePermissions(authorizer, object, request, [
        ...isAttributed ? [] : attributeRequests(kind, object, old, { by: user.name, at: rfc3339(clock.now()) }),
        ...await admitFreeze(options, object, old, request),
        ...kind === "Cluster" ? admitInCluster(object, old, request) : [],
        ...kind === "Release" ? listHubPermissions(object, old, request) : [],
        ...kind === "Plan" ? attributePlan(object, old, user) : [],
        ...kind === "Notification" ? listCommentPermissions(object, old) : [],
        ...listSecretPermissions(kind, object, old),
        ...quotas.admit(object, old, request),
      ]);
      checkSourceHost(options.namespaceLimits, object, old, request);
      if (kind === "Plan" && !old) await admitNewPlan(storage, object, request);
      if (kind === "Release" && old) await checkSetMember(storage, object, old, request);
      if (old) await checkDefaultRollback(options, object, old, request);
      if (kind === "ReleaseSet") voidPinnedApprovals(object, old);
      const changes = await recordChanges(object, old, request, authorizer, rfc3339(clock.now()));
      if (options.recordEvent) {
        const events = [
          ...kind === "Release" ? [...describeRequests(object, old, request), ...describePauses(changes)] : [],
          ...kind === "ReleaseSet" ? describeSetRequests(object, old, user.name) : [],
        ];
        for (const { reason, message } of events) {
          request.onStored?.((stored) => options.recordEvent!(stored as unknown as Release, reason, message));
        }
      }
      if (subresource) return;
      if (kind === "Release" && old) limitEarlierSyncRequest(object, old, request);
      if (kind === "Cluster") preserveRateLimit(object, old, request);
      const schema = schemas.get(request.kind);
      // A dropped null leaves the spec unchanged.
      if (!old || request.fieldManager === "kubectl-client-side-apply" || isNewlyApplied(object, old)) {
        for (const warning of warnAboutDroppedNulls(object, schema)) request.warnOnSuccess?.(warning);
      }
      if (old && equalJson(object["spec"], old["spec"])) return;
      const spec: JsonValue | undefined = object["spec"];
      if (schema?.properties?.["spec"]) {
        for (const hint of suggestEnumValues(schema.properties["spec"], spec, "spec")) request.warn?.(hint);
      }
      try {
        await checkReferences(object, old, request);
      } catch (error) {
        // Warnings are best effort and must not block the write. If storage is down, the write reports that itself.
        logger.error("Cannot check the object's references during admission", error, { kind: request.kind });
      }
    },
    onDeleted(object: JsonObject, notice: DeletionNotice) {
      const release = object as unknown as Release;
      if (
        notice.group === GROUP && notice.kind === "Release" && isDeletionPaused(release) && release.status?.renderRef
      ) {
        notice.warn(`spec.suspend: nothing is uninstalled while ${describePausedUninstall(release)}`);
      }
      if (notice.group !== GROUP || !REFERENCED_KINDS.has(notice.kind)) return;
      const name = getName(object);
      const { count, names } = index.findReferrers(notice.namespace, notice.kind, name, MAX_LISTED_RELEASES);
      if (count === 0) return;
      const list = names.join(", ") + (count > names.length ? ", ..." : "");
      const consequence = notice.removed
        ? "applied objects are preserved but no longer receive updates"
        // A Release cannot change its Cluster.
        : `deletion is blocked until they are deleted${notice.kind === "Cluster" ? "" : " or use another source"}`;
      notice.warn(`${formatReferenceCount(count)} this ${notice.kind} (${list}): ${consequence}`);
    },
    close: () => Promise.resolve(stop()),
  };
}

function formatReferenceCount(count: number): string {
  return count === 1 ? "1 Release references" : `${count} Releases reference`;
}

function getName(object: JsonObject): string {
  return String((object["metadata"] as JsonObject)["name"]);
}

/** Reports whether a Cluster's connection settings changed. Changes inside the kubeconfig Secret are not detected. */
function connectionChanged(cluster: JsonObject, old: JsonObject): boolean {
  const connection = ({ spec }: JsonObject) =>
    isObject(spec) ? [spec["kubeconfigSecretRef"] ?? null, spec["inCluster"] ?? false] : [];
  return !equalJson(connection(cluster), connection(old));
}
