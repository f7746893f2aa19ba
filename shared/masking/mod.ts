/** Removes Secret data from the text of target clusters and engines. @module */
export { collectStrings, findSecretNames, listSecretValues } from "./manifests.ts";
export { createRedactor, type Redact, type RedactionContext } from "./redactor.ts";
export { listForms, maskForms, REDACTED, replaceForms } from "./search.ts";
export { isVocabulary } from "./vocabulary.ts";
