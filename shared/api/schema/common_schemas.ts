/** Schemas that several kinds share. Kubernetes OpenAPI extensions are attached with `.meta()`. @module */
import * as z from "zod";
import { duration, objectName, withRules } from "./rules.ts";

/** Returns an int64 schema with optional inclusive bounds. */
export function int(min?: number, max?: number) {
  let n = z.number().refine(Number.isInteger, { message: "must be an integer" })
    .meta({ type: "integer", format: "int64" });
  if (min !== undefined) n = n.min(min);
  if (max !== undefined) n = n.max(max);
  return n;
}

/** Returns an int-or-string schema for an integer or a percentage such as `20%`, each at least `min`. */
export function numberOrPercent(min: 0 | 1 = 0) {
  // Lists the values because kube-apiserver estimates a regular expression on an unbounded string as too costly.
  const percents = Array.from({ length: 101 - min }, (_, i) => `${i + min}%`);
  return withRules(
    z.custom<number | string>((v) => typeof v === "string" || typeof v === "number").meta({
      "x-kubernetes-int-or-string": true,
    }),
    {
      rule: `type(self) == int ? self >= ${min} : self in [${percents.map((p) => `'${p}'`).join(", ")}]`,
      message: `must be an integer of at least ${min}, or a percentage from ${min}% to 100%`,
      ok: (v) => typeof v === "number" ? Number.isInteger(v) && v >= min : percents.includes(v),
    },
  );
}

export const time = () => z.string().meta({ format: "date-time" });

/** Returns the schema of `status.expired`. @param fields the spec fields that can expire */
export function expiredTimes(fields: string) {
  return atomicList(time()).optional().describe(
    `The expiresAt times in ${fields} that have already passed. They are recorded so that setting the clock back does not undo an expiry.`,
  );
}

/** Returns a list whose items Server-Side Apply merges by `keys`. */
export function listMap<T extends z.ZodType>(item: T, ...keys: string[]) {
  return z.array(item).meta({ "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": keys });
}

/** Like {@link listMap}, with the maximum length that kube-apiserver requires if the items have CEL rules. */
export function boundedListMap<T extends z.ZodType>(item: T, max: number, ...keys: string[]) {
  return z.array(item).max(max).meta({ "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": keys });
}

export function set<T extends z.ZodType>(item: T, max?: number) {
  const list = z.array(item);
  return (max === undefined ? list : list.max(max)).meta({ "x-kubernetes-list-type": "set" });
}

/** Returns a list that Server-Side Apply replaces as a unit. `max` is required if the items have CEL rules. */
export function atomicList<T extends z.ZodType>(item: T, max?: number) {
  const list = z.array(item);
  return (max === undefined ? list : list.max(max)).meta({ "x-kubernetes-list-type": "atomic" });
}

/** Returns the schema of an object with arbitrary fields, which are never pruned. */
export const anyObject = () => z.looseObject({}).meta({ type: "object", "x-kubernetes-preserve-unknown-fields": true });

export const anyValue = () => z.unknown().meta({ "x-kubernetes-preserve-unknown-fields": true });

export const observedGeneration = () =>
  int(0).optional().describe("The metadata.generation that this status reflects.");

const condition = z.object({
  type: z.string().min(1).max(316).describe("Type of the condition."),
  status: z.enum(["True", "False", "Unknown"]).describe("Status of the condition."),
  reason: z.string().min(1).max(1024).regex(/^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$/).describe(
    "Machine-readable reason for the status, in CamelCase.",
  ),
  message: z.string().max(32768).describe("Human-readable details, including how to fix a problem."),
  observedGeneration: int(0).optional().describe("The metadata.generation that this condition reflects."),
  lastTransitionTime: time().describe("Time when the status last changed."),
});

export const conditions = () => listMap(condition, "type").describe("The current conditions, one for each type.");

export const commit = () =>
  z.object({
    author: z.string().max(128).describe("Name of the author, as the commit states it. It is not verified."),
    subject: z.string().max(256).describe("First line of the commit message. A long line is truncated."),
  }).optional().describe("The Git commit of the revision.");

export const changedBy = () =>
  z.object({ revision: z.string().describe("Revision of that commit."), commit: commit() }).optional().describe(
    "The last commit that changed the files that are rendered. Set only if later commits, up to the revision, changed none of them.",
  );

export const references = () =>
  atomicList(z.object({
    supplier: z.string().optional().describe(
      "The Release that deploys the ConfigMaps and Secrets listed in versions, or that has removed them, as NAMESPACE/NAME.",
    ),
    versions: z.record(z.string(), z.string()).describe(
      "The resourceVersion of each ConfigMap or Secret, or else Missing (it does not exist), Unmanaged (no Release deploys it) or Unread (the last reconcile did not read it). The key is KIND/NAME, or KIND/NAME/NAMESPACE for an object on a target cluster.",
    ),
  })).optional().describe(
    "The versions of the referenced ConfigMaps and Secrets that Convoy had read when it last set the conditions.",
  );

export const secretRef = z.object({ name: objectName().describe("Name of the Secret.") });

/** The spec fields that all source kinds share. */
export const sourceTiming = {
  interval: duration().default("1m").describe("How often to check the source for changes, such as 30s, 5m or 1h30m."),
  timeout: duration().default("60s").describe("Timeout for one fetch, such as 60s."),
  suspend: z.boolean().default(false).describe("Stops fetching. Existing artifacts remain available."),
};

/** Only the dependencies that a Release needs are listed. */
const dependencies = () =>
  atomicList(z.object({
    type: z.enum(["Git", "File", "Resource"]).optional().describe(
      "What a remote URL in a kustomization points to: a Git repository (Git), a file (File), or either of the two (Resource). Unset for a chart dependency.",
    ),
    name: z.string().describe("Name of the chart, repository or file."),
    repository: z.string().describe("Repository of the chart, or the kustomization's remote URL without credentials."),
    reference: z.string().describe(
      "What was requested. For a chart: the version in Chart.lock, or else the version or range in Chart.yaml. For a Git repository: the ref. For a file: a digest of its URL's query string.",
    ),
    content: z.string().optional().describe(
      "Digest of the Release's source files at the time when the reference was resolved. Set only if the reference can change its target, as a branch or a version range can.",
    ),
    skipSubmodules: z.boolean().optional().describe("Whether the URL of a Git remote has submodules=false."),
    version: z.string().optional().describe("The version or commit that the reference resolved to."),
    revision: z.string().optional().describe(
      "What was fetched. For a chart: VERSION@DIGEST, with the digest that the registry reports. For a Git repository: its revision. For a file: its digest.",
    ),
    digest: z.string().optional().describe("Digest of the files."),
    url: z.string().optional().describe("URL from which other Convoy processes download the files."),
    lastUpdateTime: time().optional().describe("Time when the dependency was fetched."),
    reason: z.string().optional().describe("Machine-readable reason why the dependency could not be fetched."),
    message: z.string().optional().describe("Human-readable details of the failure."),
  })).optional().describe(
    "What Convoy downloads in addition to this source: chart dependencies that are not in a chart's charts/ directory, and remote URLs that kustomizations refer to.",
  );

const handledSyncRequests = () =>
  atomicList(z.string()).optional().describe(
    "IDs of the Releases' recent sync requests that this source has handled. The fetch that this status describes started after those requests were made.",
  );

export const sourceStatusFields = {
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  artifact: z.object({
    digest: z.string().describe("Digest of the files."),
    revision: z.string().describe("Source revision of the files."),
    commit: commit(),
    url: z.string().optional().describe("URL from which other Convoy processes download the artifact."),
    lastUpdateTime: time().describe("Time when the artifact was fetched."),
  }).optional().describe("The most recently fetched artifact."),
  changes: atomicList(z.object({
    revision: z.string().describe("Revision of the replaced artifact."),
    digest: z.string().describe("Digest of its files."),
    replacedAt: time().describe("Time when a newly fetched artifact replaced this one."),
    paths: atomicList(z.string()).describe(
      "The files that differ between this artifact and the one that replaced it. A directory can stand for the changed files in it.",
    ),
  })).optional().describe(
    "Earlier artifacts of this source, newest first. The list has the last 20, or more if more were replaced in the minute before the current artifact was fetched.",
  ),
  commitsRef: z.string().optional().describe(
    "Name of the object that stores the last 1,000 commits and the paths that each changed. Its kind is Render, but it holds no manifests.",
  ),
  lastFetchTime: time().optional().describe("Time when the source was last checked for changes."),
  observedRef: z.string().optional().describe("The ref that the artifact came from, such as refs/heads/main."),
  handledSyncRequests: handledSyncRequests(),
  dependencies: dependencies(),
};

/** The status of a HelmRegistry or OCIRegistry. It has one entry for each artifact that a Release references. */
export const registryStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  lastFetchTime: time().optional().describe("Time when the registry was last checked for changes."),
  artifacts: listMap(
    z.object({
      name: z.string().describe("Name of the chart, or path of the repository."),
      reference: z.string().describe(
        "The requested chart version or range. For an OCI artifact: tag:TAG, digest:DIGEST or semver:RANGE. For an image: image:POLICY.",
      ),
      version: z.string().optional().describe("The version or tag that the reference resolved to."),
      revision: z.string().optional().describe(
        "VERSION@DIGEST, with the digest that the registry reports. For an image: NAME:TAG@DIGEST.",
      ),
      digest: z.string().optional().describe("Digest of the files. Unset for an image."),
      url: z.string().optional().describe("URL from which other Convoy processes download the artifact."),
      lastUpdateTime: time().optional().describe("Time when the artifact was fetched."),
      reason: z.string().optional().describe(
        "Machine-readable reason why the last fetch failed. The previous artifact remains available.",
      ),
      message: z.string().optional().describe("Human-readable details of the failure."),
    }),
    "name",
    "reference",
  ).optional().describe("The artifacts that Releases reference."),
  handledSyncRequests: handledSyncRequests(),
  dependencies: dependencies(),
}).describe("Observed state of the registry. Written by Convoy.");

export const commitLog = () =>
  atomicList(z.string()).optional().describe(
    "Records whether each of the branch's last 1,000 commits was deployed successfully, with one row for each rollout, oldest first. The format is internal: use convoy status --revision to read it.",
  );
