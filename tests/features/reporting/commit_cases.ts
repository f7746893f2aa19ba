/** Runs commits and commands below a root Release, and checks the wait and the statuses of one commit. @module */
import assert from "node:assert/strict";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  NOTIFICATIONS,
  type Release,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { waitForRollout } from "../../../cli/wait/rollout.ts";
import { createKubeClient, failure } from "../../../shared/kube/client/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import {
  inGit,
  type RunningCommand,
  type SimulatedFleet,
  testFleet,
  versioned,
} from "../../harness/simulated_fleet.ts";

export type Files = Record<string, string | undefined>;

export const BROKEN = "kind: [";
export const PASSED = /release "\w+" rolled out/;

export const app = (name: string, version: string): Files => ({
  [`${name}/app.yaml`]: version === BROKEN
    ? BROKEN
    : deployment(name, { image: `img:${version}`, namespace: "default" }),
});
export const manifest = (kind: string, name: string, spec: object, folder = "hub"): Files => ({
  [`${folder}/${name}.yaml`]: JSON.stringify({ apiVersion: API_VERSION, kind, metadata: { name }, spec }),
});
export const child = (name: string, spec: object = {}, folder?: string): Files =>
  manifest("Release", name, { cluster: { name: "c1" }, ...inGit(name), ...spec }, folder);
export const set = (name: string, strategy: object = {}): Files =>
  manifest("ReleaseSet", name, { clusters: { names: ["c1", "c2"] }, template: { spec: inGit(name) }, strategy });
export const canary = (first: object, last: object = {}): object => ({
  steps: [{ clusters: { names: ["c1"] }, ...first }, { clusters: { names: ["c2"] }, ...last }],
});
export const notes = (text: string): Files => ({ "README.md": text });
/** Changes the root's own objects, and no child. */
export const settings = (version: string): Files => ({ "hub/settings.yaml": versioned("settings", version) });

export const inOther = (path: string): object => ({ source: { git: { repository: "other", path } } });

export const FILES = { ...app("web", "1"), ...app("db", "1"), ...child("web"), ...child("db") };
export const NESTED = {
  ...manifest("Release", "team", { hub: { maxDelete: 1 }, cluster: { name: "c1" }, ...inGit("team") }),
  "team/settings.yaml": versioned("team", "1"),
  ...child("api", {}, "team"),
  ...app("api", "1"),
};

export interface Case {
  /** Added to the first commit. */
  files?: Files;
  /** The commits before the awaited one. */
  before?: (Files | string)[];
  /** The awaited commit, and the later commits and commands. */
  commits: (Files | string)[];
  expected: RegExp;
  /** The seconds after each commit. */
  pause?: number;
  /** Starts the wait with its commit, instead of after the last one. */
  isLive?: boolean;
  /** The health loop misses everything that happens before the wait. */
  isUnobserved?: boolean;
  /** Unaffected Releases record commits late, and each of these managers is a shard. */
  shards?: (number | undefined)[];
  timeout?: number;
  /** The arguments of the waits, each of which must have the expected result. @default ["root"] */
  targets?: string[];
  /** The files of the GitRepository `other`, which gets none of the commits. */
  other?: Files;
  /** Whether the commit gets a successful status, both for all Releases and for the root alone. */
  isGreen?: boolean | undefined;
  /** Matches the statuses. It needs `isGreen`. */
  described?: RegExp;
  /** The Releases of each status. */
  selected?: string[][];
  /** Runs before the root is installed. */
  prepare?(fleet: SimulatedFleet): Promise<unknown>;
  /** The versions of ConfigMaps on the clusters when the wait for a target has ended, or its status has succeeded. */
  deployed?: Record<string, string> | ((target: string) => Record<string, string>);
}

export async function installRoot(fleet: SimulatedFleet): Promise<void> {
  const { url } = fleet.platform.sources.specs.git as { url: string };
  await fleet.cli(...`bootstrap root --git ${url} --branch main --path hub --all-namespaces --no-wait`.split(" "));
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "root" }, {
    type: "merge",
    body: { spec: { ...inGit("hub"), hub: { maxDelete: 1 } } },
  });
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  await fleet.run(40);
}

export async function addOtherRepository(fleet: SimulatedFleet, files: Files): Promise<void> {
  const { sources } = fleet.platform;
  const commit = await sources.commitToBranch("other", files as Record<string, string>);
  await fleet.apply(GIT_REPOSITORIES, "other", {
    spec: { ...sources.specs.git, url: "https://git.invalid/other.git", ref: { commit } },
  });
}

const SELECTIONS = { all: undefined, root: { names: ["root"] } };

async function reportStatuses(fleet: SimulatedFleet, selections: object): Promise<void> {
  await fleet.apply(SECRETS, "github", { stringData: { token: "dummy" } });
  for (const [name, releases] of Object.entries(selections)) {
    const commitStatus = { source: { name: "apps" }, repository: `team/${name}`, apiURL: fleet.platform.receiver.url };
    await fleet.apply(NOTIFICATIONS, name, {
      spec: { type: "GitHub", commitStatus, secretRef: { name: "github" }, releases },
    });
  }
}

export function testCommitCases(cases: Record<string, Case>): void {
  for (
    const [title, { files, before = [], commits, expected, pause = 6, targets = ["root"], ...mode }] of Object.entries(
      cases,
    )
  ) {
    testFleet(`a wait for a commit ${title}`, { ...FILES, ...files }, async (fleet) => {
      const { convoy } = fleet;
      if (mode.shards) {
        convoy.killProcess("manager");
        convoy.maxUndeferredReleases = 0;
        for (const shard of mode.shards) convoy.startProcess("manager", {}, shard);
      }
      if (mode.other) await addOtherRepository(fleet, mode.other);
      await mode.prepare?.(fleet);
      await installRoot(fleet);
      const selections = mode.selected
        ? Object.fromEntries(mode.selected.map((names) => [names[0], { names }]))
        : SELECTIONS;
      if (mode.isGreen !== undefined) await reportStatuses(fleet, selections);
      if (mode.isUnobserved) convoy.killProcess("observer");
      let awaited = "";
      const waits = new Map<string, RunningCommand>();
      const startWaits = () =>
        targets.forEach((target) =>
          waits.set(target, fleet.begin(`wait ${target} --revision ${awaited} --timeout ${mode.timeout ?? 60}`))
        );
      for (const changes of [...before, ...commits]) {
        const sha = typeof changes === "string" ? await fleet.cli(...changes.split(" ")) : await fleet.commit(changes);
        if (changes === commits[0]) {
          awaited = sha!;
          if (mode.isLive) startWaits();
        }
        await fleet.run(pause);
      }
      convoy.startProcess("observer");
      if (!mode.isLive) startWaits();
      await fleet.platform.settle();
      // Each wait is checked as soon as it ends, so that a slower one cannot hide an early success.
      while (waits.size > 0) {
        for (const [target, { output }] of waits) {
          const status = `/${mode.selected?.[targets.indexOf(target)]?.[0]}/statuses/${awaited}`;
          const isGreen = fleet.platform.receiver.requests.some(({ path, text }) =>
            path.endsWith(status) && text.includes('"success"')
          );
          if (output === undefined && !isGreen) continue;
          const deployed = typeof mode.deployed === "function" ? mode.deployed(target) : mode.deployed;
          for (const [name, versions] of Object.entries(deployed ?? {})) {
            assert.equal(await fleet.read(name), versions, output);
          }
          if (output === undefined) continue;
          waits.delete(target);
          assert.match(output, expected);
          if (!expected.source.startsWith("error")) assert.doesNotMatch(output, /^error: /m);
        }
        if (waits.size > 0) await fleet.run(1);
      }
      if (mode.isGreen === undefined) return;
      await fleet.run(30);
      for (const name of Object.keys(selections)) {
        const statuses = fleet.platform.receiver.requests.filter(({ path }) =>
          path.endsWith(`/${name}/statuses/${awaited}`)
        )
          .map(({ text }) => text).join("\n");
        assert.equal(statuses.includes('"success"'), mode.isGreen, `${name}: ${statuses}`);
        if (mode.described) assert.match(statuses, mode.described);
        if (mode.isGreen) assert.doesNotMatch(statuses, /"failure"/);
      }
    });
  }
}

export async function waitWithout(
  fleet: SimulatedFleet,
  denied: RegExp,
  revision: string,
  name = "root",
): Promise<string> {
  const client = denyRequests(fleet, denied);
  const release = await client.get<Release>(RELEASES, { namespace: "default", name });
  const lines: string[] = [];
  const options = {
    report: (line: string) => lines.push(line),
    clock: fleet.platform.clock,
    timeoutMs: 60_000,
    timeoutMessage: name,
    revision,
  };
  const waiting = waitForRollout(client, release, options).then(
    () => ["passed", ...lines.filter((line) => line.startsWith("warning"))].join(": "),
    ({ message }) => message,
  );
  await fleet.run(61);
  return await waiting;
}

export function denyRequests(fleet: SimulatedFleet, denied: RegExp) {
  const { viewer } = fleet.convoy;
  return createKubeClient({
    ...viewer,
    request: (request) =>
      denied.test(request.path) ? Promise.reject(failure(403, "Forbidden", "denied")) : viewer.request(request),
  });
}
