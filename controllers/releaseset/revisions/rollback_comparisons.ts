/** Renders the revisions that a step compares after a rollback. The planner asks only until a fix is named or deployed. @module */
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import { repeatsRollback, type RollbackRenders } from "../../../shared/release/diff/mod.ts";
import type { PreviewRenderer } from "../../../shared/release/render/preview_renderer.ts";
import { releaseName } from "../../../shared/releaseset/names.ts";
import type { RollbackComparison } from "../../../shared/releaseset/steps/mod.ts";
import { createInstallRequest } from "../install_previews.ts";
import type { ObservedCluster } from "../observe/cluster_state.ts";

type Sides = Record<"good" | "bad" | "candidate", ObservedCluster>;

const SIDES = ["good", "bad", "candidate"] as const;

export class RollbackComparisons {
  #earlier = new Map<string, boolean>();
  #used = new Map<string, boolean>();
  /** The keys of the renderer's jobs. */
  #jobs = new Set<string>();
  #polled = new Set<string>();

  constructor(private readonly renderer: PreviewRenderer | undefined, private readonly setKey: string) {}

  /** Never waits. A finished render enqueues the set. */
  compare(set: ReleaseSet, sides: Sides): RollbackComparison {
    const key = SIDES.map((side) => sides[side].members.map(({ item, digest }) => `${item} ${digest}`)).join("\n");
    const result = this.#used.get(key) ?? this.#earlier.get(key) ?? this.#render(set, sides);
    if (typeof result === "boolean") this.#used.set(key, result);
    return result;
  }

  /** Drops the results and the Renders that nothing has asked for since the last call. */
  deleteUnused(): void {
    for (const key of this.#jobs.difference(this.#polled)) this.renderer?.remove(key);
    this.#jobs = this.#polled;
    this.#polled = new Set();
    this.#earlier = this.#used;
    this.#used = new Map();
  }

  close(): void {
    for (const key of this.#jobs.union(this.#polled)) this.renderer?.remove(key);
  }

  #render(set: ReleaseSet, sides: Sides): RollbackComparison {
    const releases: Partial<RollbackRenders>[] = [];
    const gaps = new Set<RollbackComparison>();
    for (const item of new Set([...sides.good.members, ...sides.bad.members].map(({ item }) => item))) {
      const members = SIDES.map((side) => sides[side].members.find((member) => member.item === item));
      if (members[0]?.digest === members[1]?.digest) continue;
      const name = releaseName(set.metadata.name, sides.good.cluster, item);
      const renders: Partial<RollbackRenders> = {};
      for (const [index, side] of SIDES.entries()) {
        const { content, problem } = members[index] ?? {};
        if (!members[index] || problem?.reason === "NotInRevision") continue;
        if (!content || !this.renderer) return "Unknown";
        const key = `${this.setKey}/${name} rollback ${content.digest}`;
        this.#polled.add(key);
        const result = this.renderer.poll(key, key, () => createInstallRequest(set, name, { item, content }));
        if (!result || "error" in result) gaps.add(!result || result.isPending ? "Loading" : "Unknown");
        else Object.assign(renders, { [side]: result, release: renders.release ?? result.release });
      }
      if (renders.release) releases.push(renders);
    }
    if (gaps.size > 0) return gaps.has("Loading") ? "Loading" : "Unknown";
    return repeatsRollback(releases as RollbackRenders[]);
  }
}
