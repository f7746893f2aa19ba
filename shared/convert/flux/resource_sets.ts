/** Recognizes the objects that a ResourceSet of the Flux Operator generates. @module */
import { getString } from "../../base/json_fields/mod.ts";

/** Returns the ResourceSet that has generated a live object, in the form `ResourceSet shop/apps`, if there is one. */
export function findResourceSet(object: object): string | undefined {
  const [namespace, name] = ["namespace", "name"].map((key) =>
    getString(object, "metadata", "labels", `resourceset.fluxcd.controlplane.io/${key}`)
  );
  return name ? `ResourceSet ${namespace && `${namespace}/`}${name}` : undefined;
}
