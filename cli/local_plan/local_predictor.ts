/**
 * Works out the diff and the consequences for each Release in a local plan. It extends the server's `Predictor`, and
 * rewords the messages for a user who has no cluster or Convoy server.
 * @module
 */
import {
  type Prediction,
  Predictor,
  type PredictorDeps,
  type ReleaseChange,
  type RenderedChange,
} from "../../controllers/plan/mod.ts";
import type { Release } from "../../shared/api/mod.ts";
import { type Gap, OBSERVING_HOLD } from "../../shared/api/plan/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { needsClusterVariable } from "../../shared/convert/flux/variables.ts";
import { isRelevant, toLocalAdvice } from "./advice.ts";
import { equalJson } from "../../shared/base/json/mod.ts";

const MAX_NAMES = 10;

interface LocalPredictorOptions {
  /** Whether the user has passed both `--kube-version` and `--api-versions`. */
  hasCapabilities: boolean;
  isParent(release: Release): boolean;
  onRender(release: Release): void;
  /**
   * Called with the render from which an application's diff is about to be computed. If it is called again for the same
   * Release, the later render replaces the earlier one.
   */
  onPredicted(release: Release, rendered: RenderedChange): void;
}

function toNote(message: string): Gap {
  return { cause: "Limitation", message };
}

export class LocalPredictor extends Predictor {
  constructor(deps: PredictorDeps, private readonly options: LocalPredictorOptions) {
    super(deps);
  }

  /**
   * Whether the change affects the inputs of a Release's render. The inherited method counts every file in a folder
   * without a kustomization as an input, even a file that only child applications read. This override also compares the
   * files and settings that Kustomize would get, and returns false if the change leaves them unchanged.
   */
  override async hasChangedInputs(...[before, after]: Parameters<Predictor["hasChangedInputs"]>) {
    const isChanged = await super.hasChangedInputs(before, after);
    const { spec } = after.release;
    const mayBeSame = isChanged && spec.render.kustomize && !spec.render.helm && equalJson(before.release.spec, spec) &&
      [before, after].every(({ hubObjects, targetObjects }) => !hubObjects?.size && !targetObjects?.size);
    return mayBeSame ? !await this.hasSameJob(before, after) : isChanged;
  }

  override async render(change: ReleaseChange, signal: AbortSignal): Promise<RenderedChange> {
    const { release } = (change.after ?? change.before)!;
    if (release.spec.hub) return await super.render(change, signal);
    this.options.onRender(release);
    const rendered = await super.render(change, signal);
    return {
      ...rendered,
      predict: async (...args) => {
        this.options.onPredicted(release, rendered);
        return this.#reword(await rendered.predict(...args), change, rendered);
      },
    };
  }

  #reword({ renderRef: _, ...prediction }: Prediction, change: ReleaseChange, rendered: RenderedChange): Prediction {
    const { before, after, substitutes } = rendered;
    const { convertedFrom } = (change.after ?? change.before)!.release.spec;
    const advise = (message: string): string => toLocalAdvice(message, convertedFrom?.kind);
    const consequences = prediction.consequences.filter(isRelevant)
      .map((one) => one.message ? { ...one, message: advise(one.message) } : one);
    const error = change.after?.release.spec.convertedFrom?.error;
    if (error && needsClusterVariable(error)) {
      const message = `${advise(error)}. If that is a ConfigMap, pass it with --with`;
      return { isChanged: false, consequences: [], holds: [], notChecked: [toNote(message)] };
    }
    const notChecked = prediction.notChecked.filter(isRelevant).map((gap): Gap => ({
      ...gap,
      message: advise(gap.message),
    }));
    // Warn if the diff is empty but the render used substitutes for cluster data, such as placeholders. They may hide a
    // difference. Skip the warning for a parent, such as an app of apps. Convoy renders a parent whenever its
    // children's files change, so its diff is often empty. The children's diffs show the effect.
    const isEmpty = before && after && !prediction.diff && !this.options.isParent(change.after!.release);
    const used = isEmpty ? this.#listSubstitutes(substitutes) : [];
    if (used.length > 0) {
      notChecked.push(toNote(`its diff is empty, but it was rendered with ${used.join(", and with ")}`));
    }
    return {
      ...prediction,
      consequences,
      notChecked,
      holds: prediction.holds.filter((hold) => hold !== OBSERVING_HOLD),
    };
  }

  #listSubstitutes({ placeholders, hasLookups, readsCapabilities }: RenderedChange["substitutes"]): string[] {
    return [
      placeholders.length > 0 && `placeholders for ${formatNames(placeholders, MAX_NAMES)} (see --with)`,
      readsCapabilities && !this.options.hasCapabilities &&
      "Helm's default capabilities (see --kube-version and --api-versions)",
      hasLookups && "lookups that find nothing",
    ].filter((text) => text !== false);
  }
}
