/** The API definitions of Convoy's kinds. @module */
export { openAdmission } from "./admission/mod.ts";
export { customResourceDefinitions, kindDefinitions } from "./kinds.ts";
export { withLiveReads } from "./live/mod.ts";
export { releaseSourceRead, setSourceRead } from "./release_source.ts";
