/** The types and helpers that the searches for the entry points of Argo CD and of Flux share. @module */
import type { ConvertSettings } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Use } from "../../follow/entry.ts";

export const SIDES = ["base", "merged"] as const;
export type Sides<T> = Record<typeof SIDES[number], T>;

/** Something that a person or a script applies to a cluster, and from which Argo CD or Flux finds the rest. */
export interface EntryPoint {
  /** The files and folders that define the entry point. Messages name the first one. */
  paths: string[];
  /** The names of its objects. */
  names: string[];
  /** The name of the Application that stands for `kubectl apply` or `helm install`, if it has one. */
  applier?: string | undefined;
  /** The objects of `render.convert`, for each side that has the entry point. */
  objects: Partial<Sides<JsonObject[]>>;
}

/** A generated Application that stands for `kubectl apply` or `helm install` of a path. */
export interface Applier {
  cluster: string;
  name: string;
  path: string;
  /** Whether `path` is a chart whose Applications get values that are not in Git. */
  lacksValues: boolean;
}

/** One cluster's installation of a tool. */
export interface Installation {
  tool: ConvertSettings["tool"];
  name: string;
  entryPoints: EntryPoint[];
  /** The generated Applications of its entry points and settings, and what each applies. */
  appliers?: Omit<Applier, "cluster">[];
  /** The objects that the conversion needs whichever entry points are selected, such as cluster Secrets and sources. */
  settings: Partial<Sides<JsonObject[]>>;
  /** The URL, path and revision of each Git source that the installation's objects read. */
  uses: Use[];
  /** The source from which Flux was bootstrapped. */
  sync?: Use | undefined;
}

/** The repository URL in the objects that a local plan generates. It always means the clone, and is never contacted. */
export const CLONE_URL = "https://clone.invalid/repository";
/** The branch in the objects that a local plan generates. It always means the base commit or the working tree. */
export const CLONE_BRANCH = "convoy-local-plan";

/** Returns the words of a path that tell it from the others, such as `prod` for `envs/prod/root.yaml`. */
export function listDistinctWords(path: string, others: readonly string[]): string[] {
  const split = (text: string): string[] => text.replace(/\.(ya?ml|json)$/, "").toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const all = others.map(split);
  return [...new Set(split(path))].filter((word) => !all.every((words) => words.includes(word)));
}
