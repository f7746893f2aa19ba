import assert from "node:assert/strict";
import type { GitRepository } from "../../../shared/api/mod.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { type FetchContext, GitHubApps } from "../git/mod.ts";
import { PlanFetcher } from "./fetcher.ts";

const ARTIFACT = { digest: "sha256:1", revision: "main@sha1:1" };

function createRepository(status: string, observedGeneration: number): GitRepository {
  return {
    metadata: { name: "apps", generation: 2 },
    spec: { url: "https://example.com/apps", timeout: "1m" },
    status: { artifact: ARTIFACT, conditions: [{ type: "Ready", status, observedGeneration }] },
  } as GitRepository;
}

/** Runs `fetchChange`, and returns the stored artifact whose unchanged files it would reuse, if any. */
async function findStart(repository: GitRepository, existing?: GitRepository): Promise<FetchContext["deployed"]> {
  let deployed: FetchContext["deployed"];
  const deps = {
    clock: systemClock,
    signal: new AbortController().signal,
    retained: new Set(),
    githubApps: new GitHubApps(systemClock),
    fetchChange(_spec: unknown, _secrets: unknown, _change: unknown, ctx: FetchContext) {
      deployed = ctx.deployed;
      return Promise.resolve({ base: ARTIFACT, merged: ARTIFACT });
    },
  };
  await new PlanFetcher(deps as unknown as PlanFetcher["deps"], { ref: "topic" }).fetchChange(repository, existing);
  return deployed;
}

Deno.test("a change starts from the deployed artifact only if that was fetched with the same spec", async () => {
  const current = createRepository("True", 2);
  assert.equal(await findStart(current), ARTIFACT);
  assert.equal(await findStart(createRepository("True", 1)), undefined);
  assert.equal(await findStart(createRepository("False", 2)), undefined);
  assert.equal(await findStart(current, current), undefined);
});
