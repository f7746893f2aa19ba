/** Predicts whether a set is going to apply an object to a cluster that its rollout has yet to reach. @module */
import { type Release, type ReleaseSet, SET_ITEM, SET_ROLLOUT } from "../../api/mod.ts";
import { makesPreviews } from "../../api/preview/mod.ts";
import { listSteps, parseStepRevision } from "../../api/state/mod.ts";
import { unlessRejected } from "../../base/errors/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { createManifestFinder } from "../../hub/mod.ts";
import { ignoreForbidden } from "../../kube/client/mod.ts";
import { RenderStoreError } from "../../render/pipeline/mod.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";
import { loadSetPreview } from "../changes/handover.ts";
import { getInstallPreviews } from "../diff/mod.ts";
import type { CommitRenders } from "./commit_renders.ts";
import type { SupplyHub, Upcoming } from "./deliveries.ts";

/** `Previewing` means that the answer is about to be known. */
export type Forecast = typeof LIKELIEST_FIRST[number];

const LIKELIEST_FIRST = ["Rendered", "Previewing", "Unknown", "Absent"] as const;

export class SetForecast {
  readonly #examples = new Map<ReleaseSet, Map<string, Release>>();

  constructor(
    private readonly hub: SupplyHub,
    private readonly releases: readonly Release[],
    private readonly renders: CommitRenders,
  ) {}

  async predict(upcoming: readonly Upcoming[], key: EntryKey): Promise<Forecast> {
    const results = new Set<Forecast>();
    for (const one of upcoming) {
      results.add(await ignoreForbidden(this.#readPreview(one, key)) ?? await this.#readExample(one, key));
    }
    return LIKELIEST_FIRST.find((one) => results.has(one)) ?? "Unknown";
  }

  async #readPreview({ set, revision, newName, member }: Upcoming, key: EntryKey): Promise<Forecast | undefined> {
    const { client } = this.hub;
    if (revision !== set.status?.revision) return undefined;
    const preview = await loadSetPreview(client, set, member ?? newName!);
    if (preview) return createManifestFinder(preview.objects, preview.release)(key) ? "Rendered" : "Absent";
    if (member) return undefined;
    for (const { pending } of listSteps(set).filter((step) => makesPreviews(set, step))) {
      const { previewRef, installs = 0 } = pending ?? {};
      const listed = previewRef
        ? await unlessRejected(RenderStoreError, getInstallPreviews(client, set, previewRef))
        : [];
      if ((listed?.length ?? 0) < installs) return "Previewing";
    }
    return undefined;
  }

  async #readExample({ set, revision, item, content }: Upcoming, key: EntryKey): Promise<Forecast> {
    if (!("spec" in content)) return "Unknown";
    const spec = content.spec as Release["spec"];
    const examples = this.#examples.getOrInsertComputed(set, () => this.#indexExamples(set));
    const equal = examples.get(identifyInputs(spec));
    const example = equal ?? examples.get(identifyFiles(spec, revision, item));
    const isRendered = example && await this.renders.rendersObject(example, key);
    if (isRendered === undefined) return "Unknown";
    if (isRendered) return "Rendered";
    return equal && !equal.status?.references ? "Absent" : "Unknown";
  }

  #indexExamples(set: ReleaseSet): Map<string, Release> {
    const examples = new Map<string, Release>();
    for (const member of this.releases.filter((one) => this.hub.findSet(one) === set)) {
      const { metadata: { labels, annotations }, spec } = member;
      const { revision } = parseStepRevision(annotations?.[SET_ROLLOUT]) ?? {};
      examples.getOrInsert(identifyInputs(spec), member);
      examples.getOrInsert(identifyFiles(spec, revision, labels?.[SET_ITEM]), member);
    }
    return examples;
  }
}

function identifyInputs({ source, render, pinnedInputs }: Release["spec"]): string {
  return canonicalJson([source, render, pinnedInputs ?? null]);
}

function identifyFiles({ source, render }: Release["spec"], revision = "", item = ""): string {
  return canonicalJson([source, render.targetNamespace ?? "", revision, item]);
}
