/** Reads the name and version of a job's chart. @module */
import type { ReleaseVersion } from "../../../api/mod.ts";
import { tryDecodeText } from "../../../base/text/mod.ts";
import { locateScalars, YamlError } from "../../../base/yaml/mod.ts";
import type { RenderJob } from "../job/job.ts";

/** Limits the size of the status. */
const PLAIN_TEXT = /^[\w.+-]{1,100}$/;

/** Returns undefined for other jobs, and if `Chart.yaml` is invalid or has its name or version from SOPS. */
export function readChartVersion(job: RenderJob): ReleaseVersion["chart"] {
  const data = job.type === "Helm" && job.job.files.find(({ path }) => path === "Chart.yaml")?.data;
  if (!data) return undefined;
  const fields = new Map<string, string>();
  try {
    // Parsed values would turn the version 1.10 into the number 1.1.
    for (const { path, role, text, style } of locateScalars(tryDecodeText(data) ?? "")) {
      if (role === "value" && path.length === 1 && style !== "alias") fields.set(path[0]!, text);
    }
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
  }
  const name = fields.get("name") ?? "";
  const version = fields.get("version") ?? "";
  if (!PLAIN_TEXT.test(name) || !PLAIN_TEXT.test(version)) return undefined;
  // The job contains the decrypted file.
  const secrets = job.secrets.listAll();
  const isSecret = secrets.includes(version) || (job.settings.decryption && secrets.includes(name));
  return isSecret ? undefined : { name, version };
}
