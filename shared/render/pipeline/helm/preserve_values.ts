/**
 * Decides which of a chart's generated values, such as random passwords and certificates, keep their earlier values
 * when the chart is rendered again.
 * @module
 */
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
 * Which generated values a new render takes from the previous versions of its objects:
 * - `All`: all of them.
 * - `Secrets`: the values in Secrets, with their copies and checksums. The values that {@link selectRenewed} selects,
 *   such as certificates, are still generated anew.
 * - `AllIfValid`: like `All`, but falls back to `Secrets` if an earlier value is missing or may be outdated. For
 *   example, the `bcrypt` hash of a supplied password may be outdated, because the user may have changed the password.
 */
export type KeptValues = "All" | "Secrets" | "AllIfValid";

interface Options {
  earlier: EarlierObject;
  keeps: KeptValues;
  /**
   * The Release's `spec.render.helm.keepGenerated`. If it is false, later upgrades keep no generated values. If it is
   * unset, they keep values such as passwords, but renew certificates, times and salted hashes.
   */
  setting: boolean | undefined;
  /** Whether upgrades apply the install hooks again, as in Argo CD. If so, those hooks keep all generated values. */
  updatesInstallHooks: boolean;
  /**
   * Renders the chart again. `select` receives the values that the first render has generated, and returns those to
   * reuse. The other values are generated anew.
   */
  render(select?: (generated: readonly GeneratedValue[]) => GeneratedValue[]): Promise<Sample>;
}

/**
 * Replaces the generated values in `first`, a new render of a chart, with their earlier values. Returns the resulting
 * objects, and the Secret keys whose generated values must also be preserved in later upgrades.
 */
export async function preserveValues(first: Sample, options: Options): Promise<Preserved> {
  const { earlier, keeps, setting, render } = options;
  const isLimitedToSecrets = keeps === "Secrets";
  const hooks = isLimitedToSecrets && options.updatesInstallHooks ? await selectUpdatedHooks(first, earlier) : [];
  const hookValues = hooks.length > 0 ? selectHookValues(hooks, first) : [];
  // Render the chart a second time to find the generated fields. Only a field that differs between the two renders gets
  // its earlier value back. With `isLimitedToSecrets`, values such as certificates must be renewed, so `repeatRenewed`
  // makes them equal in both renders.
  const second = isLimitedToSecrets ? await repeatRenewed(first, hooks, hookValues, render) : await render();
  const findHook = createCounterpartFinder(hooks);
  const hookTexts = new GeneratedTexts(hookValues);
  const preserved = await keepGenerated(first, second, earlier, {
    isLimitedToSecrets,
    isAlsoKept: (object, value) => findHook(object) !== undefined || hookTexts.split(`${value}`).length > 1,
    replay: (replace) =>
      render((generated) => generated.map((one) => ({ ...one, value: replace(one) }))).then(
        ({ objects }) => objects,
        // If a template rejects an earlier value, such as one that someone has changed on the cluster, continue without
        // the result of this render.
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
 * Renders the chart a second time. The caller restores a field's earlier value only if the field differs between this
 * render and `first`. Therefore:
 * - This render copies the values that an upgrade must renew, such as certificates, from `first`.
 * - It generates `hookValues` anew, so that the caller restores their earlier values.
 */
async function repeatRenewed(
  first: Sample,
  hooks: readonly Unstructured[],
  hookValues: readonly GeneratedValue[],
  render: Options["render"],
): Promise<Sample> {
  if (hooks.length === 0 || selectRenewed(first.generated).length === 0) return await render(selectRenewed);
  const fresh = await render();
  // Replace each of `hookValues` with its value from `fresh`, instead of omitting it from the list of reused values.
  // Identical generator calls take their results from that list in order, so an omission would shift the later ones.
  const replace = (one: GeneratedValue): GeneratedValue =>
    hookValues.includes(one) && fresh.generated[first.generated.indexOf(one)] || one;
  const sample = await render((generated) => selectRenewed(generated).map(replace));
  // `hookValues` can miss a value that a hook has transformed, such as a formatted time. So take the hook objects from
  // `fresh`. There, all generated values differ from `first`, so the caller restores all of them.
  const findHook = createCounterpartFinder(hooks);
  const findFresh = createCounterpartFinder(fresh.objects.filter(findHook));
  const objects = sample.objects.map((object) => findFresh(object) ?? object);
  return { ...sample, objects, generated: [...sample.generated, ...fresh.generated] };
}
