/** Runs the Git reconciler against a real repository, a fake API server and a fake clock. @module */
import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { DiskArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import { GitSourceReconciler } from "../../../controllers/sources/gitrepository/reconcile.ts";
import { CloneCache } from "../../../controllers/sources/git/mod.ts";
import { FETCH_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { FakeApi } from "./fake_api.ts";
import { GitFixture } from "./fixture.ts";

/** A test harness for the GitRepository `t/r`. */
export class GitHarness {
  readonly api = new FakeApi();
  readonly clock = new FakeClock();
  readonly store: DiskArtifactStore;
  readonly #workDir: string;
  readonly #createReconciler: () => GitSourceReconciler;
  #reconciler: GitSourceReconciler;

  constructor(readonly git: GitFixture, readonly limits: Record<string, number> = {}, allowFile = true) {
    this.store = new DiskArtifactStore(join(git.folder, "data"), { clock: this.clock, limits });
    this.#workDir = join(git.folder, "data", "git");
    this.#createReconciler = () =>
      new GitSourceReconciler({
        client: this.api.client,
        artifacts: this.store,
        events: this.api.recorder,
        clock: this.clock,
        get: (key) => this.api.repositories.get(key),
        fetch: { workDir: this.#workDir, allowFile, limits },
        clones: new CloneCache(join(git.folder, "data", "git-clones"), limits),
        artifactUrl: "http://me:1/",
        random: () => 0.5,
      });
    this.#reconciler = this.#createReconciler();
  }

  /** Simulates a controller restart, which discards all in-memory state. */
  restart(): void {
    this.#reconciler = this.#createReconciler();
  }

  /** Reconciles once and returns the requeue delay, or "change" if there is none. */
  async reconcile(): Promise<number | string> {
    const action = await this.#reconciler.reconcile("t/r", new AbortController().signal);
    assert.deepEqual(await readdir(this.#workDir).catch(() => []), [], "the work directory must be empty");
    return "after" in action ? action.after : action.await;
  }

  /** Reconciles after a fetch request, as a webhook makes it. */
  async requestFetch(): Promise<void> {
    this.api.repositories.get("t/r")!.metadata.annotations = { [FETCH_REQUESTED_AT]: crypto.randomUUID() };
    await this.reconcile();
  }

  /** Returns the files of the current artifact. An unreadable file has the content `! <error message>`. */
  async files(): Promise<Record<string, string>> {
    const out: Record<string, string> = {};
    for (const file of await this.store.files(this.api.status.artifact!, "")) {
      out[file.path] = await file.read().then((d) => new TextDecoder().decode(d), (e: Error) => `! ${e.message}`);
    }
    return out;
  }
}

/** Runs a test with a new repository and harness. */
export async function withGitHarness(
  run: (env: GitHarness) => Promise<void>,
  limits: Record<string, number> = {},
): Promise<void> {
  await using git = await GitFixture.create();
  await run(new GitHarness(git, limits));
}
