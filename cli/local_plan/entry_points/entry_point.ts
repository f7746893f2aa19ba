/** Types and helpers for finding entry points, used for both Argo CD and Flux. @module */
import type { ConvertSettings } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Use } from "../../follow/entry.ts";

export const SIDES = ["base", "merged"] as const;
export type Sides<T> = Record<typeof SIDES[number], T>;

/**
 * Manifests that a person or a script applies to a cluster, such as an app of apps. Argo CD or Flux then finds the
 * other applications through them.
 */
export interface EntryPoint {
  /** The files and folders that define the entry point. Messages name the first one. */
  paths: string[];
  /** The `metadata.name` of the Argo CD or Flux objects at this entry point, by which `--entry` can select it. */
  names: string[];
  /** The name of the Application that Convoy has generated to render this entry point, if any. See {@link Applier}. */
  applier?: string | undefined;
  /**
   * The Argo CD or Flux objects from which Convoy starts to look for applications. `base` has those of the base commit,
   * and `merged` those of the working tree. Each is unset if the entry point does not exist there.
   */
  objects: Partial<Sides<JsonObject[]>>;
}

/**
 * An Argo CD Application that is not in Git. Convoy generates it to simulate the user's `kubectl apply` or
 * `helm install` of `path`.
 */
export interface Applier {
  cluster: string;
  name: string;
  path: string;
  /** Whether `path` is a chart whose Applications get values that are not in Git. */
  lacksValues: boolean;
}

/** The installation of Argo CD or Flux on one cluster. */
export interface Installation {
  tool: ConvertSettings["tool"];
  name: string;
  entryPoints: EntryPoint[];
  /**
   * The Applications that Convoy has generated. Each renders either an entry point or files that only configure Argo
   * CD.
   */
  appliers?: Omit<Applier, "cluster">[];
  /**
   * The supporting objects, such as Argo CD's cluster Secrets and Flux's sources. Convoy needs them to convert the
   * applications to Releases, so `--entry` never filters them out.
   */
  settings: Partial<Sides<JsonObject[]>>;
  /** The URL, path and revision of each Git source that the installation's objects read. */
  uses: Use[];
  /** The source from which Flux was bootstrapped. */
  sync?: Use | undefined;
}

/** The repository URL in the objects that a local plan generates. It always means the clone, and is never contacted. */
export const CLONE_URL = "https://clone.invalid/repository";
/**
 * The branch in the objects that a local plan generates. It stands for the version being rendered: the base commit or
 * the working tree.
 */
export const CLONE_BRANCH = "convoy-local-plan";

/** Returns the words that distinguish a path from the others, such as `prod` for `envs/prod/root.yaml`. */
export function listDistinctWords(path: string, others: readonly string[]): string[] {
  const split = (text: string): string[] => text.replace(/\.(ya?ml|json)$/, "").toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const all = others.map(split);
  return [...new Set(split(path))].filter((word) => !all.every((words) => words.includes(word)));
}
