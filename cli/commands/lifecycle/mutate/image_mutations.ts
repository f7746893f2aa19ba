/** Builds the mutations of `convoy mutate --image`. @module */
import { createHash } from "node:crypto";
import type { Release } from "../../../../shared/api/mod.ts";
import { isObject, type JsonObject } from "../../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { getGroupVersionKind, selectManagedObjects } from "../../../../shared/render/pipeline/mod.ts";
import { UsageError } from "../../../common/output.ts";
import { formatNames } from "../../../../shared/base/format/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";

type Mutation = NonNullable<Release["spec"]["mutations"]>[number];

/** Where workloads have their pod spec. */
const POD_PATHS = [["spec", "template", "spec"], ["spec", "jobTemplate", "spec", "template", "spec"], ["spec"]];
const MAX_NAME_LENGTH = 63;
const MAX_LISTED = 10;

export interface ImageRequest {
  /** Without a name, the containers that use another tag or digest of the image. */
  container: string | undefined;
  image: string;
}

interface Container {
  object: Unstructured;
  /** The path of the list that has the container. */
  path: string[];
  name: string;
  image: string;
}

/** Parses `[CONTAINER=]IMAGE`. @throws UsageError */
export function parseImageRequest(text: string): ImageRequest {
  const [, container, image] = /^(?:([^=\s]+)=)?([^=\s]+)$/.exec(text) ?? [];
  if (image) return { container, image };
  throw new UsageError(`Cannot use --image "${text}": it takes IMAGE or CONTAINER=IMAGE, such as web=nginx:1.28`);
}

/**
 * Returns one mutation for each selected container. Its name depends only on the container, so a later request replaces it.
 * @param workload `NAME` or `KIND/NAME`
 * @throws Error if a request matches no container, or unrelated ones
 */
export function createImageMutations(
  objects: readonly Unstructured[],
  requests: readonly ImageRequest[],
  workload: string | undefined,
): Mutation[] {
  const all = selectManagedObjects(objects).flatMap(listContainers);
  const candidates = all.filter(({ object: { kind, metadata: { name } } }) =>
    workload === undefined || [name, `${kind}/${name}`.toLowerCase()].includes(workload.toLowerCase())
  );
  const mutations = requests.flatMap(({ container, image }) => {
    const found = candidates.filter((c) =>
      container ? c.name === container : repository(c.image) === repository(image)
    );
    if (found.length === 0) {
      const cause = container ? `is named ${container}` : `uses ${repository(image)}`;
      throw new Error(
        `Cannot set image ${image}: no container ${workload ? `of ${workload} ` : ""}${cause}. ` +
          `Pass CONTAINER=IMAGE for one of these: ${formatContainers(all) || "(none)"}`,
      );
    }
    if (new Set(found.map((c) => repository(c.image))).size > 1) {
      throw new Error(
        `Cannot set image ${image}: these containers use different images: ${formatContainers(found)}. ` +
          "Select one with --workload KIND/NAME",
      );
    }
    return found.map((c) => createMutation(c, image));
  });
  return [...new Map(mutations.map((mutation) => [mutation.name, mutation])).values()];
}

function listContainers(object: Unstructured): Container[] {
  return POD_PATHS.flatMap((pod) => [[...pod, "initContainers"], [...pod, "containers"]]).flatMap((path) => {
    const list = getField(object, ...path);
    return (Array.isArray(list) ? list : []).filter(isObject).flatMap(({ name, image }) =>
      typeof name === "string" && typeof image === "string" ? { object, path, name, image } : []
    );
  });
}

/** Removes the tag, the digest and Docker Hub's implied prefix. */
function repository(image: string): string {
  return image.replace(/@.*/, "").replace(/:[^/]*$/, "").replace(/^docker\.io\/(library\/)?/, "");
}

function formatContainers(containers: readonly Container[]): string {
  const names = containers.map(({ object, name }) => `${name} in ${object.kind}/${object.metadata.name}`);
  return formatNames(names, MAX_LISTED);
}

function createMutation({ object, path, name: container }: Container, image: string): Mutation {
  const { group, kind } = getGroupVersionKind(object);
  const { namespace, name } = object.metadata;
  const hash = createHash("sha256").update([group, kind, namespace, name, container].join("/")).digest("hex");
  const patch = path.reduceRight<unknown>((value, key) => ({ [key]: value }), [{ name: container, image }]);
  return {
    name: `${`image-${name}-${container}`.slice(0, MAX_NAME_LENGTH - 7)}-${hash.slice(0, 6)}`,
    target: { group, kind, name, ...(namespace && { namespace }) },
    strategicMergePatch: patch as JsonObject,
    updateOnly: true,
  };
}
