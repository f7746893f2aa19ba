/** Resolves `generatedBy` to the name that Kustomize has given to a ConfigMap or Secret. @module */
import { clusterKey, listValueReferences, type Release, RELEASE_SET } from "../../api/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import type { KubeClient, Unstructured } from "../../kube/client/mod.ts";
import { selectManagedObjects, tryGetRender } from "../pipeline/mod.ts";
import { ValuesError, ValuesPendingError } from "./errors.ts";
import type { ObjectReference } from "./object_reference.ts";

const HASH_SUFFIX = /-[245-9bcdfghkmt]{10}$/;

/** Whether the name ends like that of a ConfigMap or Secret that Kustomize has generated. */
export function hasHashSuffix(name: string): boolean {
  return HASH_SUFFIX.test(name);
}

export function removeHashSuffix(name: string): string {
  return name.replace(HASH_SUFFIX, "");
}

export function listGeneratedReferences({ spec: { render } }: Release): ObjectReference[] {
  return listValueReferences(render)
    .filter(({ generatedBy }) => generatedBy);
}

/** Returns a name that identifies the referenced object regardless of its hash. No other object can have it. */
export function getStableName(
  { metadata }: Release,
  { name, generatedBy }: Pick<ObjectReference, "name" | "generatedBy">,
): string {
  return generatedBy ? `${name}@${metadata.namespace}/${generatedBy}` : name;
}

/**
 * Returns the object's manifest in the generator's Render of the newest revision, or the reason why it has none. The
 * cluster is not searched, because it may also have the objects of earlier revisions.
 * @param generator the Release that `generatedBy` names, if it exists
 */
export async function findGeneratedObject(
  client: KubeClient,
  release: Release,
  { kind, name, clusterNamespace, generatedBy }: ObjectReference,
  generator: Release | undefined,
): Promise<Unstructured | ValuesError> {
  const title = `${kind} ${clusterNamespace}/${name}`;
  const problem = checkGenerator(release, generatedBy, generator);
  if (problem) return new ValuesError(`Cannot use generatedBy for ${title}: ${problem}`);
  const wait = (cause: string): ValuesError =>
    new ValuesPendingError(`Waiting for Release ${generatedBy} to generate ${title}: ${cause}`);
  if (!generator) return wait("it is not found in this namespace; create it or correct generatedBy");
  const { sourceRender } = generator.status ?? {};
  const render = sourceRender && await tryGetRender(client, generator.metadata, sourceRender.renderRef);
  if (!render) return wait("it has no current Render with a ConfigMap or Secret; check its status");
  const objects = selectManagedObjects(render.objects).filter((object) =>
    object.apiVersion === "v1" && object.kind === kind && removeHashSuffix(object.metadata.name) === name &&
    resolveObjectNamespace(object, generator, { namespaced: true }) === clusterNamespace
  );
  if (objects.length === 1) return objects[0]!;
  return wait(
    objects.length === 0
      ? `its Render of ${sourceRender.revision} has no such object; correct or remove the entry, whose name omits the hash`
      : `its Render of ${sourceRender.revision} has ${objects.length} objects that differ only in the hash; rename one`,
  );
}

/** Returns why the Release can never read an object of this generator. */
function checkGenerator(
  release: Release,
  name: string | undefined,
  generator: Release | undefined,
): string | undefined {
  if (release.metadata.labels?.[RELEASE_SET]) {
    return "a ReleaseSet does not support it, because the values would bypass its steps; use helm.valuesFiles";
  }
  if (name === release.metadata.name) return "it names this Release; generate the object in another one";
  return generator && clusterKey(generator) !== clusterKey(release)
    ? `Release ${name} deploys to Cluster ${clusterKey(generator)}; name a Release of Cluster ${clusterKey(release)}`
    : undefined;
}
