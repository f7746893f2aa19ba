/** Matches paths against a GitRepository's `spec.include` and `spec.exclude`. @module */
import { compileGlobs, GlobError, type PathFilter } from "../../../shared/base/globs/mod.ts";
import { SourceFailure } from "../common/mod.ts";

/** @throws SourceFailure (InvalidPattern) */
export function pathFilter(include?: readonly string[], exclude?: readonly string[]): PathFilter {
  try {
    return compileGlobs("spec", include, exclude);
  } catch (error) {
    throw error instanceof GlobError ? new SourceFailure("InvalidPattern", error.message) : error;
  }
}
