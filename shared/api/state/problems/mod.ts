/**
 * Lists the problems that need a user's attention. Like all of shared/api/state, it does no I/O and loads no schemas.
 * @module
 */
export type { Finding } from "./finding.ts";
export * from "./list_problems.ts";
export * from "./object_findings.ts";
export * from "./release_findings.ts";
