/** What each commit must result in, from the output of Helm and Kustomize. Nothing here asks Convoy. @module */
import { API_VERSION, type Release } from "../../../../shared/api/mod.ts";
import type { Commit } from "./commits.ts";
import { digest, type Output, type Renderer } from "./renderer.ts";
import type { WorkTree } from "./work_tree.ts";

export const ROOT = "fleet";

export interface Application extends Output {
  release: Release;
  /** The digest of its manifest and its files. */
  inputs: string;
  /** The digest of its objects and their namespace. For the root, these are the objects other than Releases. */
  output: string;
}

/** The root and its children at one commit, by name. While the root does not render, the earlier children remain. */
export type Fleet = ReadonlyMap<string, Application>;

export interface Expectation {
  /** `either` if the rules allow both results. The wait, the commit status and the report must still agree. */
  result: "good" | "bad" | "either";
  cause?: string;
  /** The children that the commit changes on the cluster. */
  changed: string[];
  /** The applications whose manifest or files it changes. */
  touched: string[];
}

export class Oracle {
  #fleet: Fleet = new Map();
  #children: Release[] = [];

  constructor(private readonly tree: WorkTree, private readonly renderer: Renderer, private readonly root: Release) {}

  /** Takes the commits in their order. */
  async render(commit: Commit): Promise<Fleet> {
    this.tree.checkOut(commit);
    const fleet = new Map([[ROOT, await this.#renderApplication(this.root)]]);
    for (const child of this.#children) fleet.set(child.metadata.name, await this.#renderApplication(child));
    return this.#fleet = fleet;
  }

  async #renderApplication(release: Release): Promise<Application> {
    const inputs = this.renderer.digestInputs(release);
    const previous = this.#fleet.get(release.metadata.name);
    if (previous?.inputs === inputs) return previous;
    const { objects: all, error } = await this.renderer.render(release);
    const objects = all.filter(({ apiVersion }) => apiVersion !== API_VERSION);
    const own = all.filter(({ apiVersion }) => apiVersion === API_VERSION);
    const unknown = own.find(({ kind }) => kind !== "Release" || release !== this.root);
    if (unknown) {
      const { kind, metadata } = unknown;
      throw new Error(
        `${release.metadata.name} renders ${kind} ${metadata.name}, but only a root's Releases are replayed`,
      );
    }
    if (release === this.root && error === undefined) this.#children = own as unknown as Release[];
    const output = digest([objects, error !== undefined, release.spec.render?.targetNamespace]);
    return { release, inputs, output, objects, ...error !== undefined && { error } };
  }
}

/**
 * Judges the commits of one fetch, whose last commit carries them all.
 * @param fleets the fleet before the fetch, and then at each commit
 * @param problems why applications do not work at the last commit
 */
export function listExpectations(fleets: readonly Fleet[], problems: ReadonlyMap<string, string>): Expectation[] {
  const start = fleets[0]!;
  const carrier = fleets.at(-1)!;
  return fleets.slice(1).map((fleet, index): Expectation => {
    const before = fleets[index]!;
    const changed = listDifferences(before, fleet, "output");
    const touched = listDifferences(before, fleet, "inputs");
    const differs = (name: string, other: Fleet): boolean => other.get(name)?.output !== carrier.get(name)?.output;
    const common = {
      touched,
      changed: changed.filter((name) =>
        name !== ROOT && carrier.has(name) && differs(name, start) && differs(name, before)
      ),
    };
    const broken = changed.find((name) => problems.has(name));
    if (broken) return { ...common, result: "bad", cause: `${broken}: ${problems.get(broken)}` };
    const doubts = [
      touched.length > 0 && carrier.get(ROOT)!.error && "the root does not render",
      touched.some((name) => problems.has(name)) && "it edits the files of a broken application, without an effect",
      touched.some((name) => fleet.get(name)?.error) && "it does not render, and is repaired in the same fetch",
      changed.some((name) => !differs(name, before) || fleet.has(name) && !carrier.has(name)) &&
      "it is undone in the same fetch",
    ];
    const cause = doubts.find(Boolean);
    return cause ? { ...common, result: "either", cause } : { ...common, result: "good" };
  });
}

export function listDifferences(before: Fleet, after: Fleet, field: "inputs" | "output"): string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name)?.[field] !== after.get(name)?.[field]);
}
