/** Recognizes edits that no template of a chart can see, whatever its Secret data. @module */
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { resolvePath, sha256 } from "../../../../shared/render/artifact/mod.ts";
import { listSources, type RenderJob } from "../../../../shared/render/pipeline/mod.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";

/** Helm omits these files from `.Files`. */
const DEFAULT_VALUES = /^(charts\/[^/]+\/)*values\.yaml$/;
const SCHEMA = /^(charts\/[^/]+\/)*values\.schema\.json$/;

/** Ignores the documentation and the schemas of a chart, and the comments and formatting of its values. */
export function haveSameTemplateInputs(a: RenderJob, b: RenderJob): boolean {
  return equalJson(listTemplateInputs(a), listTemplateInputs(b));
}

function listTemplateInputs(job: RenderJob): unknown {
  if (job.type !== "Helm") return job.digest;
  const { files, values } = job.job;
  const readsFiles = [...listSources(job), ...values.map(({ text }) => text)].some((text) =>
    /\.Files\b|"Files"/.test(text)
  );
  const isOnlyValues = (path: string): boolean =>
    DEFAULT_VALUES.test(path) || (!readsFiles && values.some(({ name }) => name === resolvePath(job.folder, path)));
  return [
    job.settings,
    [...job.variables ?? []],
    values.map(({ name, text }) => [name, parseValues(text)]),
    files.filter(({ path }) => !/^[^/]+\.md$/.test(path) && !SCHEMA.test(path))
      .map(({ path, data }) => [path, isOnlyValues(path) ? parseValues(new TextDecoder().decode(data)) : sha256(data)]),
    (job.postRender?.files ?? []).map(({ path, data }) => [path, sha256(data)]),
  ];
}

/** Returns the text itself if it is invalid or has duplicate keys. */
function parseValues(text: string): unknown {
  return tryParseDocuments(text, { duplicates: "error" }) ?? text;
}
