/** The bad states that one application can be in while other teams work. @module */
import type { Application } from "./application.ts";
import type { Company } from "./company.ts";

export interface Trouble {
  /** Runs before the commit, with true, and again at the repair, with false. */
  toggle?(company: Company, app: Application, isOn: boolean): unknown;
  /** What the commit changes. The repair reverts it. */
  edit?: Partial<Application>;
  /** Matches `convoy status` of the set once the state is reached. */
  shown: RegExp;
  /** Whether the commit must fail. */
  isBroken?: boolean;
  /** Only an application on this cluster can have it. */
  cluster?: string;
}

const NEW_IMAGE = { image: "next" };

export const TROUBLES = {
  "waits for approval": { edit: NEW_IMAGE, shown: /WaitingForApproval/ },
  "is paused": {
    toggle: (company, { name }, isOn) => company.run(`${isOn ? "pause" : "unpause"} releaseset/${name}`),
    edit: NEW_IMAGE,
    shown: /Suspended/,
  },
  "is pinned": {
    toggle: (company, { name }, isOn) =>
      company.run(`${isOn ? "pin" : "unpin"} releaseset/${name} --step 2 --reason test`),
    edit: NEW_IMAGE,
    shown: /pinned/i,
  },
  "crashes": {
    toggle: ({ fleet }, { clusters, workload }, isOn) =>
      fleet.platform.clusters[clusters[1]!]!.crash!(isOn ? [workload] : []),
    shown: /crash/i,
  },
  "has an unreachable cluster": {
    toggle: ({ fleet }, _, isOn) => fleet.convoy.links["edge"]!.setFault(isOn ? "down" : undefined),
    shown: /unreachable/i,
    cluster: "edge",
  },
  "was rolled back": { edit: { image: "broken" }, shown: /RolledBack/, isBroken: true },
  "does not render": { edit: { mistake: "files" }, shown: /Cannot render/, isBroken: true },
  "has a syntax error in hub": { edit: { mistake: "manifest" }, shown: /RenderFailed/, isBroken: true },
} satisfies Record<string, Trouble>;
export type TroubleName = keyof typeof TROUBLES;
