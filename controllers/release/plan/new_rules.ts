/** Finds the edits after which the cluster may reject a request that it accepts today. @module */
import { goesToHub } from "../../../shared/api/mod.ts";
import { equalJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { field, listField } from "../../../shared/cluster/deletion/mod.ts";
import { parseQuantity } from "../../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { findResource } from "../desired/items.ts";
import type { ObjectPreview } from "../preview/object_preview.ts";
import type { Edit } from "./diff.ts";
import { includesName, mayRevoke, type Request } from "./permissions.ts";
import type { ClusterContext } from "./cluster_context.ts";

const POD_KINDS = /^(Pod|Deployment|StatefulSet|DaemonSet|ReplicaSet|ReplicationController|Job|CronJob)$/;
const CLAIM_KINDS = /^(PersistentVolumeClaim|StatefulSet)$/;
const POLICY_ENGINES = /(^|\.)(kyverno\.io|gatekeeper\.sh|kubewarden\.io)\//;
/** The labels of a Namespace that are assumed to select no policy. */
const DESCRIPTIVE_LABEL = /^(helm\.sh|app\.kubernetes\.io|convoy\.kumodo\.io)\/|^pod-security.*\/(warn|audit)/;

/**
 * Reports the requests whose successful dry run proves nothing.
 * @param own the Release's own edits and objects
 */
export async function reportNewRules(
  ctx: ClusterContext,
  previews: readonly ObjectPreview[],
  creations: readonly ObjectPreview[],
  own: { edits: readonly Edit[]; objects: readonly Unstructured[] } = { edits: [], objects: [] },
): Promise<void> {
  const { release, target, peers, findings } = ctx;
  const requests = [...previews, ...creations].flatMap((preview) => {
    const operation = creations.includes(preview) ? "CREATE" : findOperation(preview);
    return operation && !preview.error && !preview.cause ? [[preview.key, operation] as const] : [];
  });
  if (requests.length === 0) return;
  const edits = [...own.edits, ...peers.listChanges()];
  const policies = [...own.objects, ...peers.listObjects()].filter(({ kind }) => kind.includes("AdmissionPolicy"));
  for (const [key, operation] of requests.filter(([{ group }]) => !goesToHub(release, group))) {
    const request = { ...key, operation, plural: (await findResource(target, key))?.plural ?? "" };
    for (const edit of edits) {
      const { kind, metadata: { name } } = (edit.to ?? edit.from)!;
      if (kind === key.kind && name === key.name) continue;
      const isRbac = /^(Cluster)?Role(Binding)?$/.test(kind);
      if (isRbac ? !await mayRevoke(ctx, edit, request) : !mayRestrict(edit, request, policies)) continue;
      findings.addNotChecked(key, `the dry run succeeds, but the change also affects ${kind} ${name}`);
      break;
    }
  }
}

function findOperation({ effect, live, desired }: ObjectPreview): Request["operation"] | undefined {
  if (effect === "Delete") return "DELETE";
  return desired && (live && effect !== "Recreate" ? "UPDATE" : "CREATE");
}

/** @param policies the admission policies and bindings that the planned Releases render */
export function mayRestrict({ from, to }: Edit, request: Request, policies: readonly Unstructured[]): boolean {
  if (!to) return false;
  const { kind, metadata: { name, namespace = request.namespace } } = to;
  const isBound = (binding: Unstructured): boolean => {
    const policy = policies.find(({ kind, metadata }) =>
      `${kind}Binding` === binding.kind && metadata.name === field(binding, "spec", "policyName")
    );
    return includesName(field(binding, "spec", "validationActions") ?? ["Deny"], "Deny") &&
      matches(field(binding, "spec", "matchResources"), request) &&
      matches(field(policy, "spec", "matchConstraints"), request);
  };
  if (kind === "Namespace") return name === request.namespace && hasNewLabel(from, to, request);
  if (kind.endsWith("WebhookConfiguration")) {
    const list = (object: unknown) => listField(object, "webhooks").map(({ clientConfig: _, ...webhook }) => webhook);
    return list(to).some((hook) => !list(from).some((old) => equalJson(old, hook)) && matches(hook, request));
  }
  if (from && equalJson(from.spec, to.spec) && equalJson(from.data, to.data)) return false;
  if (policies.some((one) => field(one, "spec", "paramRef", "name") === name && isBound(one))) return true;
  if (kind.endsWith("AdmissionPolicy")) return matches(field(to, "spec", "matchConstraints"), request);
  if (kind.endsWith("AdmissionPolicyBinding")) return isBound(to);
  if (POLICY_ENGINES.test(to.apiVersion)) return kind !== "Policy" || namespace === request.namespace;
  if (request.operation === "DELETE") return false;
  if (kind === "CustomResourceDefinition") return name === `${request.plural}.${request.group}`;
  if (namespace !== request.namespace) return false;
  if (kind === "LimitRange") return POD_KINDS.test(request.kind) || CLAIM_KINDS.test(request.kind);
  return kind === "ResourceQuota" && listLowered(from, to).some((resource) => isCounted(resource, request));
}

/** Evaluates a webhook or the match of a policy. A selector counts as matching unless it names another namespace. */
function matches(match: unknown, { group, plural, operation, namespace }: Request): boolean {
  const selected = field(match, "namespaceSelector", "matchLabels", "kubernetes.io/metadata.name");
  if (group === "admissionregistration.k8s.io" || (selected && namespace && selected !== namespace)) return false;
  const rules = [...listField(match, "rules"), ...listField(match, "resourceRules")];
  return rules.length === 0 ||
    rules.some(({ apiGroups, resources, operations }) =>
      includesName(apiGroups, group) && includesName(operations, operation) &&
      [plural, `${plural}/*`, "*/*"].some((name) => includesName(resources, name))
    );
}

function hasNewLabel(from: Unstructured | undefined, to: Unstructured, { kind, operation }: Request): boolean {
  const old = from?.metadata.labels ?? {};
  const labels = to.metadata.labels ?? {};
  return Object.keys({ ...old, ...labels }).some((key) => {
    if (old[key] === labels[key] || DESCRIPTIVE_LABEL.test(key)) return false;
    return !key.startsWith("pod-security.") ||
      (labels[key] !== "privileged" && POD_KINDS.test(kind) && operation !== "DELETE");
  });
}

function listLowered(from: Unstructured | undefined, to: Unstructured): string[] {
  const { hard, ...scopes } = (to.spec ?? {}) as JsonObject;
  const { hard: old, ...oldScopes } = (from?.spec ?? {}) as JsonObject;
  return Object.keys(hard ?? {}).filter((resource) =>
    !equalJson(scopes, oldScopes) ||
    (parseQuantity(field(hard, resource)) ?? 0) < (parseQuantity(field(old, resource)) ?? Infinity)
  );
}

function isCounted(resource: string, { kind, plural, operation }: Request): boolean {
  const name = resource.replace(/^count\//, "").split(".")[0];
  if (name === plural) return operation === "CREATE" || kind === "Service";
  if (/requests\.storage$|persistentvolumeclaims$/.test(resource)) return CLAIM_KINDS.test(kind);
  return /^(pods|replicasets|cpu|memory|requests|limits|ephemeral|hugepages)/.test(name!) && POD_KINDS.test(kind);
}
