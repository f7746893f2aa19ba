/** Adjusts a converted ApplicationSet to what its local directories render. @module */
import { join } from "../../../../shared/base/paths/mod.ts";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import { Fields } from "../../../../shared/convert/fields.ts";
import type { SetContext } from "../../../../shared/convert/argocd/application_set/release_set/parameters.ts";
import { hasGeneratedValue } from "../../../../shared/convert/argocd/placeholders.ts";
import { RenderError } from "../../../../shared/render/pipeline/mod.ts";
import type { Conversion } from "../../../../shared/convert/conversion.ts";
import { removeChildren } from "../../../../shared/convert/argocd/app_of_apps.ts";
import { isReplaced } from "../../../../shared/convert/argocd/kinds.ts";
import { isFile } from "../local_files.ts";
import { reportRenderAssumptions } from "../assumptions.ts";
import { reportDeleteHooks } from "../delete_hooks.ts";
import type { Draft } from "../../../../shared/convert/argocd/application_set/release_set/draft.ts";
import type { BuiltFolder } from "../../../../shared/convert/checkout.ts";
import { getNamespacedName, type InputObject } from "../../../../shared/convert/objects.ts";
import type { ArgoContext } from "../context.ts";
import { listMatches } from "./local_matches.ts";

/** Builds a folder for each generated Application that uses it. `render` has the set's settings, with placeholders. */
export type SourceBuilder = (folder: string, render: JsonObject) => Promise<(BuiltFolder | RenderError)[]>;

/**
 * Adjusts a draft to the local directories that its source path can match.
 * Keeps a Release from deploying Argo CD's own objects, which are converted separately.
 * @returns false if the draft would deploy nothing else
 */
export async function adjustToLocalPaths(
  conversion: Conversion,
  draft: Draft,
  context: SetContext & Pick<ArgoContext, "folders">,
  build: SourceBuilder,
): Promise<boolean> {
  const set = conversion.fields.at("spec");
  const { spec, repoURL, parameters: { git } } = draft;
  const { placeholders, folders } = context;
  const fields = new Fields(spec);
  const path = fields.string("source.git.path");
  const root = repoURL && folders.find(repoURL, ".");
  const report = (paths: (string | undefined)[]): void => {
    reportDeleteHooks(conversion, paths, folders);
    reportRenderAssumptions(conversion, spec, paths, folders);
  };
  if (!path || !root) {
    report([undefined]);
    if (path && fields.peek("render.targetNamespace") === "argocd" && fields.peek("render.type") !== "Helm") {
      set.note(
        "template",
        "its source is not in the input: if the source contains Applications, the Releases would deploy them",
      );
    }
    return true;
  }
  const isItem = git?.patterns.directories && placeholders.find(path)?.cel === "item.path";
  const pattern = placeholders.replace(path, ({ cel }) => cel === "item.path" ? "**" : "*");
  const paths = path === "." ? [path] : listMatches(root, isItem ? git.patterns : { directories: [pattern] });
  report(paths.map((path) => join(root, path)));
  const render = spec["render"] as JsonObject;
  // The Application's name can be too long for a Helm release name, which only a chart needs.
  const hasChart = paths.some((path) => isFile(join(root, path, "Chart.yaml")));
  if (
    hasGeneratedValue([path, draft.name]) && !isItem && render["type"] === undefined && paths.length > 0 && !hasChart
  ) {
    delete render["helm"];
  }

  const empty: string[] = [];
  const children: InputObject[] = [];
  for (const match of paths) {
    const results = await build(join(root, match), render);
    const built = results.flatMap((result) => result instanceof RenderError ? [] : result);
    if (built.length < results.length && folders.mayHoldApplications(join(root, match))) {
      set.report(
        "spec.template",
        `${match} may hold Applications, which its Release would deploy, but the folder cannot be built`,
      );
    }
    const found = built.flatMap(({ objects }) => objects).filter(({ object }) => isReplaced(object));
    if (
      found.some(({ object }) => hasGeneratedValue(object.spec) || hasGeneratedValue(getNamespacedName(object).name))
    ) {
      set.fail(
        "template",
        `the Applications in ${match} depend on generated values: add the cluster Secrets with -f, or import from the cluster`,
      );
    }
    const idle = built.filter(({ objects, skipped }) =>
      skipped.length === 0 && objects.every(({ object }) => isReplaced(object))
    );
    const canExclude = isItem || !hasGeneratedValue(spec["source"]);
    if (found.length > 0 && idle.length === results.length && canExclude) empty.push(match);
    else {
      children.push(...found);
      if (idle.length > 0 && !spec["allowEmpty"]) conversion.noteEmpty(`an Application for "${match}"`);
    }
  }
  if (children.length > 0) removeChildren(spec, children, "Original");
  if (empty.length === 0) return true;
  set.note(
    "template",
    `no Release for ${empty.join(", ")}: it holds only Argo CD's objects, which are converted separately`,
  );
  if (isItem) git.patterns.exclude = [...new Set([...git.patterns.exclude ?? [], ...empty])];
  return empty.length < paths.length;
}
