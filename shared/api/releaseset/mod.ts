/** Pure ReleaseSet helpers: cluster selection, expressions, template overrides and rollout windows. @module */
export { type ClusterSelection, selectsCluster } from "./clusters.ts";
export * from "./content.ts";
export { hasSetExpression } from "../set_expression.ts";
export { checkExpressions, Expander, ExpressionError } from "./expressions.ts";
export { listWindows, nextOpening, nextValidOpening, nextWindowChange, validateWindow } from "./windows.ts";
