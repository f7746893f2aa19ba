/** Requires additional permissions for fields that act with more authority than the right to write the object. @module */
import { GROUP } from "../../../shared/api/mod.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { parseKubeMessage, StatusError } from "../../../shared/kube/client/mod.ts";
import {
  type AdmissionRequest,
  authorize,
  type Authorizer,
  forbidden,
  type RequestAttributes,
} from "../../generic/mod.ts";

/** A permission that a change needs. By default it is on the written resource and object. */
export interface Permission extends Partial<Pick<RequestAttributes, "group" | "resource" | "namespace" | "name">> {
  verb: string;
  subresource?: string;
  /** Explains which change needs it. */
  why: string;
}

/** @throws StatusError 403 unless the user has every permission */
export async function requirePermissions(
  authorizer: Authorizer | undefined,
  object: JsonObject,
  { user, resource, namespace = "" }: AdmissionRequest,
  permissions: readonly Permission[],
): Promise<void> {
  const name = getString(object, "metadata", "name");
  const defaults = { group: GROUP, version: "*", resource, subresource: "", namespace, name };
  for (const { why, ...permission } of permissions) {
    try {
      await authorize(authorizer, user, { isResourceRequest: true, path: "", ...defaults, ...permission });
    } catch (error) {
      if (!(error instanceof StatusError) || error.code !== 403) throw error;
      throw forbidden({ group: GROUP, resource }, name, `${why}: ${parseKubeMessage(error.message, "Forbidden")[0]}`);
    }
  }
}
