/** Compares the first fetch of a large repository with a shallow clone, and times a later commit. @module */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { API_VERSION, GIT_REPOSITORIES, type GitRepository } from "../../../../shared/api/mod.ts";
import { run, withTempDir } from "../../../build/run.ts";
import type { Row } from "../../rows.ts";
import { startHub } from "../hub.ts";
import { Watches } from "../watches.ts";
import { Results } from "./results.ts";

export function benchFetch(
  { releases: files, rounds, progress }: { releases: number; rounds: number; progress(line: string): void },
): Promise<Row[]> {
  return withTempDir(async (dir) => {
    const url = `file://${dir}`;
    const results = new Results("fetch", progress);
    await run(["git", "init", "--bare", "-b", "main"], dir);
    let head = await commit(dir, files);
    for (let round = 0; round < rounds; round++) {
      await using stack = new AsyncDisposableStack();
      const hub = stack.use(await startHub());
      const { client } = hub.convoy;
      const sources = stack.adopt(
        new Watches<GitRepository>(client, [GIT_REPOSITORIES], "default"),
        (one) => one.stop(),
      );
      await sources.start();
      const measure = async (tool: string, work: string, begin: () => Promise<unknown>): Promise<void> => {
        await run(["sync"], dir);
        const start = performance.now();
        await begin();
        if (tool === "Convoy") {
          await sources.waitFor("is fetched", 1, ({ status }) => !!status?.artifact?.revision.endsWith(head));
        }
        results.add(tool, work, (performance.now() - start) / 1000, "s");
      };
      const source = {
        apiVersion: API_VERSION,
        kind: "GitRepository",
        metadata: { namespace: "default", name: "apps" },
        spec: { url, ref: { branch: "main" } },
      };
      await measure("git", "first fetch", () => run(["git", "clone", "--depth=1", url, join(hub.dir, "clone")], dir));
      await measure("Convoy", "first fetch", () => client.create(GIT_REPOSITORIES, source));
      head = await commit(dir, 1, head);
      await measure("Convoy", "later commit", () => hub.sendWebhook(url));
    }
    return results.toRows({ git: { "first fetch": 1.2 } });
  });
}

/** Commits files of 6 KB that do not compress. */
async function commit(cwd: string, files: number, parent?: string): Promise<string> {
  const git = spawn("git", ["-c", "core.compression=1", "fast-import", "--quiet"], {
    cwd,
    stdio: ["pipe", "inherit", "inherit"],
  });
  function* write(): Generator<string | Uint8Array> {
    yield `commit refs/heads/main\ncommitter bench <bench@example.com> 1 +0000\ndata 0\n${
      parent ? `from ${parent}\n` : ""
    }`;
    for (let i = 0; i < files; i++) {
      yield* [`M 644 inline src/${Math.floor(i / 100)}/${i}\ndata 6000\n`, randomBytes(6000)];
    }
  }
  await Promise.all([pipeline(write(), git.stdin), once(git, "close")]);
  return (await run(["git", "--git-dir=.", "rev-parse", "main"], cwd)).trim();
}
