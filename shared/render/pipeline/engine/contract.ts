/** The inputs and outputs of the sandboxed Helm, Kustomize and Jsonnet engines. @module */
import type { JsonObject, JsonValue } from "../../../base/json/mod.ts";

/** A file of a chart or kustomization. `path` is slash-separated and relative to the root of the job. */
export interface EngineFile {
  path: string;
  data: Uint8Array;
}

/** Chart values as YAML or JSON. Helm parses them, so numbers are interpreted as with `helm -f`. */
export interface HelmValues {
  /** Describes the origin of the values in error messages. It is also an input of the job digest. */
  name: string;
  text: string;
}

/** The arguments of one call of `lookup`. An empty name requests a list. */
export interface LookupRequest {
  apiVersion: string;
  kind: string;
  namespace: string;
  name: string;
}

export type LookupResponse = { request: LookupRequest } & ({ object: JsonObject } | { error: string });

/** The result of one call of a function such as `randAlphaNum`, `genCA` or `now`. */
export interface GeneratedValue {
  /** Identifies the function and its arguments. */
  call: string;
  value: JsonValue;
}

export interface HelmJob {
  /** The files of the chart and its subcharts, with `Chart.yaml` at the root. */
  files: readonly EngineFile[];
  releaseName: string;
  namespace: string;
  /** Values that are merged over the chart's defaults. Later entries take precedence. */
  values: readonly HelmValues[];
  /** The value of `.Capabilities.KubeVersion`. Defaults to Helm's built-in version. */
  kubeVersion?: string;
  /** The entries of `.Capabilities.APIVersions`, such as `apps/v1/Deployment`. Defaults to Helm's built-in list. */
  apiVersions?: readonly string[];
  /** Additional API versions, as with `helm template --api-versions`. */
  moreApiVersions?: readonly string[];
  /** `.Release.IsUpgrade`; `.Release.IsInstall` is the opposite. @default false */
  isUpgrade?: boolean;
  /** `.Release.Revision`. @default 1 */
  revision?: number;
  /** A lookup without a response finds nothing. If this is set, the caller must then run the job again with the response. */
  lookups?: readonly LookupResponse[];
  /** Values of an earlier run, to be returned for identical calls. */
  replay?: readonly GeneratedValue[];
  /** Replaces generated values with fixed placeholders. @default false */
  placeholders?: boolean;
  /** Requests `snippets` in the output. @default false */
  listSnippets?: boolean;
  /** Requests `hookSamples` in the output. @default false */
  sampleHooks?: boolean;
}

/** One rendered file. `path` begins with the chart's name, as in Helm's `# Source:` lines. */
interface RenderedFile {
  path: string;
  text: string;
}

/**
 * What the templates have read. A job that differs only in something that was not read has the same output. In case of
 * doubt, and after a template error, an input counts as read.
 */
export interface HelmReads {
  revision: boolean;
  /** Also true for `.Release.IsInstall`. */
  isUpgrade: boolean;
  /** The keys are the arguments of `.Capabilities.APIVersions.Has`. */
  apiVersions: Readonly<Record<string, true>>;
  /** Whether the list of API versions was used in any other way. */
  allApiVersions: boolean;
}

export interface HelmOutput {
  /**
   * The rendered templates sorted by path, including hooks and tests. NOTES.txt, partials and empty files are omitted.
   */
  manifests: readonly RenderedFile[];
  /** The files in `crds/` of the chart and its subcharts. They are not templated. */
  crds: readonly RenderedFile[];
  reads: HelmReads;
  /** The distinct calls of `lookup`. */
  lookups: readonly LookupRequest[];
  generated: readonly GeneratedValue[];
  /** The input of each checksum that may depend on a generated value, by checksum. */
  checksums: Readonly<Record<string, string>>;
  /** The paths of manifests that differ on each render (`randAlphaNum`, `genCA`, `now`). "" means an unknown path. */
  random: readonly string[];
  /** The distinct texts with actions that `tpl` has run, if the job requests them. */
  snippets: readonly string[];
  /** The values that the templates received, including the defaults of the chart and its subcharts, as JSON. */
  values: string;
  /** The output of the top-level chart's NOTES.txt. */
  notes: string;
  /** Two outputs of each template with hooks and random text, by path. They have different, fixed placeholders. */
  hookSamples: Readonly<Record<string, readonly [string, string]>>;
  /** Helm's warnings, for example about a deprecated chart or a value of the wrong type. */
  warnings: readonly string[];
}

export interface KustomizeJob {
  files: readonly EngineFile[];
  /** The directory of the kustomization within `files`, or "." for the root. */
  path: string;
}

export interface KustomizeOutput {
  /** The objects, in the order that `kustomize build` prints them. */
  objects: readonly JsonValue[];
  /** Kustomize's warnings, for example about deprecated fields. */
  warnings: readonly string[];
}

interface JsonnetVariable {
  name: string;
  value: string;
  /** Whether the value is Jsonnet code instead of a string. */
  code?: boolean | undefined;
}

export interface JsonnetJob {
  files: readonly EngineFile[];
  /** The files to evaluate. */
  paths: readonly string[];
  /** The directories that are searched for imports. Later entries take precedence. */
  libraries: readonly string[];
  externalVariables?: readonly JsonnetVariable[] | undefined;
  topLevelArguments?: readonly JsonnetVariable[] | undefined;
}

export interface EngineLimits {
  /**
   * The limit on the engine's CPU time, in milliseconds. It counts CPU time instead of elapsed time, so that a render
   * does not time out just because the machine is busy.
   * @default 30_000
   */
  timeoutMs?: number;
  signal?: AbortSignal | undefined;
  /** The namespace for which the job runs. Namespaces take turns at the workers. */
  tenant?: string | undefined;
  /** Called when the job, or an identical one that it shares, starts or stops waiting for its turn. */
  onWait?: ((isWaiting: boolean) => void) | undefined;
}

/**
 * Runs the engines in reusable workers. A hang, crash or memory exhaustion fails only the render that caused it.
 */
export interface Engines {
  /** Renders a chart. @throws EngineError if the chart is invalid, or EngineFailure if the engine does not finish */
  helm(job: HelmJob, limits?: EngineLimits): Promise<HelmOutput>;
  /** Builds a kustomization. @throws EngineError if it is invalid, or EngineFailure if the engine does not finish */
  kustomize(job: KustomizeJob, limits?: EngineLimits): Promise<KustomizeOutput>;
  /** Returns one JSON file for each path. @throws EngineError or EngineFailure */
  jsonnet(job: JsonnetJob, limits?: EngineLimits): Promise<EngineFile[]>;
  /** Terminates the workers. Pending renders fail. */
  close(): void;
}
