/** Finds the edits after which the cluster may reject a request that it accepts today. @module */
import { goesToHub, GROUP, matchesLabels } from "../../../../shared/api/mod.ts";
import { equalJson, type JsonObject } from "../../../../shared/base/json/mod.ts";
import { parseQuantity } from "../../../../shared/cluster/drift/mod.ts";
import {
  DiscoveryError,
  isKubeMessage,
  parseApiVersion,
  StatusError,
  type Unstructured,
} from "../../../../shared/kube/client/mod.ts";
import type { Uses } from "../../../../shared/release/context.ts";
import { findResource } from "../../../../shared/release/desired/mod.ts";
import type { ObjectPreview } from "../../../../shared/release/preview/object_preview.ts";
import type { Edit } from "../diff.ts";
import { includesName, mayRevoke, type Request } from "./permissions.ts";
import type { ClusterContext } from "./cluster_context.ts";
import { getField, getItems } from "../../../../shared/base/json_fields/mod.ts";
import { type Target, unconfined } from "../../../../shared/cluster/target/mod.ts";
import { isTransient } from "../../../../shared/release/changes/live.ts";

interface ParamRef {
  name?: string;
  namespace?: string;
  selector?: Parameters<typeof matchesLabels>[0];
}

const POD_KINDS = /^(Pod|Deployment|StatefulSet|DaemonSet|ReplicaSet|ReplicationController|Job|CronJob)$/;
const CLAIM_KINDS = /^(PersistentVolumeClaim|StatefulSet)$/;
const POLICY_ENGINES = /(^|\.)(kyverno\.io|gatekeeper\.sh|kubewarden\.io)\//;
/** The labels of a Namespace that are assumed to select no policy. */
const DESCRIPTIVE_LABEL = /^(helm\.sh|app\.kubernetes\.io|convoy\.kumodo\.io)\/|^pod-security.*\/(warn|audit)/;
const UNKNOWN_POLICIES = "the dry run succeeds, but the change may edit a parameter of an admission policy, and the " +
  "policies cannot be listed: the Cluster's user needs permission to list validating and mutating admission policies and bindings";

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
  const planned = [...own.objects, ...peers.listObjects()].filter(({ kind }) => kind.includes("AdmissionPolicy"));
  let live: Awaited<ReturnType<typeof readLivePolicies>> | undefined;
  let policies = planned;
  for (const [key, operation] of requests.filter(([{ group }]) => !goesToHub(release, group))) {
    const request = { ...key, operation, plural: (await findResource(target, key))?.plural ?? "" };
    const pod: Request = { ...key, group: "", kind: "Pod", plural: "pods", operation: "CREATE" };
    const caused = POD_KINDS.test(key.kind) && operation !== "DELETE" ? [request, pod] : [request];
    for (const edit of edits) {
      const { apiVersion, kind, metadata: { name, namespace } } = (edit.to ?? edit.from)!;
      const isSelf = kind === key.kind && name === key.name &&
        (!namespace || !key.namespace || namespace === key.namespace);
      if (isSelf || parseApiVersion(apiVersion).group === GROUP) continue;
      if (!live) {
        live = await readLivePolicies(ctx);
        if (typeof live !== "string") policies = [...planned, ...live];
      }
      const isRbac = /^(Cluster)?Role(Binding)?$/.test(kind);
      if (caused.some((one) => mayRestrict(edit, one, policies)) || (isRbac && await mayRevoke(ctx, edit, request))) {
        findings.addGap(
          "Limitation",
          key,
          `the dry run succeeds, but the change also affects ${kind} ${name}, which may then reject it`,
        );
        break;
      }
      // An object of any kind can be a parameter.
      if (typeof live === "string") {
        return findings.addGap(live === "Denied" ? "Limitation" : live, undefined, UNKNOWN_POLICIES);
      }
    }
  }
}

/** Returns the edited objects. A new version label, which a chart puts on all of its objects, resolves no rejection. */
export function listEffectiveEdits(edits: readonly Edit[]): Unstructured[] {
  const strip = (
    { metadata: { labels, ...metadata }, ...object }: Unstructured,
  ): unknown => [object, metadata, Object.entries(labels ?? {}).filter(([key]) => !DESCRIPTIVE_LABEL.test(key))];
  return edits.filter(({ from, to }) => !from || !to || !equalJson(strip(from), strip(to))).map(({ from, to }) =>
    (to ?? from)!
  );
}

/** Returns how an edit of a policy's parameter may resolve the policy's rejection of the object, if one may. */
export async function findEditedParameter(
  ctx: Uses<"target" | "signal">,
  { key, cause }: ObjectPreview,
  edits: readonly Unstructured[],
): Promise<string | undefined> {
  const others = edits.filter(({ kind, metadata }) => kind !== key.kind || metadata.name !== key.name);
  if (!(cause instanceof StatusError && isKubeMessage(cause.message, "FromPolicy")) || others.length === 0) {
    return undefined;
  }
  const policies = await readLivePolicies(ctx);
  if (typeof policies === "string") {
    return "the change may edit a parameter of the admission policy, and the policies cannot be listed";
  }
  const plural = (await findResource(ctx.target, key))?.plural ?? "";
  const requests = (["CREATE", "UPDATE", "DELETE"] as const).map((operation) => ({ ...key, operation, plural }));
  const found = others.find((object) => requests.some((request) => isParameter(object, request, policies)));
  return found && `the change also affects ${found.kind} ${found.metadata.name}`;
}

function findOperation({ effect, live, desired }: ObjectPreview): Request["operation"] | undefined {
  if (effect === "Delete") return "DELETE";
  return desired && (live && effect !== "Recreate" ? "UPDATE" : "CREATE");
}

/** @param policies the admission policies and bindings that exist, or that the planned Releases render */
export function mayRestrict({ from, to }: Edit, request: Request, policies: readonly Unstructured[]): boolean {
  if ([from, to].some((object) => object && isParameter(object, request, policies))) return true;
  if (!to) return false;
  const { kind, metadata: { name, namespace = request.namespace } } = to;
  if (kind === "Namespace") return name === request.namespace && hasNewLabel(from, to, request);
  if (kind.endsWith("WebhookConfiguration")) {
    const list = (object: unknown) => getItems(object, "webhooks").map(({ clientConfig: _, ...webhook }) => webhook);
    return list(to).some((hook) => !list(from).some((old) => equalJson(old, hook)) && matches(hook, request));
  }
  if (from && equalJson(from.spec, to.spec) && equalJson(from.data, to.data)) return false;
  if (kind.endsWith("AdmissionPolicy")) return matches(getField(to, "spec", "matchConstraints"), request);
  if (kind.endsWith("AdmissionPolicyBinding")) {
    const bound = findPolicies(to, policies);
    return (bound.length > 0 ? bound : [undefined]).some((policy) => isEnforced(to, policy, request));
  }
  if (POLICY_ENGINES.test(to.apiVersion)) return kind !== "Policy" || namespace === request.namespace;
  if (request.operation === "DELETE") return false;
  if (kind === "CustomResourceDefinition") return name === `${request.plural}.${request.group}`;
  if (namespace !== request.namespace) return false;
  if (kind === "LimitRange") return POD_KINDS.test(request.kind) || CLAIM_KINDS.test(request.kind);
  return kind === "ResourceQuota" && listLowered(from, to).some((resource) => isCounted(resource, request));
}

/** A policy that the change edits is listed in both versions. */
function findPolicies(binding: Unstructured, policies: readonly Unstructured[]): Unstructured[] {
  return policies.filter(({ kind, metadata }) =>
    `${kind}Binding` === binding.kind && metadata.name === getField(binding, "spec", "policyName")
  );
}

function isEnforced(binding: Unstructured, policy: Unstructured | undefined, request: Request): boolean {
  return includesName(getField(binding, "spec", "validationActions") ?? ["Deny"], "Deny") &&
    matches(getField(binding, "spec", "matchResources"), request) &&
    matches(getField(policy, "spec", "matchConstraints"), request);
}

/** Whether a policy that covers the request reads the object through a `paramRef`. */
function isParameter(object: Unstructured, request: Request, policies: readonly Unstructured[]): boolean {
  const { name, namespace, labels } = object.metadata;
  const hasKind = (policy: Unstructured): boolean =>
    getField(policy, "spec", "paramKind", "kind") === object.kind &&
    parseApiVersion(`${getField(policy, "spec", "paramKind", "apiVersion")}`).group ===
      parseApiVersion(object.apiVersion).group;
  return policies.some((binding) => {
    const ref = getField(binding, "spec", "paramRef") as ParamRef | undefined;
    if (!ref || (ref.name ? ref.name !== name : !matchesLabels(ref.selector ?? {}, labels ?? {}))) return false;
    if (namespace && namespace !== (ref.namespace || request.namespace || namespace)) return false;
    return findPolicies(binding, policies).some((policy) => hasKind(policy) && isEnforced(binding, policy, request));
  });
}

/** Evaluates a webhook or the match of a policy. A selector counts as matching unless it names another namespace. */
function matches(match: unknown, { group, plural, operation, namespace }: Request): boolean {
  const selected = getField(match, "namespaceSelector", "matchLabels", "kubernetes.io/metadata.name");
  if (group === "admissionregistration.k8s.io" || (selected && namespace && selected !== namespace)) return false;
  const rules = [...getItems(match, "rules"), ...getItems(match, "resourceRules")];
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
    (parseQuantity(getField(hard, resource)) ?? 0) < (parseQuantity(getField(old, resource)) ?? Infinity)
  );
}

function isCounted(resource: string, { kind, plural, operation }: Request): boolean {
  const name = resource.replace(/^count\//, "").split(".")[0];
  if (name === plural) return operation === "CREATE" || kind === "Service";
  if (/requests\.storage$|persistentvolumeclaims$/.test(resource)) return CLAIM_KINDS.test(kind);
  return /^(pods|replicasets|cpu|memory|requests|limits|ephemeral|hugepages)/.test(name!) && POD_KINDS.test(kind);
}

type LivePolicies = readonly Unstructured[] | "Denied" | "Unavailable";

/** By the signal of the plan, and then by Cluster. */
const cache = new WeakMap<AbortSignal, Map<string, Promise<LivePolicies>>>();

/** Uses the Cluster's own credentials, so the result must not be shown. Sends at most four requests. */
function readLivePolicies({ target, signal }: Uses<"target" | "signal">): Promise<LivePolicies> {
  const byCluster = cache.getOrInsertComputed(signal, () => new Map<string, Promise<LivePolicies>>());
  return byCluster.getOrInsertComputed(target.key, () => listPolicies(unconfined(target), signal));
}

async function listPolicies(target: Target, signal: AbortSignal): Promise<LivePolicies> {
  const list = async (kind: string): Promise<Unstructured[]> => {
    const resource = await target.resourceFor({ group: "admissionregistration.k8s.io", kind });
    const items = resource ? (await target.client.list<Unstructured>(resource, { signal })).items : [];
    return items.filter((item) => getField(item, "spec", "paramKind") ?? getField(item, "spec", "paramRef"))
      .map((item) => ({ ...item, kind }));
  };
  try {
    const kinds = ["ValidatingAdmissionPolicy", "MutatingAdmissionPolicy"].flatMap((kind) => [kind, `${kind}Binding`]);
    return (await Promise.all(kinds.map(list))).flat();
  } catch (error) {
    if (error instanceof StatusError) return isTransient(error) ? "Unavailable" : "Denied";
    if (error instanceof DiscoveryError) return "Unavailable";
    throw error;
  }
}
