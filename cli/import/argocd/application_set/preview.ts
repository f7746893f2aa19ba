/** Lists the Applications that an ApplicationSet generates now, so that their sources can be built. @module */
import { unlessThrown } from "../../../../shared/base/errors/mod.ts";
import { cloneJson, type JsonObject } from "../../../../shared/base/json/mod.ts";
import { ConversionError, Fields } from "../../../../shared/convert/fields.ts";
import type { ArgoContext } from "../context.ts";
import { Placeholders } from "../../../../shared/convert/argocd/placeholders.ts";
import { renderApplication } from "../../../../shared/convert/argocd/application_set/release_set/draft.ts";
import { readTemplate } from "../../../../shared/convert/argocd/application_set/generate.ts";
import { generate } from "../../../../shared/convert/argocd/application_set/release_set/generators.ts";
import { lookUp, type SetContext } from "../../../../shared/convert/argocd/application_set/release_set/parameters.ts";
import { TemplateRenderer } from "../../../../shared/convert/argocd/application_set/release_set/template.ts";
import { createMatchReader } from "./local_matches.ts";

/** The values of pull requests and of unknown clusters are placeholders. Errors are left to the conversion. */
export function previewApplicationSet(
  object: JsonObject,
  known: Pick<ArgoContext, "importer" | "clusters" | "folders">,
): JsonObject[] {
  const set = new Fields(cloneJson(object)).at("spec");
  const placeholders = new Placeholders();
  const isGo = set.peek("goTemplate") === true;
  const context: SetContext = {
    ...known,
    namespace: "",
    projects: [],
    settings: { ignore: [] },
    placeholders,
    isGo,
    renderer: new TemplateRenderer(placeholders, isGo),
    expand: known.clusters.list.length > 0 ? ["git", "clusters"] : ["git"],
    addSource: (_kind, { url }) => url,
    copySecret: ({ name }) => name,
    readMatches: createMatchReader(known),
  };
  const render = (entry: Fields): JsonObject[] =>
    generate(entry, context).map((parameters) => ({
      ...renderApplication(set, readTemplate(set, entry), (name) => lookUp(parameters, name), context),
      kind: "Application",
    }));
  const entries = unlessThrown(ConversionError, () => set.items("generators")) ?? [];
  return entries.flatMap((entry) => unlessThrown(ConversionError, () => render(entry)) ?? []);
}
