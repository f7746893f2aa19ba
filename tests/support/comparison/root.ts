/** Creates the root that follows the repository of a case. @module */
import { buildAccess } from "../../../cli/create/bootstrap.ts";
import { NS, type System } from "../../harness/system.ts";
import type { Case } from "./cases.ts";

export const ROOT = "c1";

/** The controller that the recordings come from. Its version decides how variables are substituted. */
function buildFluxController(args: string[]): object {
  const containers = [{ name: "manager", image: "ghcr.io/fluxcd/kustomize-controller:v1.9.0", args }];
  const metadata = { namespace: "flux-system", name: "kustomize-controller" };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata, spec: { template: { spec: { containers } } } };
}

/** @param isFinished whether Convoy deploys everything, and needs no confirmation to uninstall */
export async function createRoot(system: System, { tool, objects, flags }: Case, isFinished = false): Promise<void> {
  await system.addRepository();
  for (const { resource, object } of buildAccess(NS)) await system.apply(resource, object);
  const convert = {
    tool,
    cluster: { name: "c1" },
    urls: [system.repository.url],
    revisions: ["main", "HEAD"],
    objects: tool === "Flux" ? [...objects, buildFluxController(flags)] : objects,
    ...isFinished && { finished: {}, ignoreRestrictions: true },
  };
  const spec = { hub: { scope: "Fleet", ...isFinished && { maxDelete: "100%" } }, render: { convert } };
  await system.addRelease(ROOT, { cluster: "convoy-hub", path: ".", spec });
}
