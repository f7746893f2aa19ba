/** Names the rotated Secrets that a pinned or rolled-back step lacks. Their old values are usually revoked soon. @module */
import type { Plan } from "../../shared/releaseset/steps/mod.ts";
import type { ReleaseSet, StepStatus } from "../../shared/api/mod.ts";
import { readAwaitedRevision } from "../../shared/api/preview/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { listChangedSecrets } from "../../shared/release/diff/mod.ts";
import type { Fleet } from "./fleet.ts";

const MAX_NAMES = 20;
/** Each Release has its own Renders, so only those of a step's first clusters are read. */
const MAX_RENDERED_CLUSTERS = 5;

export class LackingSecrets {
  /** By the names of two Renders, which never change. */
  #known = new Map<string, string[]>();

  constructor(private readonly client: KubeClient, private readonly metadata: ReleaseSet["metadata"]) {}

  /** Returns the steps with `lacksSecrets`. */
  async update(steps: readonly StepStatus[], fleet: Fleet, plan: Plan): Promise<StepStatus[]> {
    const used = new Map<string, string[]>();
    const updated: StepStatus[] = [];
    for (const { lacksSecrets: _, ...status } of steps) {
      const names = new Set<string>();
      for (
        const pair of (status.trigger ?? "Promotion") === "Promotion" ? [] : listRenderPairs(status.step, fleet, plan)
      ) {
        const key = pair.join();
        const changed = used.get(key) ?? this.#known.get(key) ??
          await listChangedSecrets(this.client, this.metadata, pair);
        used.set(key, changed);
        for (const name of changed) names.add(name);
      }
      updated.push({ ...status, ...names.size > 0 && { lacksSecrets: [...names].sort().slice(0, MAX_NAMES) } });
    }
    this.#known = used;
    return updated;
  }
}

/** Pairs the referenced data and the objects that the step's Releases have with those that they get later. */
function listRenderPairs(
  step: number,
  fleet: Fleet,
  { assignments, progress }: Plan,
): [string | undefined, string | undefined][] {
  return [...assignments].filter(([, own]) => own.step === step).flatMap(([cluster, { revision }], index) => {
    const newest = new Map(
      fleet.find(progress.revisions[0]!.revision, cluster)!.members.map(({ item, content }) => [item, content]),
    );
    return fleet.find(revision, cluster)!.members.flatMap(
      ({ item, content, live }): ReturnType<typeof listRenderPairs> => {
        const preview = live && index < MAX_RENDERED_CLUSTERS ? readAwaitedRevision(live)?.preview : undefined;
        return [
          [content?.spec.pinnedInputs?.references, newest.get(item)?.spec.pinnedInputs?.references],
          [preview?.baseRenderRef, preview?.renderRef],
        ];
      },
    );
  });
}
