/** Reads the objects in the hub that several roles need: Releases, their names and their stored manifests. @module */
export { getRelease, parseReleaseKey } from "./get_release.ts";
export { parseReference, sha256, sortByKey } from "./keys.ts";
export { type LabeledObject, listLabeled } from "./list_labeled.ts";
export { formatMemberSelector, releaseName, setLabel, truncateName } from "./names.ts";
export * from "./manifests.ts";
