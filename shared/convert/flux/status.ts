/** Compares an object from a cluster with what its status says is deployed. @module */
import type { Conversion, Spec } from "../conversion.ts";
import { Fields } from "../fields.ts";
import type { FluxNode } from "./objects.ts";

/** Corrects the spec of a Release, and reports why its first rollout may change more than the owner. */
export function useFluxStatus(node: FluxNode, release: Spec, conversion: Conversion): void {
  const status = new Fields(node.object).at("status");
  const ready = status.items("conditions").find((condition) => condition.peek("type") === "Ready");
  const [latest] = status.items("history");
  const applied = node.kind === "HelmRelease" ? undefined : status.string("lastAppliedRevision");
  const attempted = status.string("lastAttemptedRevision");
  if (applied && attempted && applied !== attempted) {
    conversion.note(`Flux has applied "${applied}", not "${attempted}", and the Release deploys the newest revision`);
  } else if (ready?.peek("status") === "False") {
    conversion.note(`it is not ready in Flux ("${ready.peek("reason")}"), so the cluster may differ from its spec`);
  }
  if (node.kind !== "HelmRelease" || !latest) return;
  const render = release.render as Spec & { helm: Spec };
  const name = latest.string("name") ?? render.helm.releaseName;
  const namespace = latest.string("namespace") ?? render.targetNamespace;
  if (name === render.helm.releaseName && namespace === render.targetNamespace) return;
  conversion.note(
    `the Release takes over the installed Helm release ${namespace}/${name}, not the one that the spec names. ` +
      "Flux uninstalls it on its next reconciliation",
    "DataLoss",
  );
  render.helm.releaseName = name;
  render.targetNamespace = namespace;
}
