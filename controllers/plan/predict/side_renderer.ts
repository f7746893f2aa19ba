/** Runs the steps of the render pipeline for one side of a change. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { ArtifactError, ArtifactPendingError } from "../../../shared/render/artifact/mod.ts";
import { type ReplaceData, ValuesError, type ValuesReader } from "../../../shared/render/inputs/mod.ts";
import {
  EngineFailure,
  type Engines,
  type LookupResponse,
  RenderError,
  type RenderJob,
  type RenderMeter,
  type ResolveContext,
  type ResolvedRender,
  TargetReader,
  tryGetRender,
} from "../../../shared/render/pipeline/mod.ts";
import type { DecryptionKeys } from "../../../shared/render/sops/mod.ts";
import type { PlanContext, ReleaseSide } from "./types.ts";
import { Blocked, catchTargetErrors, getTarget } from "../../../shared/release/common/mod.ts";
import type { Source } from "../../../shared/release/render/source.ts";
import { loadSource, prepareJob, renderRelease } from "../../../shared/release/render/render_release.ts";
import { type GeneratedValues, withPlaceholders } from "./placeholders/engines.ts";
import type { Placeholders } from "./placeholders/placeholders.ts";
import { readRealData, readWithPlaceholders } from "./placeholders/references.ts";

/** Why a side has no objects. Only `Invalid` shows that the Release controller would fail too. */
export class RenderFailure {
  constructor(readonly kind: "Invalid" | "Unknown" | "Transient", readonly message: string) {}

  static from({ reason, message }: Blocked): RenderFailure {
    if (reason === "RenderFailed" || reason === "EmptyRender") return new RenderFailure("Invalid", message);
    return new RenderFailure(
      ["ClusterUnreachable", "Progressing", "ApplyFailed"].includes(reason) ? "Transient" : "Unknown",
      message,
    );
  }
}

/** Finds the files of a side, within the current Grants. */
export async function findSideSource(
  ctx: PlanContext,
  { release, sources }: ReleaseSide,
): Promise<Source | RenderFailure> {
  if ("notFetched" in sources) {
    return new RenderFailure(sources.isTransient ? "Transient" : "Unknown", sources.notFetched);
  }
  return await catchFailures(release, () => loadSource({ ...ctx, ...sources, release }));
}

/** Converts the errors that bad input or an unavailable cluster causes. */
export async function catchFailures<T>(release: Release, run: () => Promise<T | Blocked>): Promise<T | RenderFailure> {
  try {
    const result = await catchTargetErrors(release, run);
    return result instanceof Blocked ? RenderFailure.from(result) : result;
  } catch (error) {
    if (error instanceof ArtifactPendingError) return new RenderFailure("Transient", error.message);
    // A missing ConfigMap or Secret may still be created, for example by an operator that the change installs.
    if (error instanceof ValuesError) return new RenderFailure("Unknown", error.message);
    if (error instanceof ArtifactError) {
      return new RenderFailure(
        ["FetchFailed", "Corrupt"].includes(error.problem) ? "Transient" : "Invalid",
        error.message,
      );
    }
    if (!(error instanceof RenderError)) throw error;
    return new RenderFailure(error.cause instanceof EngineFailure ? "Unknown" : "Invalid", error.message);
  }
}

/** What both sides share, so that they see the same inputs. */
export interface SharedInputs {
  placeholders: Placeholders;
  values: ValuesReader;
  meter: RenderMeter;
}

/** Its methods throw the errors that {@link catchFailures} converts. */
export class SideRenderer {
  /** Whether a manifest has had fresh values. */
  hasGenerated = false;
  /** The lookups that were made with placeholders. Those of the real base may have secret arguments. */
  readonly lookups: LookupResponse["request"][] = [];
  readonly reader: TargetReader;

  constructor(
    private readonly ctx: PlanContext,
    private readonly shared: SharedInputs,
    readonly side: ReleaseSide,
    readonly source: Source,
  ) {
    this.reader = new TargetReader(side.release, this.#connect);
  }

  /** Returns the job with placeholders. */
  prepare(): Promise<RenderJob> {
    const { placeholders } = this.shared;
    return this.#prepare(readWithPlaceholders(this.side, placeholders), () => placeholders.sops);
  }

  /** Returns the job with real Secret data. Only the base, which the Release controller renders too, may use it. */
  prepareReal(): Promise<RenderJob> {
    const { namespace = "" } = this.side.release.metadata;
    return this.#prepare(
      readRealData(this.side),
      (credentials) => ({ keyService: (keys) => this.ctx.sops.decrypt(namespace, keys, credentials, this.ctx.signal) }),
    );
  }

  /**
   * Renders as the Release controller does.
   * @param generated with `Real`, lookups and generated values get no placeholders, so the result must not be shown
   */
  render(
    job: RenderJob,
    generated: GeneratedValues | "Real",
    { release = this.side.release, ...options }: Partial<ResolveContext> = {},
  ): Promise<ResolvedRender> {
    const engines = generated === "Real" ? this.#getEngines() : this.#protect(generated);
    const load = (renderRef: string) => tryGetRender(this.ctx.client, release.metadata, renderRef);
    return renderRelease(release, this.source, { job, engines, reader: this.reader, load, ...options });
  }

  readonly #connect = () => getTarget({ ...this.ctx, release: this.side.release });

  async #prepare(
    replace: ReplaceData,
    getKeys: (credentials?: Record<string, string>) => DecryptionKeys,
  ): Promise<RenderJob> {
    const { ctx, shared, side: { release }, source } = this;
    const values = await shared.values.read(release, false, this.#connect, replace);
    const capabilities = () => ctx.loader.capabilities(release, this.#connect);
    return await prepareJob(ctx.artifacts, release, source, {
      ...values,
      ...getKeys(values.sopsCredentials),
      capabilities,
    }, shared.meter);
  }

  #protect(generated: GeneratedValues): Engines {
    const engines = withPlaceholders(
      this.#getEngines(),
      this.shared.placeholders,
      generated,
      () => this.hasGenerated = true,
    );
    return {
      ...engines,
      helm: (job, limits) => {
        this.lookups.push(...job.lookups?.map(({ request }) => request) ?? []);
        return engines.helm(job, limits);
      },
    };
  }

  #getEngines(): Engines {
    const { engines, pacer, signal } = this.ctx;
    const tenant = this.side.release.metadata.namespace;
    return this.shared.meter.engines({
      helm: (job) => pacer.runEngine(() => engines.helm(job, { signal, tenant }), signal, tenant),
      kustomize: (job) => pacer.runEngine(() => engines.kustomize(job, { signal, tenant }), signal, tenant),
      jsonnet: (job) => pacer.runEngine(() => engines.jsonnet(job, { signal, tenant }), signal, tenant),
      close() {},
    });
  }
}
