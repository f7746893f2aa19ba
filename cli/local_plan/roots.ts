/** Finds the installations of Argo CD and Flux that a clone describes. See docs/reference/local-plans.md. @module */
import type { ConvertSettings } from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { getObject } from "../../shared/base/json_fields/mod.ts";
import { getConfigurationType } from "../../shared/convert/argocd/kinds.ts";
import { toSourcePath } from "../../shared/convert/flux/locate.ts";
import { Names } from "../../shared/convert/names.ts";
import { getObjectKey, type InputObject } from "../../shared/convert/objects.ts";
import { listArtifact } from "../../shared/render/pipeline/mod.ts";
import { UsageError } from "../common/output.ts";
import { PUBLIC_KEY } from "../follow/argocd.ts";
import { normalizeUrl } from "../follow/entry.ts";
import { findArgoCd } from "./entry_points/argocd.ts";
import { DEPLOYER } from "./entry_points/argocd_graph.ts";
import {
  type Applier,
  CLONE_BRANCH,
  CLONE_URL,
  type EntryPoint,
  type Installation,
  SIDES,
} from "./entry_points/entry_point.ts";
import { findFlux } from "./entry_points/flux.ts";
import { selectRevisions, selectUrls } from "./entry_points/identity.ts";
import { contains, Repository } from "./entry_points/repository.ts";
import type { Snapshots } from "./snapshots.ts";

/**
 * One cluster's installation of Argo CD or Flux, with the settings for converting its objects to Releases. `base` has
 * the settings for the base commit, and is unset if the change adds the installation. `merged` has those for the
 * working tree, and is unset if the change removes it.
 */
export interface LocalRoot {
  /**
   * The installation's name, which is a DNS label. It is also the name of its cluster, except that the installation
   * `argocd` has the cluster `in-cluster`.
   */
  name: string;
  base?: ConvertSettings;
  merged?: ConvertSettings;
}

export interface FoundRoots {
  roots: LocalRoot[];
  appliers: Applier[];
  /**
   * A message for each entry point file that the change has broken: the file is now invalid YAML, and no longer
   * mentions an Application. Argo CD would silently skip such a file, so no later step of the plan reports it.
   */
  failures: string[];
  /** Notes for the report, about a target branch that was assumed or a cluster that tracks another branch. */
  notes: string[];
}

export interface RootRequest {
  /** The values of `--entry`. Paths are relative to the root of the repository. */
  entries?: readonly string[] | undefined;
  /**
   * The objects in the files passed to `--with`. The values of Secrets are masked before the objects are copied into a
   * `LocalRoot`.
   */
  objects?: readonly InputObject[] | undefined;
}

/**
 * Finds the Argo CD and Flux installations in the repository. For each, it builds the settings for converting the base
 * commit and the working tree to Releases. It skips an installation if `entries` does not select it. It also skips a
 * Flux installation that does not track the change's target branch.
 * @throws UsageError if there is no entry point, or `entries` has an unknown one
 */
export async function findRoots(
  snapshots: Snapshots,
  { entries = [], objects = [] }: RootRequest,
): Promise<FoundRoots> {
  const base = await Repository.read(await listArtifact(snapshots.artifacts, snapshots.base));
  const merged = await Repository.read(await listArtifact(snapshots.artifacts, snapshots.merged), base);
  const given = objects.map((input) => ({ ...input, object: withoutSecretValues(input.object) }));
  const mentioned = [...snapshots.changed, ...entries.map(toSourcePath)];
  const all = [...await findFlux({ base, merged }, given), ...findArgoCd({ base, merged }, given, mentioned)];
  if (all.length === 0) {
    throw new UsageError(
      "Cannot find an entry point: no file has an Argo CD Application or ApplicationSet, or a Flux Kustomization, " +
        "HelmRelease or FluxInstance. Pass the object that deploys this repository with --with FILE",
    );
  }
  const names = new Names();
  for (const [i, one] of all.entries()) one.name = names.claim(one.entryPoints[0]!.paths[0]! + i, one.name);

  const urls = selectUrls(all, snapshots.urls, (path) => base.has(path) || merged.has(path));
  const addresses = urls.map(normalizeUrl);
  const uses = all.flatMap(({ uses }) => uses).filter(({ url }) => addresses.includes(normalizeUrl(url)));
  const revisions = selectRevisions(uses, snapshots.branches);
  const isFollowed = (revision: string): boolean =>
    [...revisions, CLONE_BRANCH].includes(revision.replace(/^refs\/heads\//, ""));
  const { followed = [], others = [] } = Object.groupBy(
    select(all, entries),
    ({ sync }) => !sync || isFollowed(sync.revision) ? "followed" : "others",
  );
  const roots = followed.map(({ tool, name, entryPoints, settings }): LocalRoot => {
    const sides = SIDES.flatMap((side) => {
      const first = entryPoints.flatMap(({ objects }) => objects[side] ?? []);
      // Keep one object for each kind, namespace and name. An entry point's object wins over a duplicate in `settings`.
      // Within `settings`, the last duplicate wins.
      const unique = Map.groupBy([...first, ...settings[side]?.toReversed() ?? []], getObjectKey);
      const convert: ConvertSettings = {
        tool,
        cluster: { name: toClusterName(name) },
        // Include the URLs of the Git remotes even if no manifest has them literally, because an ApplicationSet
        // generator or a chart's template can produce them.
        urls: [...new Set([...urls, CLONE_URL, ...snapshots.urls])],
        revisions: [...revisions, CLONE_BRANCH],
        objects: [...unique.values()].map(([object]) => object!),
      };
      return first.length > 0 ? [[side, convert]] : [];
    });
    return { name, ...Object.fromEntries(sides) };
  });
  const broken = followed.flatMap(({ entryPoints }) => entryPoints.map(({ paths }) => paths[0]!))
    .filter((path) => snapshots.changed.includes(path) && merged.texts.get(path)?.isBroken)
    .filter((path) => base.texts.get(path)?.isBroken === false && !DEPLOYER.test(merged.texts.get(path)!.text));
  const branch = snapshots.branches.at(-1);
  const isSubstitute = branch !== undefined && !revisions.includes(branch) &&
    uses.some((one) => isFollowed(one.revision));
  return {
    roots,
    appliers: followed.flatMap(({ name, appliers = [] }) =>
      appliers.map((applier) => ({ ...applier, cluster: toClusterName(name) }))
    ),
    failures: broken.map((path) => `The entry point ${path} is not valid YAML`),
    notes: [
      ...isSubstitute
        ? [`No application follows ${branch}, so the plan assumes that the change is merged into ${revisions[0]}`]
        : [],
      ...others.map(({ name, sync }) => `${name} follows ${sync!.revision}, so this change does not reach it`),
    ],
  };
}

/**
 * Returns the cluster name for an installation's name. They are equal, except that `argocd` gives `in-cluster`, as Argo
 * CD calls its own cluster.
 */
function toClusterName(root: string): string {
  return root === "argocd" ? "in-cluster" : root;
}

function select(all: readonly Installation[], entries: readonly string[]): Installation[] {
  if (entries.length === 0) return [...all];
  const selected = new Set<EntryPoint>();
  for (const entry of entries) {
    const path = toSourcePath(entry);
    const list = (test: (one: EntryPoint, root: string) => boolean): EntryPoint[] =>
      all.flatMap(({ name, entryPoints }) => entryPoints.filter((one) => test(one, name)));
    const matches = [
      list(({ paths, names }, root) => [root, ...names].includes(entry) || paths.some((one) => contains(path, one))),
      list(({ paths }) => paths.some((one) => one !== "" && contains(one, path))),
    ].find((found) => found.length > 0);
    if (!matches) {
      const lines = all.map(({ name, entryPoints }) =>
        `\n  ${name}: ${formatNames(entryPoints.map(({ paths }) => paths[0] || "."), 5)}`
      );
      throw new UsageError(
        `Cannot use --entry ${entry}: no entry point has that name or path. The repository has these:${
          lines.join("")
        }\nPass one of them, or an entry point that is not in Git with --with FILE`,
      );
    }
    matches.forEach((one) => selected.add(one));
  }
  return all.map((one) => ({ ...one, entryPoints: one.entryPoints.filter((entry) => selected.has(entry)) }))
    .filter(({ entryPoints }) => entryPoints.length > 0);
}

/**
 * Masks the values of a Secret, because the object becomes part of a Release's spec, which a report can show. In Argo
 * CD's cluster and repository Secrets, it keeps the entries that are not credentials, such as `name` and `url`.
 */
function withoutSecretValues(object: JsonObject): JsonObject {
  if (object.kind !== "Secret") return object;
  const isPublic = (key: string): boolean => getConfigurationType(object) !== undefined && PUBLIC_KEY.test(key);
  const mask = (field: string, text: string): JsonObject =>
    Object.fromEntries(Object.entries(getObject(object, field)).map(([key, one]) => [key, isPublic(key) ? one : text]));
  const { annotations: all, ...metadata } = getObject(object, "metadata");
  const annotations = Object.entries(all ?? {}).filter(([key]) => !key.includes("last-applied"));
  return {
    ...object,
    metadata: { ...metadata, annotations: Object.fromEntries(annotations) },
    data: mask("data", btoa("set")),
    stringData: mask("stringData", "set"),
  };
}
