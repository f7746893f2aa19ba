/** Opens Plans as a `plan` role in another process does: with its own informers, artifact store and clock. @module */
import assert from "node:assert/strict";
import { join } from "node:path";
import { createPlanSources, type OpenChange, type PlanSources } from "../../../controllers/sources/plan/mod.ts";
import { API_VERSION, type Plan } from "../../../shared/api/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createInformerFactory } from "../../../shared/kube/client/mod.ts";
import { DiskArtifactStore, readAccessKey } from "../../../shared/render/artifact/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import { NS, type System } from "../../harness/system.ts";

export class PlanProcess {
  readonly artifacts: DiskArtifactStore;
  readonly #abort = new AbortController();
  readonly #sources: PlanSources;
  readonly #done: Promise<void>;

  constructor({ client, dir }: System, readonly clock: FakeClock = new FakeClock()) {
    const options = { dataDir: join(dir, "plan"), allowFileProtocol: true };
    const shared = { client, logger: silentLogger, signal: this.#abort.signal };
    const informers = createInformerFactory({ ...shared, clock: systemClock });
    this.artifacts = new DiskArtifactStore(options.dataDir, { clock, accessKey: () => readAccessKey(client) });
    const ctx = { ...shared, informers, clock, options, artifacts: this.artifacts };
    this.#sources = createPlanSources(ctx as unknown as RoleContext);
    this.#done = informers.done;
  }

  /** Opens a change of files in the GitRepository `apps`. @throws AssertionError with the reason if that fails */
  async open(texts: Record<string, string> = {}, namespace = NS): Promise<OpenChange> {
    const files = Object.entries(texts).map(([path, text]) => ({ path, content: btoa(text) }));
    const spec = { source: { name: "apps", namespace: NS }, ref: "main", files };
    const plan: Plan = { apiVersion: API_VERSION, kind: "Plan", metadata: { name: "plan", namespace }, spec };
    const change = await this.#sources.open(plan, this.#abort.signal);
    if ("notFetched" in change) assert.fail(change.notFetched);
    return change;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort();
    await this.#done;
  }
}
