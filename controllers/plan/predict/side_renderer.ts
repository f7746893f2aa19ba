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
  type RenderContext,
  RenderError,
  type RenderJob,
  type RenderMeter,
  type ResolveContext,
  type ResolvedRender,
  TargetReader,
  tryGetRender,
} from "../../../shared/render/pipeline/mod.ts";
import { isChartError } from "../../../shared/render/pipeline/engine/mod.ts";
import type { DecryptionKeys } from "../../../shared/render/sops/mod.ts";
import type { PlanContext, ReleaseSide } from "./types.ts";
import { Blocked, catchTargetErrors, getTarget, isStoppedOnCluster } from "../../../shared/release/common/mod.ts";
import type { Source } from "../../../shared/release/render/source.ts";
import type { ConvertedRepository } from "../../../shared/convert/follow/convert_repository.ts";
import type { EntryCheck } from "../../../shared/convert/follow/following.ts";
import { withEntryValues } from "../../../shared/release/render/converted_job.ts";
import { loadSource, prepareJob, renderRelease } from "../../../shared/release/render/render_release.ts";
import { type GeneratedValues, withPlaceholders } from "./placeholders/engines.ts";
import { hasPlaceholder } from "./placeholders/placeholder.ts";
import type { Placeholders } from "./placeholders/placeholders.ts";
import { readRealData, readWithPlaceholders } from "./placeholders/references.ts";
import { prepareOffline } from "./offline/offline_inputs.ts";
import { isKeptSecret } from "./kept_secrets.ts";
import type { GapCause } from "../../../shared/api/plan/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { isTransient } from "../../../shared/release/changes/live.ts";

interface FailureFacts {
  /** The name of the Secret or ConfigMap that the render lacks. */
  readonly missingInput?: string;
  /** Whether the Release's cluster did not answer. */
  readonly isUnreachable?: boolean;
  /** Whether the chart itself is broken, so that it would fail with any values. */
  readonly isChartBroken?: boolean;
}

/** Why a side has no objects. `Invalid` is a rejection by the render itself. */
export class RenderFailure {
  constructor(readonly kind: "Invalid" | GapCause, readonly message: string, readonly facts: FailureFacts = {}) {}

  get cause(): GapCause {
    return this.kind === "Invalid" ? "Failure" : this.kind;
  }

  static from({ reason, message, requeueAfter }: Blocked): RenderFailure {
    if (reason === "RenderFailed" || reason === "EmptyRender") return new RenderFailure("Invalid", message);
    const isTemporary = reason === "SourceFailed"
      ? requeueAfter !== undefined
      : ["ClusterUnreachable", "Suspended", "Progressing", "ApplyFailed"].includes(reason);
    const isUnreachable = reason === "ClusterUnreachable";
    return new RenderFailure(isTemporary ? "Unavailable" : "Failure", message, { isUnreachable });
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
    if (error instanceof MissingValuesError) {
      return new RenderFailure("Failure", error.message, { missingInput: error.objectName });
    }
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
  /**
   * The corrections that the conversion of an Argo CD or Flux repository needs because it cannot read secret values.
   * See {@link SideRenderer.checkEntryValues}.
   */
  check?: EntryCheck | undefined;
}

const UNCHECKED: EntryCheck = { revealed: {}, held: [], heldSources: [] };

/** Its methods throw the errors that {@link catchFailures} converts. */
export class SideRenderer {
  /** Whether a manifest has had fresh values. */
  hasGenerated = false;
  /**
   * Whether Helm has found the chart itself broken, so that it would fail with any values. This is recorded here
   * because callers never see Helm's original error, which can contain unmasked Secret data.
   */
  hadChartError = false;
  /** The lookups that were made with placeholders. Those of the real base may have secret arguments. */
  readonly lookups: LookupResponse["request"][] = [];
  readonly reader: TargetReader;
  /** For a Release that converts an Argo CD or Flux repository, the result of the latest conversion. */
  converted: ConvertedRepository | undefined;

  constructor(
    private readonly ctx: PlanContext,
    private readonly shared: SharedInputs,
    readonly side: ReleaseSide,
    readonly source: Source,
  ) {
    this.reader = new TargetReader(side.release, this.#connect);
  }

  /** Returns the job with placeholders. */
  prepare(placeholders: Placeholders = this.shared.placeholders): Promise<RenderJob> {
    const { standIn } = this.ctx;
    if (standIn) {
      return prepareOffline({ ...this.shared, standIn }, this.side, placeholders, (inputs) => this.#prepareJob(inputs));
    }
    return this.#prepare(readWithPlaceholders(this.side, placeholders), () => placeholders.sops);
  }

  /** Returns the job with real Secret data. Only the base, which the Release controller renders too, may use it. */
  prepareReal(): Promise<RenderJob> {
    if (this.ctx.standIn) return this.prepare();
    const { namespace = "" } = this.side.release.metadata;
    return this.#prepare(
      readRealData(this.side),
      (credentials) => ({ keyService: (keys) => this.ctx.sops.decrypt(namespace, keys, credentials, this.ctx.signal) }),
    );
  }

  /**
   * Repeats a check that the Release controller runs when a Release converts an Argo CD or Flux repository. Convoy
   * replaces the secret values of the top-level Argo CD or Flux manifest with references to a Secret. The check tests
   * whether the references give the result that the real values give. It returns the values that need no hiding, and
   * the applications and sources that would be converted wrongly.
   *
   * Call it only for the version before the change, because it reads real Secret data.
   */
  async checkEntryValues(): Promise<EntryCheck | undefined> {
    await this.#prepare(readRealData(this.side), () => ({}), true);
    return this.converted?.following.root.check;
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
    readsEntryValues = false,
  ): Promise<RenderJob> {
    const { release } = this.side;
    const values = await this.shared.values.read(
      readsEntryValues ? withEntryValues(release) : release,
      false,
      this.#connect,
      { replace },
    );
    return await this.#prepareJob({ ...values, ...getKeys(values.sopsCredentials) }, readsEntryValues);
  }

  async #prepareJob(inputs: Omit<RenderContext, "releaseName">, readsEntryValues = false): Promise<RenderJob> {
    const { ctx, shared, side: { release }, source } = this;
    const capabilities = () => ctx.loader.capabilities(release, this.#connect);
    return await prepareJob(
      ctx.artifacts,
      release,
      source,
      { ...inputs, capabilities },
      shared.meter,
      {
        engines: this.#getEngines(),
        clock: ctx.clock,
        load: (renderRef) => tryGetRender(ctx.client, release.metadata, renderRef),
        isStopped: (key) => isStoppedOnCluster(ctx, release, key),
        check: readsEntryValues ? undefined : shared.check ?? UNCHECKED,
        converted: ctx.findConversion?.(release, source.artifact),
        onConverted: (converted) => this.converted = converted,
      },
    );
  }

  #protect(generated: GeneratedValues): Engines {
    const engines = withPlaceholders(
      this.#getEngines(),
      this.shared.placeholders,
      generated,
      () => this.hasGenerated = true,
      (object) => isKeptSecret(object, this.side.release),
    );
    return {
      ...engines,
      helm: (job, limits) => {
        this.lookups.push(...job.lookups?.map(({ request }) => request) ?? []);
        return engines.helm(job, limits).catch((error) => {
          this.hadChartError ||= isChartError(error) && !hasPlaceholder(error.message);
          throw error;
        });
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
