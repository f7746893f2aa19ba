/** Runs the steps of the render pipeline for one side of a change. @module */
import { activeRender, type Release } from "../../../shared/api/mod.ts";
import { ArtifactError, ArtifactPendingError, ensureDigestKey } from "../../../shared/render/artifact/mod.ts";
import {
  MissingValuesError,
  type ReplaceData,
  ValuesError,
  ValuesPendingError,
  type ValuesReader,
} from "../../../shared/render/inputs/mod.ts";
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
import type { GapCause } from "../../../shared/api/plan/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { isTransient } from "../../../shared/release/changes/live.ts";

/** Why a side has no objects. `Invalid` is a rejection by the render itself. */
export class RenderFailure {
  /** @param missingInput the name of the Secret or ConfigMap that the render lacks */
  constructor(readonly kind: "Invalid" | GapCause, readonly message: string, readonly missingInput?: string) {}

  get cause(): GapCause {
    return this.kind === "Invalid" ? "Failure" : this.kind;
  }

  static from({ reason, message, requeueAfter }: Blocked): RenderFailure {
    if (reason === "RenderFailed" || reason === "EmptyRender") return new RenderFailure("Invalid", message);
    const isTemporary = reason === "SourceFailed"
      ? requeueAfter !== undefined
      : ["ClusterUnreachable", "Suspended", "Progressing", "ApplyFailed"].includes(reason);
    return new RenderFailure(isTemporary ? "Unavailable" : "Failure", message);
  }
}

/** Finds the files of a side, within the current Grants. */
export async function findSideSource(
  ctx: PlanContext,
  { release, sources }: ReleaseSide,
): Promise<Source | RenderFailure> {
  if ("notFetched" in sources) {
    return new RenderFailure(sources.cause, sources.notFetched);
  }
  return await catchFailures(release, () => loadSource({ ...ctx, ...sources, release }));
}

/** Converts the errors that bad input or an unavailable cluster causes. */
export async function catchFailures<T>(release: Release, run: () => Promise<T | Blocked>): Promise<T | RenderFailure> {
  try {
    const result = await catchTargetErrors(release, run);
    return result instanceof Blocked ? RenderFailure.from(result) : result;
  } catch (error) {
    if (error instanceof ArtifactPendingError) return new RenderFailure("Unavailable", error.message);
    if (error instanceof MissingValuesError) return new RenderFailure("Failure", error.message, error.objectName);
    if (error instanceof ValuesError) {
      const isOutage = error.cause instanceof StatusError && isTransient(error.cause);
      return new RenderFailure(
        isOutage || error instanceof ValuesPendingError ? "Unavailable" : "Failure",
        error.message,
      );
    }
    if (error instanceof ArtifactError) {
      return new RenderFailure(
        ["FetchFailed", "Corrupt"].includes(error.problem) ? "Unavailable" : "Invalid",
        error.message,
      );
    }
    if (!(error instanceof RenderError)) throw error;
    if (!(error.cause instanceof EngineFailure)) return new RenderFailure("Invalid", error.message);
    return new RenderFailure(
      ["Closed", "Crashed"].includes(error.cause.kind) ? "Unavailable" : "Failure",
      error.message,
    );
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
  async render(
    job: RenderJob,
    generated: GeneratedValues | "Real",
    { release = this.side.release, ...options }: Partial<ResolveContext> = {},
  ): Promise<ResolvedRender> {
    const engines = generated === "Real" ? this.#getEngines() : this.#protect(generated);
    const load = (renderRef: string) => tryGetRender(this.ctx.client, release.metadata, renderRef);
    const active = job.type === "Helm" && !options.deployed ? activeRender(release.status) : undefined;
    return await renderRelease(release, this.source, {
      job,
      deployed: active && (await load(active.renderRef))?.objects,
      engines,
      reader: this.reader,
      load,
      getDigestKey: () => ensureDigestKey(this.ctx),
      hasPlaceholders: generated !== "Real",
      ...options,
    });
  }

  readonly #connect = () => getTarget({ ...this.ctx, release: this.side.release });

  async #prepare(
    replace: ReplaceData,
    getKeys: (credentials?: Record<string, string>) => DecryptionKeys,
  ): Promise<RenderJob> {
    const { ctx, shared, side: { release }, source } = this;
    const values = await shared.values.read(release, false, this.#connect, { replace });
    const capabilities = () => ctx.loader.capabilities(release, this.#connect);
    return await prepareJob(
      ctx.artifacts,
      release,
      source,
      {
        ...values,
        ...getKeys(values.sopsCredentials),
        capabilities,
      },
      shared.meter,
      {
        engines: this.#getEngines(),
        clock: ctx.clock,
        load: (renderRef) => tryGetRender(ctx.client, release.metadata, renderRef),
      },
    );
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
