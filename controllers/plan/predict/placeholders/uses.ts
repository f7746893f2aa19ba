/** Finds the steps of a render that may treat a real value differently from its placeholder. @module */
import { equalJson, isObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import {
  hasCharts,
  isChartFile,
  listSourceFiles,
  listSources,
  type RenderJob,
} from "../../../../shared/render/pipeline/mod.ts";
import { hasPlaceholder } from "./placeholder.ts";
import { type Trace, traceValues } from "./branches.ts";
import type { ReplacedNames } from "./flow.ts";
import type { Placeholders } from "./placeholders.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { isTemplateSyntaxError } from "../../../../shared/render/pipeline/engine/mod.ts";
import { listConstraints } from "./constraints.ts";

/** A substitution that cuts, replaces or converts its variable. Defaults depend only on emptiness. */
const EXPRESSION = /\$\{(\w+)(?:[#%/^,]|:[ \d])[^}\n]{0,200}\}/g;
/** The parts of a kustomization or patch that match or split a value. */
const MATCHER = /(?:(?:label|annotation)Selector|delimiter)"?: *[^\s{].{0,200}|\bop"?: *"?test\b|\.\[\w+=.{0,200}/g;
/** The fields by which Kustomize identifies an image or a list item. */
const IDENTIFIER = /"(?:image|name|mountPath)":"[^"]*"/g;

/** Returns why `objects`, which `job` has rendered with placeholders, may miss an effect of the change. */
export function explainHiddenEffect(
  placeholders: Placeholders,
  job: RenderJob,
  base: RenderJob | undefined,
  objects: readonly Unstructured[],
): string | undefined {
  const { inspected, alterations } = traceJob(job, placeholders, placeholders.snippets.merged);
  if (inspected) return `a template may compare or parse "${inspected}", which comes from Secret data or a lookup`;
  if (
    base && !equalJson(alterations.sort(), traceJob(base, placeholders, placeholders.snippets.base).alterations.sort())
  ) {
    return "the change edits how a value from Secret data or a lookup is converted";
  }
  if (hasNewConstraint(placeholders, job, base)) {
    return "the chart's values schema has a new rule for a value from Secret data";
  }
  const patches = listPatches(job, placeholders);
  const oldPatches = base ? listPatches(base, placeholders) : [];
  const edited = new Set(patches).symmetricDifference(new Set(oldPatches));

  const mayMatch = !equalJson(listMatchers(patches), listMatchers(oldPatches)) ||
    (edited.size > 0 && stringifyJson(objects).match(IDENTIFIER)?.some(hasPlaceholder));
  return mayMatch ? "a Kustomize patch may match a value that comes from Secret data or a lookup" : undefined;
}

/** Whether a render fails at a step that reads a placeholder, and that has not accepted it in the base. */
export function explainsFailure(
  placeholders: Placeholders,
  job: RenderJob,
  base: RenderJob | undefined,
  error: string,
): boolean {
  if (isTemplateSyntaxError(error)) return false;
  if (placeholders.lacksInputs || placeholders.breaksBase || hasNewConstraint(placeholders, job, base)) return true;
  const matchers = listMatchers(listPatches(job, placeholders));
  if (!equalJson(matchers, base ? listMatchers(listPatches(base, placeholders)) : [])) return true;
  const { inspected } = traceJob(job, placeholders, placeholders.snippets.merged);
  if (!inspected) return false;
  return !base || error.includes(inspected) ||
    inspected !== traceJob(base, placeholders, placeholders.snippets.base).inspected;
}

export function hasNewConstraint(placeholders: Placeholders, job: RenderJob, base: RenderJob | undefined): boolean {
  const list = (side: RenderJob): string[] => {
    const values = listValues(side).flatMap((text) => tryParseDocuments(text) ?? []);
    return listConstraints(listSchemas(side), values, (text) => placeholders.occursIn(text));
  };
  return !new Set(list(job)).isSubsetOf(new Set(base && list(base)));
}

function listMatchers(texts: readonly string[]): string[] {
  return texts.flatMap((text) => text.match(MATCHER) ?? []);
}

/** Whether Kustomize may fail only because it tests a placeholder. */
export function hasMatchingPatch(job: RenderJob, placeholders: Placeholders): boolean {
  return listPatches(job, placeholders).some((text) => text.match(MATCHER));
}

/** Counts the template actions in the values and files, of which placeholders have none. */
export function countActions(job: RenderJob): number {
  const texts = hasCharts(job) ? [...listSources(job), ...listValues(job)] : [];
  return texts.reduce((count, text) => count + text.split("{{").length - 1, 0);
}

function listKustomizeFiles(job: RenderJob) {
  return (job.type === "Kustomize" ? job.job : job.postRender)?.files ?? [];
}

function listValues(job: RenderJob): string[] {
  const charts = listKustomizeFiles(job).filter(isChartFile).map(({ chart }) => chart.job);
  return [...charts, ...job.type === "Helm" ? [job.job] : []].flatMap(({ values }) => values.map(({ text }) => text));
}

/** In a tar archive, NUL characters separate the path, the other header fields and the text of a file. */
function listSchemas(job: RenderJob): string[] {
  const parts = [...listSources(job)].flatMap((text) => text.split(/\0+/));
  return parts.flatMap((part, i) =>
    part.endsWith("values.schema.json") ? parts.slice(i + 1).find((text) => text.includes("{")) ?? [] : []
  );
}

/** Returns the files of Kustomize if it sees a placeholder. Variables are substituted after it has run. */
function listPatches(job: RenderJob, { lookups }: Placeholders): string[] {
  const texts = listKustomizeFiles(job).map(({ data }) => new TextDecoder().decode(data));
  if (texts.length === 0 || lookups.size > 0) return texts;
  return [...listSources(job), ...listValues(job)].some(hasPlaceholder) ? texts : [];
}

/** @param executed the texts that `tpl` has run with placeholders */
function traceJob(job: RenderJob, placeholders: Placeholders, executed: ReadonlySet<string>): Trace {
  const trace = hasCharts(job) ? traceCharts(job, placeholders, executed) : { alterations: [] };
  const expressions = (job.settings.substitute ? [...listSources(job)] : []).flatMap((
    text,
  ) => [...text.matchAll(EXPRESSION)])
    .filter(([, name]) => placeholders.keys.has(name!)).map(([text]) => text);
  return { ...trace, alterations: [...trace.alterations, ...expressions] };
}

function traceCharts(
  job: RenderJob,
  placeholders: Placeholders,
  executed: ReadonlySet<string>,
): Trace {
  // These are traced separately, because a key of a Secret often has the name of a public value.
  const ofValues: ReplacedNames = { keys: new Set(), parents: new Map() };
  const ofLookups: ReplacedNames = { keys: new Set(), parents: new Map() };
  const templates: string[] = [];
  const snippets: string[] = [];
  const visit = (value: unknown, path: string[], names = ofValues): void => {
    if (Array.isArray(value)) return value.forEach((item) => visit(item, path, names));
    if (isObject(value)) return Object.entries(value).forEach(([name, item]) => visit(item, [...path, name], names));
    if (`${value}`.includes("{{")) snippets.push(`${value}`);
    if (!placeholders.occursIn(`${value}`)) return;
    const key = path.at(-1) ?? "";
    names.keys.add(key);
    for (const parent of path.slice(0, -1)) names.parents.set(parent, key || parent);
  };
  for (const object of placeholders.lookups.values()) visit(object, ["items"], ofLookups);
  const visitValues = (text: string) => visit(tryParseDocuments(text) ?? text, ["Subcharts", "AsMap", "Values"]);
  listValues(job).forEach(visitValues);
  for (const [path, text] of listFiles(job)) {
    if (/(^|\/)values\.yaml$/.test(path) && !path.includes("templates/")) visitValues(text);
    else if (hasPlaceholder(text)) { for (const method of ["Get", "Lines", "Glob"]) visit(text, ["Files", method]); }
    else if (/\.md$|NOTES\.txt$/.test(path)) continue;
    else (path.includes("templates/") ? templates : snippets).push(text);
  }
  // The content of an edited SOPS file is unknown.
  const mayRunValues = placeholders.hidesTemplates || placeholders.encryptedFiles.size > 0 ||
    hasNewAction(executed, [...templates, ...snippets]);
  const chart = { templates, snippets: [...executed], mayRunValues };
  const traces = [ofValues, ofLookups].filter(({ keys }) => keys.size > 0).map((names) =>
    traceValues({ ...chart, lookedUp: names === ofLookups ? [...names.keys][0] : undefined }, names)
  );
  return {
    inspected: traces.find(({ inspected }) => inspected)?.inspected,
    alterations: traces.flatMap(({ alterations }) => alterations),
  };
}

/** Whether an action stands in no file or value. `toYaml` may quote and fold one, so only its words are compared. */
function hasNewAction(executed: ReadonlySet<string>, written: readonly string[]): boolean {
  const listWords = (text: string): string => text.replace(/\\n|\W/g, "");
  const actions = [...executed].flatMap((text) => text.match(/\{\{[^]*?\}\}/g) ?? []);
  const known = actions.length > 0 ? listWords(written.join()) : "";
  return actions.some((action) => !known.includes(listWords(action)));
}

/** Yields the files with templates or placeholders. In a tar archive, NUL characters separate the paths and the texts. */
function* listFiles(job: RenderJob): Generator<[path: string, text: string]> {
  for (const [file, content] of listSourceFiles(job)) {
    let path = file;
    for (const text of file.endsWith(".tgz") ? content.split("\0") : [content]) {
      if (text.includes("{{") || hasPlaceholder(text)) yield [path, text];
      else if (text.includes("/") && !text.includes("\n")) path = text;
    }
  }
}
