import type { Release } from "../../../api/mod.ts";
import { asServiceAccount } from "../../target/mod.ts";
import type { Impersonation } from "./requests.ts";

/**
 * Returns the request option that impersonates the Release's ServiceAccount, if it specifies one. Under a Grant, the
 * target's client replaces it.
 */
export function impersonation(
  { spec: { serviceAccountName: name, render } }: Release,
): { impersonate?: Impersonation } {
  return name ? { impersonate: asServiceAccount({ namespace: render.targetNamespace ?? "default", name }) } : {};
}
