/** Reads commits from stored objects, without a running system. Commit N has the hash NNN…, and 0 is the first. */
import assert from "node:assert/strict";
import {
  type GitRepository,
  GROUP,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  releaseSpec,
} from "../api/mod.ts";
import { type CommitChange, formatChangeLog } from "../api/history/mod.ts";
import { appliedStatus } from "../api/state/mod.ts";
import { OWNER_ANNOTATION } from "../cluster/target/mod.ts";
import { Branch, NO_REGISTRIES } from "../hub/unaffected/mod.ts";
import { readCommit } from "./commit.ts";
import { CommitScope } from "./scope.ts";
import { createView, toSnapshot } from "./view.ts";

const TIME = "2026-01-01T00:00:00Z";
const revision = (n: number) => `main@sha1:${String(n).repeat(40)}`;
const rollout = (n: number, result = "Succeeded", fields = {}) => ({
  revision: revision(n),
  renderRef: `r${n}`,
  startedAt: `2026-01-01T00:00:0${n}Z`,
  result,
  ...fields,
});
const hash = (n: number) => String(n).repeat(10);
const NO_CHANGE = { changed: [], added: [], removed: [], rejected: [] };
const change = (name: string) => ({ changed: [`${GROUP}|Release|n|${name}`] });
const edits = (...all: [name: string, commit: number, removed?: boolean][]) => ({
  changes: all.map(([name, n, removed]) => ({
    object: `${GROUP}|Release|n|${name}`,
    commits: [String(n).repeat(12)],
    removed,
  })),
});

interface State {
  /** The last commit that it has tried. @default the newest */
  read?: number;
  applied?: number;
  history?: ReturnType<typeof rollout>[];
  /** The commits that it could not render, all with the same error. */
  broken?: number[];
  reason?: string;
  spec?: object;
  /** The rows of a parent's log of changes. Without them, the parent is as an earlier version has left it. */
  changes?: Record<number, Partial<CommitChange>>;
}

function createRelease(name: string, head: number, state: State = {}): Release {
  const { read = head, broken = [], history = [], spec } = state;
  const { reason = broken.includes(read) ? "RenderFailed" : "Applied", applied = reason === "Applied" ? read : 0 } =
    state;
  const last = history.at(-1) ?? rollout(0);
  const result = { Succeeded: "True", Progressing: "Unknown" }[last.result] ?? "False";
  const conditions = [["Applied", appliedStatus(reason as never), reason], ["RolloutSucceeded", result, last.result], [
    "Healthy",
    result,
    last.result,
  ]];
  return {
    kind: "Release",
    metadata: {
      namespace: "n",
      name,
      generation: 1,
      annotations: name === "hub" ? {} : { [OWNER_ANNOTATION]: "n/hub" },
    },
    spec: releaseSpec.parse({
      cluster: { name: "c" },
      source: { git: { repository: "apps", path: name } },
      ...name === "hub" && { hub: {} },
      ...spec,
    }),
    status: {
      conditions: conditions.map(([type, status, reason]) => ({
        type,
        status,
        reason,
        message: "",
        observedGeneration: 1,
        lastTransitionTime: "2026-01-02T00:00:00Z",
      })),
      source: { revision: revision(applied), reads: { paths: name === "hub" ? [name] : [name, "base"] } },
      attemptedRevision: revision(read),
      renderRef: last.renderRef,
      history: [rollout(0), ...history],
      changeLog: state.changes && formatChangeLog(
        { since: hash(0), through: hash(read) },
        Object.entries(state.changes).map(([n, row]) => ({ ...NO_CHANGE, commit: hash(Number(n)), ...row })),
      ),
      failedRevisions: broken.map((n) => ({
        revision: revision(n),
        message: `Cannot render: ${name}/pay.yaml`,
        time: rollout(n).startedAt,
      })),
    },
  } as Release;
}

/** Each commit is the path that it changes. One with a "+" is fetched together with the next. */
const CASES: Record<string, [commits: string, states: Record<string, State>, results: string[]]> = {
  "a commit that changes no application": ["pay README.md", { pay: { broken: [1, 2] } }, ["pay Failed", ""]],
  "a neighbor's failure": ["pay cart", { pay: { history: [rollout(1, "Failed")] }, cart: { history: [rollout(2)] } }, [
    "pay Failed",
    "cart Succeeded",
  ]],
  "a shared directory": ["base", { cart: { history: [rollout(1)] }, pay: { read: 0 } }, [
    "cart Succeeded, pay Waiting",
  ]],
  "a burst of two teams": ["cart+ pay", { cart: { history: [rollout(2)] }, pay: { broken: [2] } }, [
    "cart Succeeded",
    "pay Failed",
  ]],
  "a burst of one team": ["cart+ cart", { cart: { history: [rollout(2)] } }, ["cart Succeeded", "cart Succeeded"]],
  "a rollout that outlasts other commits": ["cart README.md", { cart: { history: [rollout(1, "Progressing")] } }, [
    "cart RollingOut",
    "",
  ]],
  "a repaired render error": ["cart cart", { cart: { broken: [1], history: [rollout(2)] } }, [
    "cart Failed",
    "cart Succeeded",
  ]],
  "a replaced rollout": ["cart cart", { cart: { history: [rollout(1, "Superseded"), rollout(2)] } }, [
    "cart Succeeded",
    "cart Succeeded",
  ]],
  "a rollout that was replaced while its Pods crashed": ["cart cart", {
    cart: { history: [rollout(1, "Superseded", { message: "is crashing" }), rollout(2)] },
  }, ["cart Failed", "cart Succeeded"]],
  "a burst whose rollout fails": ["cart+ cart cart", { cart: { history: [rollout(2, "TimedOut"), rollout(3)] } }, [
    "cart Failed",
    "cart Failed",
    "cart Succeeded",
  ]],
  "a retry after another team's commit": ["cart pay cart", {
    cart: { history: [rollout(1, "Failed"), rollout(2, "Succeeded", { renderRef: "r1" }), rollout(3)] },
  }, ["cart Succeeded"]],
  "a success before a failure": ["cart cart", { cart: { history: [rollout(1), rollout(2, "Failed")] } }, [
    "cart Unrelated",
    "cart Failed",
  ]],
  "a paused child": ["cart", { cart: { read: 0, reason: "Suspended", spec: { suspend: true } } }, ["cart Unrelated"]],
  "a parent that has yet to read the commit": ["hub/cart.yaml", { hub: { read: 0 } }, ["hub Waiting"]],
  "a burst of manifests": ["hub/cart.yaml+ hub/pay.yaml", {
    hub: { history: [rollout(2, "Failed", edits(["cart", 1], ["pay", 2]))] },
    pay: { broken: [2] },
  }, ["hub Succeeded, cart Succeeded", "hub Succeeded, pay Failed"]],
  "a rollout without a list of changes": ["hub/cart.yaml", { hub: { history: [rollout(1)] } }, [
    "hub Succeeded, cart Succeeded, pay Succeeded",
  ]],
  "a syntax error in the parent": ["hub/cart.yaml+ hub/pay.yaml cart hub/new.yaml", {
    hub: {
      broken: [2, 3, 4],
      changes: { 1: change("cart"), 2: { error: "hub/pay.yaml", isUnrendered: true }, 4: { isUnrendered: true } },
    },
    cart: { history: [rollout(3)] },
  }, ["hub Waiting, cart Succeeded", "hub Failed", "cart Succeeded", "hub Waiting"]],
  "a burst below a generating root": ["hub/tags+ hub/tags+ hub/tags", {
    hub: { history: [rollout(3, "Failed")], changes: { 1: change("cart"), 2: change("pay") } },
    cart: { history: [rollout(3)] },
    pay: { history: [rollout(3, "Failed")] },
  }, ["hub Succeeded, cart Succeeded", "hub Succeeded, pay Failed", ""]],
  "another team's unconfirmed removal": ["hub/old.yaml hub/cart.yaml", {
    hub: {
      reason: "PruneBlocked",
      applied: 2,
      history: [rollout(1, "Succeeded", edits(["old", 1, true])), rollout(2, "Succeeded", edits(["cart", 2]))],
    },
  }, ["hub Blocked", "hub Succeeded, cart Succeeded"]],
};

for (const [title, [script, states, expected]] of Object.entries(CASES)) {
  Deno.test(`readCommit(): ${title}`, async () => {
    const commits = [".", ...script.split(" ")].map((word, n) => ({
      revision: revision(n),
      paths: [word.replace("+", "")],
      fetchedAt: TIME,
      isHead: !word.endsWith("+"),
    })).reverse();
    const repository = {
      metadata: { namespace: "n", name: "apps", generation: 1 },
      spec: { url: "https://example.com/apps" },
      status: { observedGeneration: 1, artifact: { revision: commits[0]!.revision, lastUpdateTime: TIME } },
    } as GitRepository;
    const releases = ["hub", "cart", "pay"].map((name) => createRelease(name, commits.length - 1, states[name]));
    const inventory = ["cart", "pay", "old"].map((name) => ({
      group: GROUP,
      kind: "Release",
      namespace: "n",
      name,
      renderRef: "r",
      stale: name === "old",
    }));
    const view = createView({
      client: { get: async () => ({ inventory }) } as never,
      releases: toSnapshot(RELEASES, releases),
      sets: toSnapshot<ReleaseSet>(RELEASE_SETS, []),
      clusters: new Map(),
      repositories: new Map([["n/apps", repository]]),
      registries: NO_REGISTRIES,
    });
    const results = await Promise.all(expected.map(async (_, index) => {
      const scope = new CommitScope(view, new Branch(repository, commits), revision(index + 1), 0);
      const rows = await readCommit(scope, { roots: [releases[0]!] });
      return rows!.map(({ application, state }) => `${application.split("/")[1]} ${state}`).join(", ");
    }));
    assert.deepEqual(results, expected);
  });
}
