/** Evaluates an ApplicationSet as a following root does. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { generateApplications, type Generated } from "../../../shared/convert/argocd/application_set/generate.ts";
import { type Engines, ListedFiles } from "../../../shared/render/pipeline/mod.ts";

interface Inputs {
  /** They stand for every repository. */
  files?: Record<string, string>;
  /** Required for Go templates. */
  engines?: Engines;
  clusterSecrets?: JsonObject[];
  parameters?: JsonObject;
}

export function evaluateSet(set: object, { files = {}, engines, ...rest }: Inputs = {}): Promise<Generated> {
  const listed = new ListedFiles(
    Object.entries(files).map(([path, text]) => ({
      path,
      read: () => Promise.resolve(new TextEncoder().encode(text)),
    })),
  );
  return generateApplications(set as JsonObject, {
    clusterSecrets: [],
    parameters: {},
    ...rest,
    findFiles: () => listed,
    runChart: (job) => engines!.helm(job),
    awaitTimeSlice: () => Promise.resolve(),
  });
}
