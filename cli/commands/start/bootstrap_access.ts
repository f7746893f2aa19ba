/** Creates the hub ServiceAccount of a root Release, with its permissions. @module */
import { HUB_SERVICE_ACCOUNT } from "../../../shared/api/mod.ts";
import { hasReason, ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../../common/connect.ts";
import type { Access } from "../../create/bootstrap.ts";
import type { Print } from "../common/shared.ts";
import { FIELD_MANAGER } from "./create_release.ts";

/** Creates what is missing. An existing role is not changed, because an administrator may have narrowed it. */
export async function applyAccess(
  { client }: ApiConnection,
  access: Access,
  { dryRun = false }: { dryRun?: boolean },
  print: Print,
): Promise<void> {
  for (const { resource, object } of access) {
    const title = `${resource.kind.toLowerCase()} "${object.metadata.name}"`;
    try {
      const live = await ignoreNotFound(client.get(resource, object.metadata));
      // The server checks a binding against its role, which a dry run has not created.
      const isCheckable = !dryRun || !resource.kind.endsWith("Binding");
      if (!live && isCheckable) await client.create(resource, object, { fieldManager: FIELD_MANAGER, dryRun });
      print(`${title} ${live ? "unchanged" : "created"}${dryRun ? " (dry run)" : ""}`);
    } catch (error) {
      // A concurrent command may have created it.
      if (hasReason(error, "AlreadyExists")) {
        print(`${title} unchanged`);
        continue;
      }
      if (!hasReason(error, "Forbidden")) throw error;
      throw new Error(
        `Cannot create ${title}: ${(error as Error).message}. An administrator must run this command, or provide ` +
          `the ServiceAccount ${HUB_SERVICE_ACCOUNT} with its permissions, after which you can pass --no-rbac`,
      );
    }
  }
}
