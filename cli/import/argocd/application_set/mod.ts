/** Imports an ApplicationSet, with what the local copies of its repositories show. @module */
import type { Draft } from "../../../../shared/convert/argocd/application_set/release_set/draft.ts";
import { addDrafts, draftSet, isSet } from "../../../../shared/convert/argocd/application_set/release_set/convert.ts";
import { SECRET_TYPE_LABEL } from "../../../../shared/convert/argocd/secret_data.ts";
import type { Conversion } from "../../../../shared/convert/conversion.ts";
import type { ArgoContext } from "../context.ts";
import { createMatchReader } from "./local_matches.ts";
import { adjustToLocalPaths, type SourceBuilder } from "./local_paths.ts";

/** @throws ConversionError, PluginError */
export async function convertApplicationSet(
  conversion: Conversion,
  argo: ArgoContext,
  builder: SourceBuilder,
): Promise<void> {
  const { drafts: generated, context } = draftSet(conversion, { ...argo, readMatches: createMatchReader(argo) });
  if (generated.length === 0 && mayHaveApplications(conversion)) {
    conversion.fields.fail(
      "spec.generators",
      "they generate no Applications from this input, but may do so in Argo CD: add the cluster Secrets and repositories with -f",
    );
  }
  const drafts: Draft[] = [];
  for (const draft of generated) {
    if (await adjustToLocalPaths(conversion, draft, { ...argo, ...context }, builder)) drafts.push(draft);
  }
  const isOne = drafts.filter(({ suffix }) => suffix === "").length === 1 && isSet(drafts[0]!.parameters);
  const names = drafts.map(({ title, suffix, cluster }, i) => {
    if (isOne && suffix === "") return argo.name;
    const name = (isOne || !/[a-z0-9]/i.test(title) ? argo.name : title) + suffix;
    const earlier = drafts.slice(0, i).filter((other) => other.title === title && other.suffix === suffix).length;
    return argo.importer.names.claim(`ApplicationSet/${argo.name}/${name}/${cluster?.name}/${earlier}`, name);
  });
  addDrafts(conversion, { drafts, context }, names);
  if (drafts.length === 0) conversion.note("it generates nothing that needs a Release");
  else if (!isOne) conversion.note(`converted to ${names.join(", ")}`, "Minor");
  if (drafts.some(({ parameters }) => parameters.clusters) && argo.clusters.list.length === 0) {
    conversion.note(
      "the input has no cluster Secrets: give each Cluster the name, labels and annotations of its Secret, " +
        `including the label ${SECRET_TYPE_LABEL}=cluster`,
    );
  }
}

/** Whether an ApplicationSet that generated nothing here has Applications, or depends on more than its own lists. */
function mayHaveApplications({ fields }: Conversion): boolean {
  if (fields.has("status")) return fields.items("status.resources").length > 0;
  return fields.items("spec.generators").some((generator) => !generator.has("list"));
}
