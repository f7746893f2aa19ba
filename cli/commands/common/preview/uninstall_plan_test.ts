import assert from "node:assert/strict";
import { systemClock } from "../../../../shared/base/runtime/mod.ts";
import { failure } from "../../../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { describeRemaining, formatUninstallPlan, type UninstallPlan } from "./uninstall_plan.ts";

Deno.test("an uninstall claims nothing about objects that the user cannot read", async () => {
  const api = { clock: systemClock, client: { get: () => Promise.reject(failure(403, "Forbidden", "forbidden")) } };
  const plan = {
    release: { metadata: { namespace: "team", name: "shop" }, spec: { cluster: { name: "prod" } } },
    deleted: [{ group: "", kind: "ConfigMap", namespace: "shop", name: "a" }],
    kept: new Map(),
    hooks: [],
    holds: [],
    readers: [],
    namespace: undefined,
    unchecked: "Cluster prod cannot be read from here",
  } as unknown as UninstallPlan;
  assert.match(formatUninstallPlan(plan), /Deletes 1 object, unless they are protected or belong to another Release:/);
  assert.deepEqual(await describeRemaining(api as unknown as ApiConnection, plan), [
    'The cluster was not checked for remaining objects. If any were kept, "convoy events shop -n team" lists them and why.',
  ]);
});
