/** Keeps the previews of the Releases that a set's waiting steps are going to create. No gate reads them. @module */
import { RELEASE_SET, type ReleaseSet, SET_ITEM, type StepStatus } from "../../shared/api/mod.ts";
import type { InstallPreview } from "../../shared/api/preview/mod.ts";
import { listSteps } from "../../shared/api/state/mod.ts";
import { unlessRejected } from "../../shared/base/errors/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { getInstallPreviews, putInstallPreviews, putInstallRender } from "../../shared/relations/mod.ts";
import { deleteRender, RenderStoreError } from "../../shared/render/pipeline/mod.ts";
import { inParallel } from "../../shared/base/runtime/mod.ts";
import type { SetDeps } from "./deps.ts";
import type { PendingInstall } from "./upcoming.ts";
import { isRejection } from "./writes.ts";
import type { ReleaseContent } from "../../shared/api/releaseset/mod.ts";
import type { PreviewRequest } from "../../shared/release/render/preview_renderer.ts";
import { setLabel } from "../../shared/hub/mod.ts";

const MAX_ERROR_LENGTH = 1024;

interface StoredList {
  revision: string;
  items: readonly InstallPreview[];
  previewRef: string;
}

export class InstallPreviews {
  /** By the name of the Release. */
  readonly #previews = new Map<string, InstallPreview>();
  /** By step. */
  readonly #lists = new Map<number, StoredList>();
  /** The Renders that this process has read or written. */
  readonly #renders = new Set<string>();
  /** The names of the Releases that the renderer works on. */
  readonly #requested = new Set<string>();
  #isLoaded = false;

  constructor(private readonly deps: Pick<SetDeps, "client" | "previewRenderer">, private readonly setKey: string) {}

  /** Stores the finished previews, and returns the steps with their `pending.previewRef`. It never waits for a render. */
  async update(set: ReleaseSet, steps: readonly StepStatus[], installs: PendingInstall[]): Promise<StepStatus[]> {
    if (!this.#isLoaded) await this.#load(set);
    const names = new Set(installs.map(({ name }) => name));
    for (const name of this.#requested.difference(names)) this.#cancel(name);
    for (const name of this.#previews.keys()) if (!names.has(name)) this.#previews.delete(name);
    await inParallel(installs, (install) => this.#refresh(set, install));

    const byStep = Map.groupBy(installs, ({ step }) => step);
    for (const step of this.#lists.keys()) if (!byStep.has(step)) this.#lists.delete(step);
    for (const [step, own] of byStep) {
      await this.#storeList(set, step, own[0]!.revision, own.flatMap(({ name }) => this.#previews.get(name) ?? []));
    }
    return steps.map((status) => {
      const { previewRef } = this.#lists.get(status.step) ?? {};
      return status.pending && previewRef ? { ...status, pending: { ...status.pending, previewRef } } : status;
    });
  }

  /** Call it after the result of `update` is stored in the status. */
  async deleteUnused({ metadata: { namespace = "" } }: ReleaseSet): Promise<void> {
    const previews = new Set(this.#previews.values().map(({ renderRef }) => renderRef));
    const lists = new Set(this.#lists.values().map(({ previewRef }) => previewRef));
    await inParallel([...this.#renders.difference(previews.union(lists))], async (renderRef) => {
      await deleteRender(this.deps.client, namespace, { renderRef, size: 0 });
      this.#renders.delete(renderRef);
    });
  }

  close(): void {
    for (const name of this.#requested) this.#cancel(name);
  }

  async #load(set: ReleaseSet): Promise<void> {
    for (const { step, pending } of listSteps(set)) {
      if (!pending?.previewRef) continue;
      const { revision, previewRef } = pending;
      this.#renders.add(previewRef);
      const items = await unlessRejected(RenderStoreError, getInstallPreviews(this.deps.client, set, previewRef));
      if (items) this.#lists.set(step, { revision, items, previewRef });
      for (const item of items ?? []) {
        this.#previews.set(item.name, item);
        if (item.renderRef) this.#renders.add(item.renderRef);
      }
    }
    this.#isLoaded = true;
  }

  async #refresh(set: ReleaseSet, { name, revision, member, waits }: PendingInstall): Promise<void> {
    const { cluster, item, content, excluded, problem } = member;
    const basis = { name, cluster, ...item !== undefined && { item }, revision, digest: content?.digest ?? "" };
    const known = this.#previews.get(name);
    if (known?.revision !== revision || known.digest !== basis.digest) this.#previews.delete(name);
    if (!waits) return this.#cancel(name);
    if (!content || excluded === "Blocked") {
      this.#previews.set(name, { ...basis, error: problem!.message });
      return this.#cancel(name);
    }
    if (this.#previews.get(name)?.renderRef || !this.deps.previewRenderer) return;
    this.#requested.add(name);
    const request = createInstallRequest(set, name, { item, content });
    const result = this.deps.previewRenderer.poll(`${this.setKey}/${name}`, content.digest, () => request);
    if (!result) return;
    if ("error" in result) {
      return void this.#previews.set(name, { ...basis, error: result.error.slice(0, MAX_ERROR_LENGTH) });
    }
    const { warning } = result;
    const renderRef = await this.#put(putInstallRender(this.deps.client, set, result));
    const outcome = renderRef
      ? { renderRef, ...warning && { warning } }
      : { error: "the API server rejects its Render" };
    this.#previews.set(name, { ...basis, ...outcome });
    if (renderRef) this.#cancel(name);
  }

  async #storeList(set: ReleaseSet, step: number, revision: string, items: InstallPreview[]): Promise<void> {
    const stored = this.#lists.get(step);
    if (stored?.revision === revision && equalJson(stored.items, items)) return;
    this.#lists.delete(step);
    const previewRef = items.length > 0 && await this.#put(putInstallPreviews(this.deps.client, set, revision, items));
    if (previewRef) this.#lists.set(step, { revision, items, previewRef });
  }

  /** A rejection costs only the preview, and must not stop the rollout. */
  async #put(request: Promise<string>): Promise<string | undefined> {
    try {
      const renderRef = await request;
      this.#renders.add(renderRef);
      return renderRef;
    } catch (error) {
      if (!isRejection(error)) throw error;
    }
  }

  #cancel(name: string): void {
    if (this.#requested.delete(name)) this.deps.previewRenderer?.remove(`${this.setKey}/${name}`);
  }
}

/** Returns the request to render a Release of the set as if it did not exist yet. */
export function createInstallRequest(
  { metadata, spec }: ReleaseSet,
  name: string,
  { item, content }: { item: string | undefined; content: ReleaseContent },
): PreviewRequest {
  const labels = { [RELEASE_SET]: setLabel(metadata.name), ...item !== undefined && { [SET_ITEM]: item } };
  const current = { metadata: { namespace: metadata.namespace ?? "", name, labels } };
  return { current, content, followsSource: spec.strategy.commits === "Follow" };
}
