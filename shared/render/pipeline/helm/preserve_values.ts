/** Decides which of a chart's generated values a render keeps. @module */
import { RenderError } from "../common/error.ts";
import type { GeneratedValue } from "../engine/contract.ts";
import { EngineFailure } from "../engine/mod.ts";
import { readValue } from "../secrets/cluster_values.ts";
import { GeneratedTexts } from "./generated_text.ts";
import { type EarlierObject, keepGenerated, type Preserved, type Sample } from "./keep_generated.ts";
import { saltsInput, selectRenewed } from "./renewed_values.ts";

/**
 * - `Secrets`: the values in Secrets, with their copies and checksums, except for those of {@link selectRenewed}.
 * - `AllIfValid`: all values, if each has an earlier one that is known to suit the chart's inputs. Otherwise like `Secrets`.
 */
export type KeptValues = "All" | "Secrets" | "AllIfValid";

interface Options {
  earlier: EarlierObject;
  keeps: KeptValues;
  /** The value of `helm.keepGenerated`, which decides what later upgrades keep. */
  setting: boolean | undefined;
  /** Renders again. `select` receives the first sample's values, and returns those that the generators return again. */
  render(select?: (generated: readonly GeneratedValue[]) => GeneratedValue[]): Promise<Sample>;
}

/** Returns the objects of the sample with their earlier values, and the keys of Secrets that later upgrades keep. */
export async function preserveValues(first: Sample, options: Options): Promise<Preserved> {
  const { earlier, keeps, setting, render } = options;
  const isLimitedToSecrets = keeps === "Secrets";
  // A value that is equal in both samples is not preserved.
  const second = await render(isLimitedToSecrets ? selectRenewed : undefined);
  const preserved = await keepGenerated(first, second, earlier, {
    isLimitedToSecrets,
    replay: (replace) =>
      render((generated) => generated.map((one) => ({ ...one, value: replace(one) }))).then(
        ({ objects }) => objects,
        // A template may reject a rotated value.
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
