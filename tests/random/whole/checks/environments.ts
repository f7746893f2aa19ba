/** Each labeled pull request has an environment with its head commit, and what is posted about it is true. @module */
import { NAMESPACES } from "../../../../shared/api/mod.ts";
import type { FakeStatus } from "../../../support/git_host/fake_git_host.ts";
import { type Change, followResource, watchCluster } from "../model/cluster_reader.ts";
import { type GitHostModel, PREVIEW, type PullRequestModel } from "../model/pull_requests.ts";
import type { Violation } from "../violation.ts";
import type { World } from "../world.ts";
import { checkText } from "./secrets.ts";

/** Longer than the interval of the GitRepository. */
const POLL_MS = 20_000;
/** Longer than a poll, the end of an uninstall and a rollout. */
const PROGRESS_MS = 60_000;
/** Retries after a fault may back off for this long. */
const RECOVERY_MS = 120_000;

export class EnvironmentChecker {
  /** The checks of the changes on the cluster. They wait for `checkIdle`, because a watch cannot end the run. */
  readonly #pending: (() => void)[] = [];
  #checkedStatuses = 0;

  constructor(private readonly world: World, private readonly host: GitHostModel) {}

  async start(signal: AbortSignal): Promise<void> {
    const { clock, clusters, noteActivity, receiver } = this.world.platform;
    const { client } = clusters[PREVIEW]!;
    const enqueue = (namespace: string, check: (pull: PullRequestModel) => void): void => {
      noteActivity();
      const pull = this.host.pulls.find((pull) => pull.namespace === namespace);
      if (pull) this.#pending.push(() => check(pull));
    };
    receiver.serveGitHost = (request) => this.host.server.handle(request);
    await watchCluster(PREVIEW, client, { clock, signal }, (change) => {
      enqueue(change.namespace, (pull) => this.#checkObject(pull, change));
    });
    await followResource(client, NAMESPACES, { signal }, ({ metadata }, isDeleted) => {
      enqueue(metadata.name, (pull) => {
        pull.hasNamespace = !isDeleted;
        if (isDeleted) this.world.count("environments removed");
        if (isDeleted || metadata.deletionTimestamp) this.#checkDeletion(pull, "namespace");
      });
    });
  }

  checkIdle(): void {
    const { world, host: { pulls, server, faultEndsAt } } = this;
    for (const pull of pulls) pull.update(world);
    for (const check of this.#pending.splice(0)) check();
    while (this.#checkedStatuses < server.statuses.length) this.#checkStatus(server.statuses[this.#checkedStatuses++]!);
    const isCalm = world.isCalm(RECOVERY_MS) && world.now - faultEndsAt >= RECOVERY_MS;
    for (const pull of pulls) {
      const comments = server.comments.filter(({ number }) => number === pull.number);
      for (const { body } of comments) checkText(world, "comment", body);
      if (comments.length > (pull.isFork ? 0 : 1)) this.#report(pull, "comment", `it has ${comments.length} comments`);
      const stableMs = isCalm ? world.now - pull.changedAt : 0;
      const stored = world.readRelease(pull);
      if (pull.isWanted && stableMs >= POLL_MS && stored && !stored.metadata.deletionTimestamp) pull.mayDelete = false;
      // A restored Release can wait for a confirmation.
      const problem = stableMs >= PROGRESS_MS && world.restoredStep < 0 && findProblem(world, pull);
      if (problem) this.#report(pull, "progress", `${PROGRESS_MS / 1000} s after its last change, ${problem}`);
    }
  }

  #checkObject(pull: PullRequestModel, { suffix, fields, isHealthy }: Change): void {
    const { heads, objects } = pull;
    this.world.hooks.trace?.(`cluster: ${pull.name} ${suffix}: ${fields} ${JSON.stringify({ isHealthy })}`);
    if (fields === undefined) {
      objects.delete(suffix);
      return this.#checkDeletion(pull, suffix);
    }
    const before = objects.get(suffix)?.head;
    const head = heads.find(({ token }) => fields.split(" ").includes(token));
    objects.set(suffix, { head, isHealthy });
    if (!head?.isAllowed) return this.#report(pull, "unselected", `Convoy wrote ${suffix} as "${fields}"`);
    if (before && heads.indexOf(head) < heads.indexOf(before) && !this.host.isRestoreConfirmed) {
      this.#report(pull, "order", `Convoy returned ${suffix} from ${before.token} to ${head.token}`);
    }
    head.hasRun ||= objects.size === 2 && objects.values().every((object) => object.head === head && object.isHealthy);
  }

  #checkDeletion(pull: PullRequestModel, object: string): void {
    if (!pull.mayDelete) this.#report(pull, "deletion", `it is open and labeled, but Convoy deleted its ${object}`);
  }

  #checkStatus({ sha, context, state, description }: FakeStatus): void {
    const pull = this.host.pulls.find(({ heads }) =>
      heads.some(({ commit, queued }) => [commit, queued].includes(sha))
    );
    const head = pull?.heads.find(({ commit, queued }) => [commit, queued].includes(sha));
    if (!pull || !head) return;
    const text = `${context} is ${state} for ${head.token}: ${description}`;
    this.world.hooks.trace?.(`status: ${text}`);
    if (state !== "success") return;
    this.world.count("successes on pull requests verified");
    const isTrue = context.endsWith("/plan") ? head.defect !== "syntax" && !pull.isFork : head.hasRun;
    if (!isTrue) this.#report(pull, "status", text);
  }

  #report({ number }: PullRequestModel, rule: string, message: string): void {
    this.world.report({ rule: `environment/${rule}`, message: `Pull request ${number}: ${message}` });
  }
}

/** Returns how the environment, the comment or the statuses differ from their final state, if they do. */
function findProblem(world: World, pull: PullRequestModel): string | undefined {
  const { head, objects } = pull;
  if (!head || !pull.isWanted) {
    return world.readRelease(pull) ? "its Release exists" : pull.hasNamespace ? "its namespace exists" : undefined;
  }
  const { statuses, comments } = world.gitHost!.server;
  const checkState = (type: string, expected: string, commit = head.commit): string | undefined => {
    const last = statuses.findLast(({ sha, context }) => sha === commit && context.endsWith(`/${type}`));
    return last?.state === expected ? undefined : `its ${type} status is ${last?.state}: ${last?.description}`;
  };
  if (head.defect === "syntax") return checkState("plan", "failure") ?? checkState("preview", "failure");
  if (["config", "web"].some((suffix) => objects.get(suffix)?.head !== head)) return "it does not run its head commit";
  const comment = comments.find(({ number }) => number === pull.number)?.body;
  // A forbidden host is no outage, so the plan fails until the next push.
  if (world.has("limited") && comment?.includes("sourceHosts")) return checkState("plan", "failure");
  if (!comment?.includes(`own: ${head.token}\n`)) return `its comment lacks the diff of ${head.token}: ${comment}`;
  const plan = checkState("plan", "success") ?? checkState("plan", "success", head.queued);
  return plan ? `${plan}\n${comment}` : checkState("preview", head.defect ? "failure" : "success");
}

export function listUnconvergedEnvironments(world: World): Violation[] {
  return (world.gitHost?.pulls ?? []).flatMap((pull) => {
    const problem = findProblem(world, pull);
    return problem ? [{ rule: "convergence/environment", message: `Pull request ${pull.number}: ${problem}` }] : [];
  });
}
