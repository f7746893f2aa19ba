/** The pull requests on the Git host, and what their environments have contained. @module */
import { FakeGitHost } from "../../../support/git_host/fake_git_host.ts";
import type { World } from "../world.ts";
import { App, type Defect } from "./app.ts";
import { buildFiles, type Files } from "./fixtures.ts";

/** The name of the cluster, the label, the ReleaseSet and the application. A Release of this name follows `main`. */
export const PREVIEW = "preview";
/** Setting the clock forward by an hour expires every pull request. */
export const MAX_AGE_MS = 3_000_000;
const FORK = 4;

export interface Head {
  commit: string;
  /** Its commit in the merge queue. */
  queued?: string;
  token: string;
  defect: Defect | undefined;
  /** The time on Convoy's wall clock. */
  committedAt: number;
  /** Whether the pull request was ever entitled to an environment with this head. */
  isAllowed?: boolean;
  /** Whether the environment has been healthy with this head. */
  hasRun?: boolean;
}

export function buildPreviewFiles(own: string, defect?: Defect): Files {
  return buildFiles(new App(PREVIEW, [], []), { own, lib: "v0", hasExtra: false, directory: PREVIEW, defect });
}

export class PullRequestModel {
  /** The name of its Release. */
  readonly name: string;
  readonly namespace: string;
  readonly isFork: boolean;
  readonly heads: Head[] = [];
  isOpen = false;
  isLabeled = false;
  /** Whether it is entitled to an environment. */
  isWanted = false;
  /** The monotonic time of the last push or change of `isWanted`. */
  changedAt = -Infinity;
  /** Whether Convoy may still be acting on a time at which it was not wanted. */
  mayDelete = false;
  hasNamespace = false;
  /** The objects in its namespace, by the suffix of their name. */
  readonly objects = new Map<string, { head: Head | undefined; isHealthy: boolean }>();

  constructor(readonly number: number) {
    this.name = `${PREVIEW}-${number}-${PREVIEW}`;
    this.namespace = `pr-${number}`;
    this.isFork = number === FORK;
  }

  get head(): Head | undefined {
    return this.heads.at(-1);
  }

  /** Call it after each change, and as time passes. */
  update(world: World): void {
    const { head } = this;
    if (!head) return;
    const isExpired = world.platform.clock.now() >= head.committedAt + MAX_AGE_MS;
    const isWanted = this.isOpen && this.isLabeled && !this.isFork && !isExpired;
    if (isWanted !== this.isWanted) this.changedAt = world.now;
    this.mayDelete ||= this.isWanted && !isWanted;
    this.isWanted = isWanted;
    head.isAllowed ||= isWanted;
  }
}

export class GitHostModel {
  readonly server: FakeGitHost;
  readonly pulls = [1, 2, 3, FORK].map((number) => new PullRequestModel(number));
  /** The monotonic time at which its last fault ends. It is not in `World.faults`, because it may delay no other Release. */
  faultEndsAt = -Infinity;
  /** Whether a user has accepted that a restore reverts the environments. */
  isRestoreConfirmed = false;

  constructor(now: () => number) {
    this.server = new FakeGitHost("GitHub", "team/apps", now);
    this.server.maxPageSize = 2;
  }
}
