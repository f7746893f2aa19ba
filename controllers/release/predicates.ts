export { entryChanged } from "./triggers/predicates.ts";
