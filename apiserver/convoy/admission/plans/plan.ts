/** Records who requested a Plan, and decides whether it may be created. @module */
import {
  checkSourceGrant,
  GIT_REPOSITORIES,
  type Grant,
  GROUP,
  PLANS,
  planSpec,
  PULL_REQUEST_PLAN_PREFIX,
} from "../../../../shared/api/mod.ts";
import { getObject, getString } from "../../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, parseJson } from "../../../../shared/base/json/mod.ts";
import { type AdmissionRequest, forbidden, type UserInfo } from "../../../generic/mod.ts";
import type { Storage } from "../../../storage/mod.ts";
import type { Permission } from "../permissions.ts";

/** Concurrent requests can exceed it slightly. */
export const MAX_PLANS_PER_NAMESPACE = 1000;

/** Sets `spec.requester`, whatever the client sent, and returns the permissions that the write needs. */
export function attributePlan(plan: JsonObject, old: JsonObject | undefined, user: UserInfo): Permission[] {
  if (!isObject(plan["spec"])) return [];
  const { requester: _, ...spec } = plan["spec"];
  const isForPullRequest = spec["pullRequest"] !== undefined;
  const creator = isForPullRequest ? undefined : { username: user.name, groups: [...user.groups] };
  const requester = old ? getObject(old, "spec")["requester"] : creator;
  plan["spec"] = requester ? { ...spec, requester } : spec;
  if (old || (!isForPullRequest && !getName(plan).startsWith(PULL_REQUEST_PLAN_PREFIX))) return [];
  const why = `spec.pullRequest and names that start with "${PULL_REQUEST_PLAN_PREFIX}" are reserved for Convoy`;
  // The controller's user name depends on the installation. A RoleBinding cannot give a permission at the cluster scope.
  return [{ verb: "update", subresource: "status", namespace: "", name: "", why }];
}

/** @throws StatusError 403 if no Grant allows the source, or the namespace has too many Plans */
export async function admitNewPlan(
  storage: Storage,
  plan: JsonObject,
  { namespace = "" }: AdmissionRequest,
): Promise<void> {
  const spec = getObject(plan, "spec");
  // Users must not be able to block the Plans for pull requests, which their GitRepository limits.
  const denied = await checkSource(storage, namespace, spec) ??
    (spec["pullRequest"] === undefined ? await checkCount(storage, namespace) : undefined);
  if (denied) throw forbidden({ group: GROUP, resource: PLANS.plural }, getName(plan), denied);
}

async function checkSource(storage: Storage, namespace: string, spec: JsonObject): Promise<string | undefined> {
  // Validation reports an invalid source.
  const source = planSpec.shape.source.safeParse(spec["source"]).data;
  if (!source?.namespace) return undefined;
  const { items } = await storage.list(`/${GROUP}/grants/${source.namespace}/`);
  const grants = items.map(({ value }) => parseJson(value) as unknown as Grant);
  const ref = { resource: GIT_REPOSITORIES, namespace: source.namespace, name: source.name };
  return checkSourceGrant(() => grants, namespace, ref);
}

async function checkCount(storage: Storage, namespace: string): Promise<string | undefined> {
  const { items } = await storage.list(`/${GROUP}/plans/${namespace}/`, { limit: MAX_PLANS_PER_NAMESPACE });
  if (items.length < MAX_PLANS_PER_NAMESPACE) return undefined;
  return `namespace ${namespace} has reached the limit of ${MAX_PLANS_PER_NAMESPACE} Plans. ` +
    "Delete some, or wait until they expire after a day";
}

/** Admission runs before a name is generated. */
function getName(plan: JsonObject): string {
  const metadata = getObject(plan, "metadata");
  return getString(metadata, "name") || getString(metadata, "generateName");
}
