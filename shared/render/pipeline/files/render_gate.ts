/** Limits how many large renders run at once, so that renders within their own limits cannot add up. @module */
import { Semaphore } from "../../../base/runtime/mod.ts";
import type { ManifestFile } from "../common/documents.ts";
import type { Engines } from "../engine/mod.ts";
import type { SourceFiles } from "./source_files.ts";

const MIB = 2 ** 20;

/** Admits renders by size. Small renders never wait. */
export class RenderGate {
  /** Every render acquires these in the same order, so renders cannot wait for each other in a cycle. */
  readonly #tiers = [{ bytes: 4 * MIB, slots: new Semaphore(8) }, { bytes: 16 * MIB, slots: new Semaphore(1) }];

  /** Starts counting one render. Dispose of the result when the render ends. */
  enter(): RenderMeter {
    const releases: (() => void)[] = [];
    let admitted = Promise.resolve();
    let reached = 0;
    let isEnded = false;
    const admit = (bytes: number): Promise<void> => {
      for (const { slots } of this.#tiers.slice(reached).filter((tier) => bytes > tier.bytes)) {
        reached++;
        admitted = admitted.then(() => slots.acquire()).then((release) =>
          isEnded ? release() : void releases.push(release)
        );
      }
      return admitted;
    };
    return new RenderMeter(admit, () => {
      isEnded = true;
      for (const release of releases) release();
    });
  }
}

/** Wraps a render's files and engines, so that the render waits for its turn when it becomes large. */
class RenderMeter implements Disposable {
  #bytesRead = 0;
  constructor(private readonly admit: (bytes: number) => Promise<void>, private readonly end: () => void) {}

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
      listFiles: (path) => files.listFiles(path).map(wrap),
    };
  }

  /** A small chart can have a large output, which takes most memory once it is parsed. */
  engines(engines: Engines): Engines {
    return {
      helm: async (job, limits) => {
        const output = await engines.helm(job, limits);
        await this.admit([...output.manifests, ...output.crds].reduce((sum, { text }) => sum + text.length, 0));
        return output;
      },
      jsonnet: (job, limits) => engines.jsonnet(job, limits),
      kustomize: (job, limits) => engines.kustomize(job, limits),
      close: () => engines.close(),
    };
  }

  [Symbol.dispose](): void {
    this.end();
  }
}

export type { RenderMeter };
