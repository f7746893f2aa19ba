/** Finds and compares the sources that Releases use. @module */
export { getSourceObject, type SourceDeps, sourceKey } from "./source_object.ts";
export { getSourceArtifact, isPartial, isSameRevision, type SourceOverlap, sourceOverlap } from "./source_overlap.ts";
