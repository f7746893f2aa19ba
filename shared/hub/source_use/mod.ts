/** Finds and compares the sources and other inputs that Releases use. @module */
export { digestDependencies, findDependencies, type FoundDependencies } from "./dependencies.ts";
export { describeFailedRepository } from "./failed_repository.ts";
export { getSourceObject, type SourceDeps, sourceKey } from "./source_object.ts";
export * from "./source_overlap.ts";
