/** Controller setup shared by the `helmregistry` and `ociregistry` roles. @module */
import {
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  type RequestedArtifact,
} from "../../../shared/api/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import { watchFetchRequests } from "./fetch_requests.ts";
import { limitHosts } from "../../common/remote/mod.ts";
import type { Registry } from "./registry_cache.ts";
import { type RegistryDeps, RegistryReconciler } from "./registry_reconciler.ts";
import { SyncRequests } from "./sync_requests.ts";
import { ArtifactRequests } from "./artifact_requests.ts";
import { followSourceGrants } from "./source_grants.ts";
import { runSourceController, type SourceRole } from "./source_controller.ts";

interface RegistryRoleOptions<T extends Registry> {
  name: string;
  resource: Resource & { kind: RequestedArtifact["kind"] };
  /** Runs once at startup and returns the function that opens registry sessions. */
  prepare(ctx: RoleContext): Promise<RegistryDeps<T>["open"]>;
}

/** Creates a role that reconciles the registries of one kind and watches Releases for new artifact requests. */
export function registryRole<T extends Registry>(role: RegistryRoleOptions<T>): SourceRole {
  return {
    name: role.name,
    group: "controller-manager",
    async run(context, dependencies) {
      const ctx = { ...context, logger: context.logger.with({ role: role.name }) };
      const registries = ctx.informers.for<T>(role.resource);
      const releases = ctx.informers.for<Release>(RELEASES);
      const sets = ctx.informers.for<ReleaseSet>(RELEASE_SETS);
      const grants = followSourceGrants(ctx, role.resource);
      const requests = new ArtifactRequests(releases, role.resource.kind, grants.mayUse, sets);
      const syncRequests = new SyncRequests(releases, role.resource.kind, grants.mayUse, sets);
      const open = await role.prepare(ctx);
      await runSourceController(ctx, {
        name: role.name,
        informer: registries,
        waitForInformers: [releases, sets, grants.informer],
        addHandlers: (
          enqueue,
        ) => [
          grants.watch(enqueue),
          dependencies.watch(enqueue),
          requests.watch(enqueue),
          syncRequests.watch(enqueue),
          watchFetchRequests(registries, enqueue),
        ],
      }, (onChange) =>
        limitHosts(
          ctx.options.namespaceLimits,
          new RegistryReconciler<T>({
            ...ctx,
            resource: role.resource,
            get: (key) => registries.get(key),
            artifactRequests: (key) => requests.list(key),
            syncRequests: (key) => syncRequests.list(key),
            open,
            dependencies,
            artifactUrl: ctx.options.artifactUrl,
            onChange,
          }),
        ));
    },
  };
}
