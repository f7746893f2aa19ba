/** Decides which of a chart's generated values a render keeps. @module */
import type { Unstructured } from "../../../kube/client/mod.ts";
import { RenderError } from "../common/error.ts";
import type { GeneratedValue } from "../engine/contract.ts";
import { EngineFailure } from "../engine/mod.ts";
import { readValue } from "../secrets/cluster_values.ts";
import { GeneratedTexts } from "./generated_text.ts";
import { selectHookValues, selectUpdatedHooks } from "./install_hook_values.ts";
import {
  createCounterpartFinder,
  type EarlierObject,
  keepGenerated,
  type Preserved,
  type Sample,
} from "./keep_generated.ts";
import { saltsInput, selectRenewed } from "./renewed_values.ts";

/**
 * Which generated values a render keeps from the earlier objects:
 * - `All`: all of them.
 * - `Secrets`: the values in Secrets, with their copies and checksums, except for those of {@link selectRenewed}.
 * - `AllIfValid`: all values, if each has an earlier one that is known to suit the chart's inputs. Otherwise the same
 *   as `Secrets`.
 */
export type KeptValues = "All" | "Secrets" | "AllIfValid";

interface Options {
  earlier: EarlierObject;
  keeps: KeptValues;
  /** The value of `helm.keepGenerated`, which decides what later upgrades keep. */
  setting: boolean | undefined;
  /** Whether upgrades apply the install hooks again, as in Argo CD. If so, those hooks keep all generated values. */
  updatesInstallHooks: boolean;
  /**
   * Renders the chart again. `select` receives the generated values of the first render, and returns those to reuse.
   * The other values are generated anew.
   */
  render(select?: (generated: readonly GeneratedValue[]) => GeneratedValue[]): Promise<Sample>;
}

/**
 * Replaces the generated values in a render of a chart with their earlier values. Returns the resulting objects, and
 * the keys of Secrets that later upgrades keep.
 */
export async function preserveValues(first: Sample, options: Options): Promise<Preserved> {
  const { earlier, keeps, setting, render } = options;
  const isLimitedToSecrets = keeps === "Secrets";
  const hooks = isLimitedToSecrets && options.updatesInstallHooks ? await selectUpdatedHooks(first, earlier) : [];
  const hookValues = hooks.length > 0 ? selectHookValues(hooks, first) : [];
  // The chart is rendered twice, and only values that differ between these two samples are preserved. A value is
  // therefore renewed if the second sample repeats it.
  const second = isLimitedToSecrets ? await repeatRenewed(first, hooks, hookValues, render) : await render();
  const findHook = createCounterpartFinder(hooks);
  const hookTexts = new GeneratedTexts(hookValues);
  const preserved = await keepGenerated(first, second, earlier, {
    isLimitedToSecrets,
    isAlsoKept: (object, value) => findHook(object) !== undefined || hookTexts.split(`${value}`).length > 1,
    replay: (replace) =>
      render((generated) => generated.map((one) => ({ ...one, value: replace(one) }))).then(
        ({ objects }) => objects,
        // The replay may fail, because a template can reject a value that was rotated on the cluster. Go on without it.
        (error) =>
          error instanceof RenderError && !(error.cause instanceof EngineFailure) ? undefined : Promise.reject(error),
      ),
  });
  if (keeps === "AllIfValid" && (!preserved.isComplete || saltsInput(first.generated, second.generated))) {
    return await preserveValues(first, { ...options, keeps: "Secrets" });
  }
  if (setting === false) return { ...preserved, keys: [] };
  if (setting || isLimitedToSecrets) return preserved;
  const renewed = new GeneratedTexts(selectRenewed(first.generated));
  const keys = preserved.keys.filter(({ value }) => renewed.split(readValue(first.objects, value)!).length === 1);
  return { ...preserved, keys };
}

/**
 * Renders the second sample. It repeats the first sample's values that an upgrade renews, such as certificates, so that
 * they are not preserved. The values of `hooks` are generated anew, so that they are preserved.
 */
async function repeatRenewed(
  first: Sample,
  hooks: readonly Unstructured[],
  hookValues: readonly GeneratedValue[],
  render: Options["render"],
): Promise<Sample> {
  if (hooks.length === 0 || selectRenewed(first.generated).length === 0) return await render(selectRenewed);
  const fresh = await render();
  // Replace each value of a hook with a fresh one. Identical generator calls get their results in order, so omitting a
  // value would shift the later ones.
  const replace = (one: GeneratedValue): GeneratedValue =>
    hookValues.includes(one) && fresh.generated[first.generated.indexOf(one)] || one;
  const sample = await render((generated) => selectRenewed(generated).map(replace));
  // Take the hooks themselves from the fresh render, because they can contain a generated value in a form that cannot
  // be recognized, such as a formatted time.
  const findHook = createCounterpartFinder(hooks);
  const findFresh = createCounterpartFinder(fresh.objects.filter(findHook));
  const objects = sample.objects.map((object) => findFresh(object) ?? object);
  return { ...sample, objects, generated: [...sample.generated, ...fresh.generated] };
}
