/** Removes Secret data from the text of target clusters and engines. @module */
export { findSecretNames, listSecretValues } from "./manifests.ts";
export { createRedactor, type Redact, type RedactionContext } from "./redactor.ts";
