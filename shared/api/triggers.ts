/** The causes of the entries in a Release's history. @module */

export const TRIGGERS = [
  // The API server records these requests.
  "Creation",
  "SpecChange",
  "ReleaseSet",
  "Sync",
  "PruneConfirmation",
  "Pin",
  "Unpin",
  "Mutation",
  "MutationRemoval",
  "Pause",
  "Unpause",
  "Rollback",
  "Restart",
  "Suspend",
  "Resume",
  "Retire",
  // The Release controller determines these.
  "NewRevision",
  "InputChange",
  "Approval",
  "Expiry",
  "Remediation",
  "DriftCorrection",
  "ClusterReplacement",
] as const;
export type Trigger = typeof TRIGGERS[number];
