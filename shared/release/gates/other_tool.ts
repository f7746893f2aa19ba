/** Keeps a converted Release from installing the tool that it replaces. @module */
import type { ConvertedFrom, Release } from "../../api/mod.ts";
import { TOOL_NAMES } from "../../api/state/mod.ts";
import { asStrings, getItems, getString } from "../../base/json_fields/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { Blocked } from "../common/mod.ts";
import { RefusedRender } from "./refusals.ts";

const INSTALLERS = { ArgoCD: /^argoproj\.io\/\w+ ArgoCD$/, Flux: /^fluxcd\.controlplane\.io\/\w+ FluxInstance$/ };
const ARGO_COMMAND = /^(\S*\/)?argocd-application(set)?-controller(\s|$)/;
const FLUX_IMAGE = /(^|\/)((source|kustomize|helm)-controller|flux-operator)([:@]|$)/;

export function checkOtherTool({ spec }: Release, objects: readonly Unstructured[]): Blocked | undefined {
  const tool = spec.observeOnly ? undefined : spec.convertedFrom?.tool;
  const found = tool && objects.find((object) => isToolController(object, tool));
  return found && new RefusedRender(
    "NotGranted",
    `${found.kind} ${found.metadata.name} is a controller of ${TOOL_NAMES[tool]}, which Convoy never installs. ` +
      "Remove it from this application, or leave the application to that tool with convoy switch --back",
  );
}

/** Names do not count, because other programs have the same ones. */
export function isToolController(
  { apiVersion, kind, metadata, spec }: Unstructured,
  tool: ConvertedFrom["tool"],
): boolean {
  if (kind !== "Deployment" && kind !== "StatefulSet") return INSTALLERS[tool].test(`${apiVersion} ${kind}`);
  return getItems(spec, "template", "spec", "containers").some((container) => {
    if (tool === "ArgoCD") {
      return [...asStrings(container.command), ...asStrings(container.args)].some((word) => ARGO_COMMAND.test(word));
    }
    const image = getString(container, "image");
    return FLUX_IMAGE.test(image) &&
      (image.includes("flux") || metadata.labels?.["app.kubernetes.io/part-of"] === "flux");
  });
}
