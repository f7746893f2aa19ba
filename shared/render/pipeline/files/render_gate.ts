/** Limits how many large renders run at once, so that renders within their own limits cannot add up. @module */
import { Semaphore } from "../../../base/runtime/mod.ts";
import type { ManifestFile } from "../common/documents.ts";
import type { EngineLimits, Engines } from "../engine/mod.ts";
import type { SourceFiles } from "./source_files.ts";

const MIB = 2 ** 20;

type Turn = Pick<EngineLimits, "tenant" | "signal">;

/** Admits renders by size. Small renders never wait. */
export class RenderGate {
  /** Every render acquires these in the same order, so renders cannot wait for each other in a cycle. */
  readonly #tiers = [{ bytes: 4 * MIB, slots: new Semaphore(8, { hasSpare: true }) }, {
    bytes: 16 * MIB,
    slots: new Semaphore(1),
  }];

  /** Starts counting one render of a tenant. Dispose of the result when the render ends. */
  enter(turn: Turn = {}): RenderMeter {
    const releases: (() => void)[] = [];
    let admitted = Promise.resolve();
    let reached = 0;
    let isEnded = false;
    const admit = (bytes: number): Promise<void> => {
      for (const { slots } of this.#tiers.slice(reached).filter((tier) => bytes > tier.bytes)) {
        reached++;
        admitted = admitted.then(async () => {
          meter.waitsFor = "Memory";
          const release = await slots.acquire(turn.signal, turn.tenant);
          meter.waitsFor = undefined;
          if (isEnded) release();
          else releases.push(release);
        });
      }
      return admitted;
    };
    const meter: RenderMeter = new RenderMeter(turn, admit, () => {
      isEnded = true;
      for (const release of releases) release();
    });
    return meter;
  }
}

/** Wraps a render's files and engines, so that the render waits for its turn when it becomes large. */
class RenderMeter implements Disposable {
  /** The resource at which the render is waiting for its turn. */
  waitsFor: "Memory" | "Engine" | "Decryption" | undefined;
  #bytesRead = 0;
  constructor(
    private readonly turn: Turn,
    private readonly admit: (bytes: number) => Promise<void>,
    private readonly end: () => void,
  ) {}

  files(files: SourceFiles): SourceFiles {
    const wrap = (file: ManifestFile): ManifestFile => ({
      ...file,
      read: async () => {
        const { size = 0 } = file;
        await this.admit(this.#bytesRead += size);
        const data = await file.read();
        await this.admit(this.#bytesRead += data.length - size);
        return data;
      },
    });
    return {
      file(path) {
        const file = files.file(path);
        return file && wrap(file);
      },
      isFolder: (path) => files.isFolder(path),
      listFiles: (path, hint) => files.listFiles(path, hint).map(wrap),
    };
  }

  /** A small chart can have a large output, which takes most memory once it is parsed. */
  engines(engines: Engines): Engines {
    const onWait = (isWaiting: boolean): void => void (this.waitsFor = isWaiting ? "Engine" : undefined);
    const turn = { ...this.turn, onWait };
    return {
      helm: async (job, limits) => {
        const output = await engines.helm(job, { ...turn, ...limits });
        await this.admit([...output.manifests, ...output.crds].reduce((sum, { text }) => sum + text.length, 0));
        return output;
      },
      jsonnet: (job, limits) => engines.jsonnet(job, { ...turn, ...limits }),
      kustomize: (job, limits) => engines.kustomize(job, { ...turn, ...limits }),
      close: () => engines.close(),
    };
  }

  [Symbol.dispose](): void {
    this.end();
  }
}

export type { RenderMeter };
