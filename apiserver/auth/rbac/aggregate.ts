/** Sets the rules of each aggregated ClusterRole to the union of the ClusterRoles that it selects. @module */
import { selectorMatches } from "../../builtin/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import type { Clock, Logger } from "../../../shared/base/runtime/mod.ts";
import type { ApiHandler } from "../../generic/mod.ts";
import type { RbacCache } from "./cache.ts";
import { RBAC_GROUP, type RoleObject, ruleToJson } from "./model.ts";

const CONTROLLER_USER = {
  name: "system:serviceaccount:kube-system:clusterrole-aggregation-controller",
  groups: ["system:masters"],
};
const DEBOUNCE_MS = 10;
const RETRY_MS = 1_000;

/** Starts the aggregation controller. `stop` waits for a reconcile in progress. */
export function aggregateClusterRoles(
  options: { cache: RbacCache; api: ApiHandler; clock: Clock; logger: Logger },
): { settled(): Promise<void>; stop(): Promise<void> } {
  const { cache, api, clock, logger } = options;
  let stopped = false;
  let dirty = true;
  let cancel = () => {};
  let running: Promise<void> | undefined;
  const run = () => {
    cancel();
    if (stopped || running) return;
    running = (async () => {
      while (dirty && !stopped) {
        dirty = false;
        await aggregateOnce(cache, api);
      }
    })().catch((error) => {
      logger.error("Cannot update an aggregated ClusterRole; retrying", error);
      dirty = true;
      cancel = clock.after(RETRY_MS, run);
    }).finally(() => running = undefined);
  };
  cache.onClusterRoleChange(() => {
    dirty = true;
    if (running || stopped) return;
    cancel();
    cancel = clock.after(DEBOUNCE_MS, run);
  });
  run();
  return {
    async settled() {
      if (dirty) run();
      await running;
    },
    async stop() {
      stopped = true;
      cancel();
      await running;
    },
  };
}

async function aggregateOnce(cache: RbacCache, api: ApiHandler): Promise<void> {
  const roles = cache.clusterRoles();
  const sources = new Map<RoleObject, RoleObject[]>();
  for (const role of roles) {
    if (role.selectors === undefined) continue;
    sources.set(role, roles.filter((other) => role.selectors!.some((s) => selectorMatches(s, other.labels))));
  }
  for (const role of sources.keys()) {
    const rules = collectRules(role, sources);
    if (rules === stringifyJson(role.rules.map(ruleToJson))) continue;
    const path = `/apis/${RBAC_GROUP}/v1/clusterroles/${encodeURIComponent(role.name)}`;
    const { status, body } = await api.handle({
      method: "PATCH",
      path: `${path}?fieldManager=clusterrole-aggregation-controller&force=true`,
      headers: { "content-type": "application/apply-patch+yaml", accept: "application/json" },
      // The UID prevents the apply from recreating a deleted role or changing a new role with the same name.
      body: `{"apiVersion":"${RBAC_GROUP}/v1","kind":"ClusterRole","metadata":${
        JSON.stringify({ name: role.name, ...(role.uid ? { uid: role.uid } : {}) })
      },"rules":${rules}}`,
      user: CONTROLLER_USER,
    });
    // 409 and 422 mean that the cached role is stale. The watch will trigger another reconcile.
    if (status !== 200 && status !== 409 && status !== 422) {
      throw new Error(`Cannot update ClusterRole "${role.name}": ${status} ${String(body)}`);
    }
  }
}

/**
 * Returns the aggregated rules as JSON, deduplicated and ordered by role name. A selected role that is itself
 * aggregated is expanded instead of copied. Otherwise a cycle of roles would pass rules around indefinitely.
 */
function collectRules(role: RoleObject, sources: ReadonlyMap<RoleObject, readonly RoleObject[]>): string {
  const rules = new Set<string>();
  const seen = new Set([role]);
  // An explicit stack avoids a call stack overflow on long aggregation chains.
  const stack = [sources.get(role)!.values()];
  while (stack.length > 0) {
    const { value: source, done } = stack.at(-1)!.next();
    if (done) stack.pop();
    else if (!seen.has(source)) {
      seen.add(source);
      const nested = sources.get(source);
      if (nested) stack.push(nested.values());
      else for (const rule of source.rules) rules.add(stringifyJson(ruleToJson(rule)));
    }
  }
  return `[${[...rules].join(",")}]`;
}
