/** Renders the chart with Helm. @module */
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { parseDocuments, parseYaml } from "../../../shared/base/yaml/mod.ts";
import { pinnedProgram } from "../../external/kube/binaries.ts";
import { readPage, yamlExamples } from "../docs/markdown.ts";
import { run } from "../node/run.ts";

// deno-lint-ignore no-explicit-any
export type Manifest = any;

export const CHART: string = join(ROOT, "deploy/chart");

export async function renderChart(values: object = {}, ...flags: string[]): Promise<Manifest[]> {
  const args = ["template", "convoy", CHART, "--values=-", ...flags];
  const text = await run(await pinnedProgram("helm"), args, JSON.stringify(values));
  return parseDocuments(text).map(({ value }) => value).filter(Boolean);
}

/** Returns the pod templates of the API server, the controller manager and the observer, in this order. */
export function listPodTemplates(objects: readonly Manifest[]): Manifest[] {
  return ["apiserver", "controller-manager", "observer"].map((name) =>
    objects.find(({ metadata, spec }) => metadata.name === `convoy-${name}` && spec?.template).spec.template
  );
}

/** Returns the examples of chart values on a page of the manual. */
export function readValuesExamples(page: string): Manifest[] {
  return yamlExamples(readPage(page)).filter((text) => text.startsWith("# values.yaml"))
    .map((text) => parseYaml(text).value);
}
