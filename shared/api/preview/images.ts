/** Finds the container images of objects, and those that differ between two versions of an object. @module */

export interface ImageChange {
  /** `KIND/NAME` of the object. */
  object: string;
  /** The name of the container, or the path of the field if it has none. */
  container: string;
  from?: string;
  to?: string;
}

interface ObjectVersions {
  kind: string;
  name: string;
  from?: object | undefined;
  to?: object | undefined;
}

/** Any string field `image` below `spec` counts, so that the workloads of custom resources are included. */
export function listImageChanges(objects: Iterable<ObjectVersions>): ImageChange[] {
  return [...objects].flatMap(({ kind, name, from, to }) => {
    const before = findImages(from);
    const after = findImages(to);
    return [...new Map([...before, ...after])].flatMap(([path, { container }]) => {
      const from = before.get(path)?.image;
      const to = after.get(path)?.image;
      return from === to ? [] : { object: `${kind}/${name}`, container, ...from && { from }, ...to && { to } };
    });
  });
}

/** An image reference. The length limit is that of a repository name, a tag and a digest. */
const IMAGE = /^\w[\w.:/@+-]{0,519}$/;

/**
 * Returns the distinct images of the objects, in their order, with those of init containers last. The `image` fields of
 * a schema or of another Release's values describe no workload of these objects.
 */
export function listImages(objects: readonly { apiVersion: string; spec?: unknown }[]): string[] {
  const found = objects.filter(({ apiVersion }) => !/^(apiextensions\.k8s|convoy\.kumodo)\.io\//.test(apiVersion))
    .flatMap((object) => [...findImages(object)]);
  const rank = (path: string): number => Number(path.includes(".initContainers."));
  const images = found.sort(([a], [b]) => rank(a) - rank(b)).map(([, { image }]) => image);
  return [...new Set(images)].filter((image) => IMAGE.test(image));
}

/** Returns the images by path. A list item is identified by its name, so that its position does not matter. */
function findImages(object: { spec?: unknown } | undefined): Map<string, { container: string; image: string }> {
  const found = new Map<string, { container: string; image: string }>();
  const visit = (value: unknown, path: string): void => {
    if (typeof value !== "object" || value === null) return;
    const { name, image } = value as Record<string, unknown>;
    if (typeof image === "string") found.set(path, { container: typeof name === "string" ? name : path, image });
    for (const [key, child] of Object.entries(value)) {
      const isNamed = Array.isArray(value) && typeof child?.name === "string";
      visit(child, `${path}.${isNamed ? child.name : key}`);
    }
  };
  visit(object?.spec, "spec");
  return found;
}
