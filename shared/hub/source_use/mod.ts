/** Finds and compares the sources and other inputs that Releases use. @module */
export { digestDependencies, findDependencies, type FoundDependencies } from "./dependencies.ts";
export { getSourceObject, type SourceDeps, sourceKey } from "./source_object.ts";
export { getSourceArtifact, isPartial, isSameRevision, type SourceOverlap, sourceOverlap } from "./source_overlap.ts";
export { listFetchesWithImages } from "./set_fetches.ts";
