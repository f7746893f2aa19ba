/** Reads the state that an upgrade of Convoy must preserve. @module */
import assert from "node:assert/strict";
import * as api from "../../shared/api/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { condition, hasCondition, NS } from "../harness/system.ts";

/** The kinds that a fixture's store contains. */
export const STORED_KINDS: readonly Resource[] = [
  api.CLUSTERS,
  api.GIT_REPOSITORIES,
  api.RELEASES,
  api.RELEASE_SETS,
  api.RELEASE_INVENTORIES,
  api.RENDERS,
  api.SECRETS,
];

/** Lists the objects of some kinds, keyed by `KIND NAMESPACE/NAME`. */
export async function listObjects(client: KubeClient, kinds: readonly Resource[]): Promise<Record<string, KubeObject>> {
  const objects: Record<string, KubeObject> = {};
  for (const resource of kinds) {
    for (const object of (await client.list(resource)).items) {
      objects[`${resource.kind} ${object.metadata.namespace ?? ""}/${object.metadata.name}`] = object;
    }
  }
  return objects;
}

/** Waits until all four conditions of every Release are True, at `commit` unless the Release is in `except`. */
export async function waitForCommit(client: KubeClient, commit: string, except: string[] = []): Promise<api.Release[]> {
  return await eventually(async () => {
    const { items } = await client.list<api.Release>(api.RELEASES);
    for (const release of items) {
      const { metadata: { name, generation }, status } = release;
      assert.ok(
        status?.observedGeneration === generation &&
          (except.includes(name) || status?.source?.revision.includes(commit)) &&
          ["Applied", "InSync", "Healthy", "RolloutSucceeded"].every((type) => hasCondition(release, type, "True")),
        `Release ${name} at ${status?.source?.revision}: ${JSON.stringify(status?.conditions)}`,
      );
    }
    return items;
  }, { timeout: 90_000, every: 100, on: `commit ${commit}` });
}

/** The reason of `Applied` that a Release has, and optionally the commit that it follows or that waits in `status.next`. */
export interface ExpectedState {
  reason?: string;
  at?: string;
  next?: string;
}

/** Waits until each named Release is in its state. Without a reason, its rollout must have succeeded. */
export async function waitForStates(client: KubeClient, states: Record<string, ExpectedState>): Promise<void> {
  await eventually(async () => {
    const { items } = await client.list<api.Release>(api.RELEASES);
    for (const [name, { reason, at, next }] of Object.entries(states)) {
      const release = items.find(({ metadata }) => metadata.name === name);
      const status = release?.status;
      assert.ok(
        release && status?.observedGeneration === release.metadata.generation &&
          (reason
            ? condition(release, "Applied")?.reason === reason
            : ["Applied", "RolloutSucceeded"].every((type) => hasCondition(release, type, "True"))) &&
          (!at || status?.source?.revision.includes(at)) && (!next || status?.next?.revision?.includes(next)),
        `Release ${name} is not ${JSON.stringify(states[name])}: ` +
          JSON.stringify([status?.source?.revision, status?.next, status?.conditions]),
      );
    }
    return true;
  }, { timeout: 60_000, every: 100 });
}

/** Gives several Releases the same expected state. */
export function allIn(names: readonly string[], state: ExpectedState): Record<string, ExpectedState> {
  return Object.fromEntries(names.map((name) => [name, state]));
}

/** Waits until a ReleaseSet rolls out `commit` and its `RolloutSucceeded` has this reason, or else is True. */
export async function waitForSet(client: KubeClient, name: string, commit: string, reason?: string): Promise<void> {
  await eventually(async () => {
    const { status } = await client.get<api.ReleaseSet>(api.RELEASE_SETS, { namespace: NS, name });
    const result = status?.conditions?.find(({ type }) => type === "RolloutSucceeded");
    const hasResult = reason ? result?.reason === reason : result?.status === "True";
    assert.ok(hasResult && JSON.stringify(status?.sources).includes(commit), `${name}: ${JSON.stringify(status)}`);
    return true;
  }, { timeout: 60_000, every: 100 });
}

/**
 * Returns the arguments of `convoy` that approve the newest waiting revision, as docs/operations/upgrading/0.6.0.md
 * instructs.
 */
export async function approveNewest(client: KubeClient, name: string): Promise<string[]> {
  const { status } = await client.get<api.ReleaseSet>(api.RELEASE_SETS, { namespace: NS, name });
  const { nextRevision } = status!.steps!.find(({ state }) => state === "WaitingForApproval")!;
  return ["approve", name, "--revision", nextRevision!];
}
