/** Reasons of `RolloutSucceeded` and of events. @module */

export type RolloutReason = "Succeeded" | "Failed" | "TimedOut" | "HookFailed" | "Progressing";

/** Event reasons in addition to the reasons of `Applied`. */
export type EventReason =
  | "Pruned"
  | "Adopted"
  | "FieldsAdopted"
  | "FieldsRemoved"
  | "ReplicasOverridden"
  | "ReplicasPreserved"
  | "Recreated"
  | "SecretNotUpdated"
  | "ApplySkipped"
  | "UnsupportedAnnotation"
  | "NamespaceConflict"
  | "TargetWarned"
  | "Deleted"
  | "DeletionWaits"
  | "Corrected"
  | "CorrectionBackOff"
  | "RolloutSucceeded"
  | "RolloutFailed"
  | "RolloutRetried"
  | "LifecycleSucceeded"
  | "LifecycleFailed"
  | "PinEnded"
  | "MutationEnded"
  | "KeptOnPrune"
  | "KeptOnDeletion"
  | "HandedOver"
  | "HandoverWaits"
  | "UntrackedObjects"
  | "InventoryLost";
