import { hasCharts, type RenderJob } from "../../../../shared/render/pipeline/mod.ts";

/** `lookup`, and the functions that generate values. A test compares this with the engine's list. */
export const IMPURE_FUNCTION = /\b(lookup|ago|now|bcrypt|htpasswd|encryptAES|shuffle|uuidv4|(gen|rand)[A-Z]\w*)\b/;

/**
 * Whether the job's objects follow from its inputs alone, so that its stored Render can be shown without rendering it
 * again. Use it only for reviewed files, because `tpl` can call a function whose name appears nowhere.
 */
export function isKnownPure(job: RenderJob): boolean {
  if (job.type !== "Helm") return !hasCharts(job);
  const { files, values } = job.job;
  return !job.postRender && !values.some(({ text }) => IMPURE_FUNCTION.test(text)) &&
    !files.some(({ path, data }) => path.endsWith(".tgz") || IMPURE_FUNCTION.test(new TextDecoder().decode(data)));
}
