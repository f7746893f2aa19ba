/** Recognizes a converted Release that would install the tool that it replaces. @module */
import { formatObjectRef } from "../../shared/status/inventory/mod.ts";
import type { Member } from "./units.ts";

/** Matches `GROUP/KIND/NAME`. Charts put their release's name before that of a controller. */
const CONTROLLERS = {
  ArgoCD: /^apps\/(StatefulSet|Deployment)\/.*argo.*-application-controller$|^argoproj\.io\/ArgoCD\//,
  Flux:
    /^apps\/Deployment\/((kustomize|helm|source)-controller|flux-operator)$|^fluxcd\.controlplane\.io\/FluxInstance\//,
};

/** Returns why the Release must never deploy. The conversion cannot see into a chart from a registry. */
export function describeToolInstallation({ release, objects }: Member): string | undefined {
  const origin = release.spec.convertedFrom;
  if (!origin) return undefined;
  const blocker = origin.blockers?.find(({ reason }) => reason === "InstallsTool");
  if (blocker) return blocker.message;
  const controller = objects.find(({ group, kind, name }) => CONTROLLERS[origin.tool].test(`${group}/${kind}/${name}`));
  return controller && `it has ${formatObjectRef(controller)}, and Convoy never installs the tool that it replaces`;
}
