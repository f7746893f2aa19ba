/** Predicts which workloads have Pods in a Release's next revision. The planner asks only if a canary ran none. @module */
import type { Cluster, Release, ReleaseSet } from "../../shared/api/mod.ts";
import { isObject } from "../../shared/base/json/mod.ts";
import {
  getDefaultNamespace,
  isScaleTarget,
  resolveIgnoreRules,
  scalesToZero,
} from "../../shared/cluster/apply/mod.ts";
import { advance, covers } from "../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { releaseName } from "../../shared/releaseset/names.ts";
import type { ObservedMember } from "../../shared/releaseset/members/members.ts";
import type { Workload } from "../../shared/releaseset/steps/mod.ts";
import type { PreviewRenderer } from "../../shared/release/render/preview_renderer.ts";
import { createInstallRequest } from "./install_previews.ts";

interface Manifest extends Pick<Workload, "kind" | "name"> {
  /** The workload's kind, name and labels, which decide which ignore rules apply to it. */
  header: Unstructured;
  replicas: unknown;
  /**
   * Whether the rendered manifests have an autoscaler that can scale the workload to zero. It is unset if they have no
   * autoscaler for the workload.
   */
  mayIdle: boolean | undefined;
}

export class WorkloadPreviews {
  /** By the ID of the request. The value is undefined while the render runs. */
  readonly #results = new Map<string, Manifest[] | undefined>();
  readonly #used = new Set<string>();

  constructor(private readonly renderer: PreviewRenderer | undefined, private readonly setKey: string) {}

  /** Returns undefined while the render runs. If it fails, the Release's present workloads stand in. */
  predict(
    set: ReleaseSet,
    { cluster, item, content, live: release, workloads = [] }: ObservedMember,
    findCluster: (release: Release) => Cluster | undefined,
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
    const next = { ...release, spec: content.spec } as Release;
    const ignoreRules = release && findCluster(release)?.spec.drift?.ignore;
    return this.#results.get(id)!.map((manifest) => {
      const { kind, name, header } = manifest;
      const live = workloads.find((other) => other.kind === kind && other.name === name);
      const namespace = header.metadata.namespace || (release && getDefaultNamespace(next, "apps"));
      const object = { ...header, metadata: { ...header.metadata, ...namespace && { namespace } } };
      return {
        kind,
        name,
        hasPods: predictPods(manifest, live, resolveIgnoreRules(next, object, object, { ignoreRules })),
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

function predictPods(
  { kind, replicas, mayIdle }: Manifest,
  live: Workload | undefined,
  { paths, managers }: ReturnType<typeof resolveIgnoreRules>,
): boolean {
  // Without a replica count, the workload is predicted to have Pods if it has some now. A new DaemonSet is predicted to
  // have none, because only the cluster can tell whether it selects any node.
  if (typeof replicas !== "number") return live?.hasPods ?? kind !== "DaemonSet";
  if (!live) return replicas > 0;
  if (mayIdle || covers(advance(advance(paths, { key: "spec" }), { key: "replicas" }))) return live.hasPods;
  // Even with `replicas: 0`, a workload that has Pods now may keep them if something else sets its replica count: a
  // field manager in the ignore rules, or an autoscaler that is not among the rendered objects.
  const mayKeepCount = managers.length > 0 || (live.isScaled === true && mayIdle === undefined);
  return replicas > 0 || (mayKeepCount && live.hasPods);
}

function readManifest(object: Unstructured, all: readonly Unstructured[]): Manifest[] {
  const { apiVersion, kind = "", metadata: { name, namespace = "", labels = {} }, spec } = object;
  if (!isObject(spec) || !spec["template"]) return [];
  const autoscalers = all.filter((other) => isScaleTarget(other, object));
  const mayIdle = autoscalers.length > 0 ? autoscalers.some(scalesToZero) : undefined;
  const header = { apiVersion, kind, metadata: { name, namespace, labels } };
  return [{ kind, name, header, replicas: spec["replicas"], mayIdle }];
}
