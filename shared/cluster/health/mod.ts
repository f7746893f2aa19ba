/** Built-in and user-defined health rules. See docs/reference/health.md. @module */
export {
  applyGracePeriod,
  assess,
  isIgnored,
  type ObservedVersion,
  trackSpecChange,
  usesGenericRules,
} from "./assess.ts";
export { compileHealthRules, type HealthRule, healthRuleError, type NamedHealthRule } from "./cel_rules.ts";
export type { Assessment, CompiledHealthRules, HealthContext, StorageClassInfo } from "./types.ts";
export { crdExpectsStatus } from "./expected_status.ts";
export { alwaysReportsRun, isFiniteCustomKind } from "./finite_kinds.ts";
export { isBlank } from "./generic.ts";
export { matchCondition } from "./helpers.ts";
export { assessOnTarget } from "./assess_on_target.ts";
export { formatPodSelector, PODS } from "./pod_selector.ts";
export {
  describePod,
  describeRejection,
  hasContainerLog,
  hasExceededStorage,
  isContainerFailure,
} from "./pod_causes.ts";
export { type Check } from "./types.ts";
export { isLostPod } from "./pods.ts";
