/**
 * Builds the Git files of one application in several layouts, called shapes. For example, the application can be one
 * ReleaseSet, two ReleaseSets, plain Releases, or absent. One of two parent Releases applies each ReleaseSet or
 * Release.
 * @module
 */
import { API_VERSION } from "../../../../shared/api/mod.ts";
import type { App, Content } from "./app.ts";

export const SHAPE_PARENTS = ["first", "second"] as const;
export const SHAPE_CLUSTERS = ["c1", "c2"];

interface Declaration {
  parent: typeof SHAPE_PARENTS[number];
  kind: "Release" | "ReleaseSet";
  name: string;
  clusters: string[];
}

const toSet = (name: string, clusters = SHAPE_CLUSTERS, parent: Declaration["parent"] = "first"): Declaration => ({
  parent,
  kind: "ReleaseSet",
  name,
  clusters,
});

export const SHAPES = {
  set: [toSet("web")],
  renamed: [toSet("shop")],
  moved: [toSet("web", SHAPE_CLUSTERS, "second")],
  split: [toSet("east", ["c1"]), toSet("west", ["c2"])],
  releases: SHAPE_CLUSTERS.map((name): Declaration => ({ ...toSet(`only-${name}`, [name]), kind: "Release" })),
  none: [],
} satisfies Record<string, Declaration[]>;
export type Shape = keyof typeof SHAPES;

/** Returns the name of the application's ConfigMap. It is also the name prefix of its Releases and ReleaseSets. */
export function nameShaped({ name }: App): string {
  return `shaped-${name}`;
}

export function listShapedReleases(app: App, shape: Shape): string[] {
  return SHAPES[shape].flatMap(({ kind, name, clusters }) =>
    clusters.map((cluster) => `${nameShaped(app)}-${name}${kind === "Release" ? "" : `-${cluster}`}`)
  );
}

export function buildShape(app: App, { shape = "set" }: Content, repository: string): Record<string, string> {
  const id = nameShaped(app);
  const map = (name: string) => ({ apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "default" } });
  const source = { git: { repository, path: `${id}/app` } };
  const declarations = SHAPES[shape].map(({ parent, kind, name, clusters }) => [`${parent}/${name}`, {
    apiVersion: API_VERSION,
    kind,
    metadata: { name: `${id}-${name}` },
    spec: kind === "Release"
      ? { cluster: { name: clusters[0] }, source }
      : { clusters: { names: clusters }, template: { spec: { source } } },
  }]);
  const markers = SHAPE_PARENTS.map((parent) => [`${parent}/marker`, map(`${id}-${parent}`)]);
  return Object.fromEntries(
    [["app/map", map(id)], ...markers, ...declarations].map((
      [path, object],
    ) => [`${id}/${path}.yaml`, JSON.stringify(object)]),
  );
}
