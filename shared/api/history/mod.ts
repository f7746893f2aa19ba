/** The history of a Release and the record of its changes. These modules import no schemas, so the web UI can use them. @module */
export * from "./changes.ts";
export * from "./entries.ts";
export * from "./change_log.ts";
export * from "./commit_log.ts";
export * from "./release_commit_log.ts";
export * from "./set_commit_log.ts";
