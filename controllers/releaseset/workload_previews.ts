/** Predicts which workloads have Pods in a Release's next revision. The planner asks only if a canary ran none. @module */
import type { ReleaseSet } from "../../shared/api/mod.ts";
import { isObject } from "../../shared/base/json/mod.ts";
import { isScaleTarget, scalesToZero } from "../../shared/cluster/apply/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { releaseName } from "../../shared/releaseset/names.ts";
import type { ObservedMember } from "../../shared/releaseset/members/members.ts";
import type { Workload } from "../../shared/releaseset/steps/mod.ts";
import type { PreviewRenderer } from "../../shared/release/render/preview_renderer.ts";
import { createInstallRequest } from "./install_previews.ts";

interface Manifest extends Pick<Workload, "kind" | "name"> {
  replicas: unknown;
  /** Whether an autoscaler can keep the live count at zero. */
  mayIdle: boolean;
}

export class WorkloadPreviews {
  /** By the ID of the request. The value is undefined while the render runs. */
  readonly #results = new Map<string, Manifest[] | undefined>();
  readonly #used = new Set<string>();

  constructor(private readonly renderer: PreviewRenderer | undefined, private readonly setKey: string) {}

  /** Returns undefined while the render runs. If it fails, the Release's present workloads stand in. */
  predict(
    set: ReleaseSet,
    { cluster, item, content, workloads = [] }: ObservedMember,
  ): readonly Workload[] | undefined {
    if (!this.renderer || !content) return workloads;
    const name = releaseName(set.metadata.name, cluster, item);
    const id = `${this.setKey}/${name} ${content.digest}`;
    this.#used.add(id);
    if (!this.#results.get(id)) {
      this.#results.set(id, undefined);
      const result = this.renderer.poll(id, content.digest, () => createInstallRequest(set, name, { item, content }));
      if (!result || "error" in result) return result && workloads;
      this.#results.set(id, result.objects.flatMap((object) => readManifest(object, result.objects)));
      this.renderer.remove(id);
    }
    return this.#results.get(id)!.map(({ kind, name, replicas, mayIdle }) => {
      const live = workloads.find((other) => other.kind === kind && other.name === name);
      // Only the cluster can tell whether a DaemonSet selects a node.
      return {
        kind,
        name,
        hasPods: typeof replicas === "number" && !(mayIdle && live)
          ? replicas > 0
          : live?.hasPods ?? kind !== "DaemonSet",
      };
    });
  }

  /** Drops the predictions that nothing has asked for since the last call. */
  deleteUnused(): void {
    for (const id of this.#results.keys().filter((id) => !this.#used.has(id))) {
      this.renderer?.remove(id);
      this.#results.delete(id);
    }
    this.#used.clear();
  }
}

function readManifest(object: Unstructured, all: readonly Unstructured[]): Manifest[] {
  const { kind = "", metadata: { name }, spec } = object;
  if (!isObject(spec) || !spec["template"]) return [];
  const mayIdle = all.some((other) => isScaleTarget(other, object) && scalesToZero(other));
  return [{ kind, name, replicas: spec["replicas"], mayIdle }];
}
