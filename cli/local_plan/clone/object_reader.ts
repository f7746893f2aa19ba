import type { Buffer } from "node:buffer";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { BatchReader } from "../../../controllers/sources/git/mod.ts";
import { defaultLimits } from "../../../shared/render/artifact/mod.ts";
import type { Checkout } from "../../plan/checkout.ts";

interface Batch {
  child: ChildProcessWithoutNullStreams;
  output: BatchReader;
  closed: Promise<unknown>;
}

/** Reads blobs through one `git cat-file --batch`, which starts with the first read. */
export class ObjectReader implements AsyncDisposable {
  #batch: Batch | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(readonly git: Checkout) {}

  /**
   * Returns the content of a blob. If the blob is too large, returns its size instead. Returns undefined if the clone
   * lacks the blob.
   */
  read(id: string): Promise<Buffer | number | undefined> {
    const result = this.#last.then(async () => {
      const { child, output } = this.#batch ??= this.#start();
      child.stdin.write(`${id}\n`);
      const data = await output.next(defaultLimits.fileBytes);
      // In a partial clone, git exits when an object is missing, so the next read must start a new process.
      if (data === undefined) await this.#stop();
      this.git.signal.throwIfAborted();
      return data;
    });
    this.#last = result.catch(() => {});
    return result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#last;
    await this.#stop();
  }

  #start(): Batch {
    const child = this.git.start(["cat-file", "--batch"]);
    child.stderr.resume();
    child.stdin.on("error", () => {});
    const closed = new Promise((done) => child.on("close", done).on("error", done));
    return { child, closed, output: new BatchReader(child.stdout[Symbol.asyncIterator]()) };
  }

  async #stop(): Promise<void> {
    const batch = this.#batch;
    this.#batch = undefined;
    batch?.child.stdin.end();
    batch?.child.stdout.destroy();
    await batch?.closed;
  }
}
