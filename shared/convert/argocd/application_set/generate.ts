/** Evaluates an ApplicationSet to its Applications. @module */
import type { JsonObject } from "../../../base/json/mod.ts";
import type { SourceFiles } from "../../../render/pipeline/mod.ts";
import { ConversionError } from "../../fields.ts";

export interface GeneratorInputs {
  /** Returns the files of a repository at a revision, if they are available. */
  findFiles(url: string, revision: string): SourceFiles | undefined;
  clusterSecrets: readonly JsonObject[];
}

/** @throws ConversionError */
export function generateApplications(
  _set: JsonObject,
  _inputs: GeneratorInputs,
): Promise<{ applications: JsonObject[]; notes: string[] }> {
  return Promise.reject(new ConversionError("a following root does not evaluate its generators"));
}
