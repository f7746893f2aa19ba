/** Changes to pull requests, and failures of the Git host's API. @module */
import { GIT_REPOSITORIES } from "../../../../shared/api/mod.ts";
import type { Random } from "../../history/random.ts";
import type { FakeGitHost } from "../../../support/git_host/fake_git_host.ts";
import { DEFECTS } from "../model/app.ts";
import { buildPreviewFiles, MAX_AGE_MS, PREVIEW, type PullRequestModel } from "../model/pull_requests.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";
import type { Action } from "./action.ts";
import { announce } from "./changes.ts";

/** The time after which an `aged` commit expires. */
const REMAINING_MS = 25_000;

/** Each head of this pull request also enters the merge queue. */
const QUEUED = 2;

type HostFault = NonNullable<FakeGitHost["intercept"]>;

/** The list has no further page, and reads of single pull requests still work. */
function editList(edit: (page: object[]) => object[]): HostFault {
  return async (request, respond) => {
    if (!new URL(request.url).pathname.endsWith("/pulls")) return await respond();
    request.headers.delete("if-none-match");
    return Response.json(edit(await (await respond()).json()));
  };
}

const HOST_FAULTS: Record<string, HostFault> = {
  "404": () => Response.json({ message: "Not Found" }, { status: 404 }),
  "500": () => new Response("Internal Server Error", { status: 500 }),
  limited: () => Response.json({ message: "rate limit" }, { status: 429, headers: { "retry-after": "30" } }),
  empty: editList(() => []),
  missing: ({ url }) => url.includes("/pulls?") ? Response.json([]) : new Response("Not Found", { status: 404 }),
  partial: editList((page) => page.slice(0, 1)),
  unlabeled: editList((page) => page.map((pull) => ({ ...pull, labels: [] }))),
  /** The request takes effect, but its response is incomplete. */
  cut: async (_, respond) => new Response((await (await respond()).text()).slice(0, -1)),
  /** The request takes effect, but a proxy reports a failure. */
  lost: (_, respond) => respond().then(() => new Response("Bad Gateway", { status: 502 })),
};

interface PullRequestAction {
  weight: number;
  suits(pull: PullRequestModel): boolean;
  vary?(random: Random): string[];
  change(pull: PullRequestModel, words: readonly string[], world: World): unknown;
}

/** Defines an action whose first argument is the number of a pull request. With `polled`, no webhook announces it. */
function onPullRequest({ weight, suits, vary, change }: PullRequestAction): Action {
  return {
    weight,
    followers: ["open", "push", "label", "closepull", "host", "kill"],
    choose(world, random) {
      const pull = world.gitHost && random.pick(world.gitHost.pulls.filter(suits));
      return pull && [String(pull.number), ...vary?.(random) ?? [], ...random.chance(0.3) ? ["polled"] : []];
    },
    async run(world, [number, ...words]) {
      const pull = world.gitHost?.pulls[Number(number) - 1];
      if (!pull || !suits(pull)) return;
      await change(pull, words, world);
      pull.update(world);
      const { commit, committedAt } = pull.head!;
      const labels = pull.isLabeled ? ["other", PREVIEW] : ["other"];
      const state = pull.isOpen ? "open" : "closed";
      world.gitHost!.server.set(pull.number, { commit, committedAt, labels, state, isFork: pull.isFork });
      if (!words.includes("polled")) await announce(world, GIT_REPOSITORIES);
    },
  };
}

async function push(pull: PullRequestModel, words: readonly string[], world: World): Promise<void> {
  const { clock, sources } = world.platform;
  const token = world.createToken();
  const defect = DEFECTS.find((defect) => words.includes(defect));
  const files = { ...world.buildRepository(), ...buildPreviewFiles(token, defect) };
  const commit = await sources.commitToBranch(`change-${pull.number}`, files);
  const age = words.includes("aged") ? MAX_AGE_MS - REMAINING_MS : 0;
  pull.heads.push({ commit, token, defect, committedAt: Math.floor(clock.now() / 1000) * 1000 - age });
  pull.changedAt = world.now;
  if (pull.number !== QUEUED) return;
  const branch = `gh-readonly-queue/main/pr-${QUEUED}-0`;
  pull.head!.queued = await sources.commitToBranch(branch, { ...files, "queued.txt": token });
  world.gitHost!.server.branches.set(branch, pull.head!.queued);
}

export const PULL_REQUESTS: Record<string, Action> = {
  /** `open NUMBER [unlabeled]` opens or reopens a pull request. Number 4 comes from a fork. */
  open: onPullRequest({
    weight: 12,
    suits: ({ isOpen }) => !isOpen,
    vary: (random) => random.chance(0.2) ? ["unlabeled"] : [],
    async change(pull, words, world) {
      if (!pull.head) await push(pull, words, world);
      pull.isOpen = true;
      pull.isLabeled = !words.includes("unlabeled");
    },
  }),

  /** `push NUMBER [image|syntax|aged]`. An aged commit has a date with which the pull request soon expires. */
  push: onPullRequest({
    weight: 8,
    suits: ({ isOpen }) => isOpen,
    vary: (random) => random.pick([[], [], [], ["image"], ["syntax"], ["aged"]]),
    change: push,
  }),

  /** Adds or removes the label. */
  label: onPullRequest({
    weight: 4,
    suits: ({ isOpen }) => isOpen,
    change: (pull) => pull.isLabeled = !pull.isLabeled,
  }),

  closepull: onPullRequest({ weight: 4, suits: ({ isOpen }) => isOpen, change: (pull) => pull.isOpen = false }),

  /** Approves the deletion of the environments that are found to have ended after a restore. No other needs that. */
  approveended: {
    weight: 0,
    choose: () => undefined,
    run: async (world) => void await world.run(["approve", PREVIEW, "--deletion"]),
    finish(world) {
      const set = world.readSet({ name: PREVIEW });
      const { afterRestore, releases = [] } = set?.status?.unmatched ?? {};
      const isMistaken = world.gitHost?.pulls.some(({ name, isWanted }) => isWanted && releases.includes(name));
      return afterRestore && !isMistaken && listTrueConditions(set).includes("DeletionBlocked")
        ? [["approveended"]]
        : [];
    },
  },

  /** `host FAULT SECONDS` */
  host: {
    weight: 6,
    followers: ["open", "push", "closepull", "kill", "commit"],
    choose: (world, random) => world.gitHost && [random.pick(Object.keys(HOST_FAULTS)), random.pick(["5", "20", "45"])],
    async run(world, [name, seconds]) {
      const { gitHost } = world;
      if (!gitHost) return;
      gitHost.faultEndsAt = world.now + Number(seconds) * 1000;
      gitHost.server.intercept = (request, respond) =>
        world.now < gitHost.faultEndsAt ? HOST_FAULTS[name!]!(request, respond) : respond();
      await announce(world, GIT_REPOSITORIES);
    },
  },
};
