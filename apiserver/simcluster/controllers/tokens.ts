/** Simulates the token controller. @module */
import { RESOURCES, type SimController } from "./contract.ts";
import { getObject, getString } from "../../../shared/base/json_fields/mod.ts";

/** Fills in the token of a ServiceAccount's Secret. */
export const tokenSecrets: SimController = {
  resource: RESOURCES.Secret,
  async reconcile(object, ctx) {
    const data = getObject(object, "data");
    if (getString(object, "type") !== "kubernetes.io/service-account-token" || data["token"]) return undefined;
    await ctx.store.update(RESOURCES.Secret, { ...object, data: { ...data, token: btoa(ctx.token) } });
    return undefined;
  },
};
