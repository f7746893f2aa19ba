/** The ReleaseSets that the check explores. @module */

export const NAMES = ["a", "b", "c"] as const;
export type Name = typeof NAMES[number];

export interface Step {
  /** Without names, the step selects all clusters. */
  names?: readonly Name[];
  upTo?: number;
  needsApproval?: boolean;
  hasSoak?: boolean;
  hasCheck?: boolean;
}

export interface Configuration {
  /** The steps before and after the action `edit steps`. Remaining clusters form the final step. */
  layouts: readonly [readonly Step[], readonly Step[]];
  onFailure: "Stop" | "Rollback";
  onChange: "Restart" | "Queue";
  /** The Git folder that each cluster reads. */
  folders: Record<Name, Name>;
  /** The cluster that is not registered at the start. */
  absent?: Name;
}

export const CONFIGURATIONS: Record<string, Configuration> = {
  soak: {
    layouts: [
      [{ names: ["a"], hasSoak: true, hasCheck: true }, { names: ["b", "c"], hasSoak: true }],
      [{ names: ["a", "c"], hasSoak: true, hasCheck: true }, { names: ["b"], hasSoak: true }],
    ],
    onFailure: "Rollback",
    onChange: "Restart",
    folders: { a: "a", b: "b", c: "c" },
  },
  approval: {
    layouts: [
      [{ names: ["a"] }, { names: ["b", "c"], needsApproval: true }],
      [{ names: ["a"] }, { names: ["b"], needsApproval: true }],
    ],
    onFailure: "Rollback",
    onChange: "Queue",
    folders: { a: "a", b: "b", c: "b" },
    absent: "c",
  },
  upTo: {
    layouts: [[{ upTo: 1 }, { needsApproval: true }], [{ upTo: 2 }, { needsApproval: true }]],
    onFailure: "Stop",
    onChange: "Restart",
    folders: { a: "a", b: "a", c: "a" },
  },
  chain: {
    layouts: [
      [{ names: ["a"] }, { names: ["b"], hasSoak: true, hasCheck: true }],
      [{ names: ["b"] }, { names: ["a"], hasSoak: true, hasCheck: true }],
    ],
    onFailure: "Stop",
    onChange: "Queue",
    folders: { a: "a", b: "b", c: "b" },
  },
};
