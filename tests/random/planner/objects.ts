/** Translates the model into API objects, as users and Convoy's other controllers would write them. @module */
import { createHash } from "node:crypto";
import {
  API_VERSION,
  type Cluster,
  type Release,
  type ReleaseInventory,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { releaseSetSpec } from "../../../shared/api/kinds/release_set.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { type Name, NAMES } from "./configurations.ts";
import {
  type Content,
  formatContent,
  getImage,
  getSteps,
  hasFailedPods,
  type ModelCluster,
  SOAK_MS,
  type World,
} from "./model.ts";

export const SET_METADATA = { name: "web", namespace: "apps", uid: "web", generation: 1 };
const LONG_AGO = "2020-01-01T00:00:00Z";

/** Returns a name that a message cannot contain by accident. */
export function toClusterName(name: Name): string {
  return `site-${name}`;
}

export function toModelName(cluster: string): Name {
  return cluster.at(-1) as Name;
}

export function buildSpec(world: World): ReleaseSet["spec"] {
  const { inputs, configuration: { folders, onChange, onFailure } } = world;
  const override = (name: Name, spec: object): object => ({ clusters: { names: [toClusterName(name)] }, spec });
  const steps = getSteps(world).map(({ names, upTo, needsApproval, hasSoak, hasCheck }) => ({
    ...names && { clusters: { names: names.map(toClusterName) } },
    ...upTo && { upTo },
    ...needsApproval && { approval: "Required" },
    ...hasSoak && { soak: `${SOAK_MS / 1000}s` },
    ...hasCheck && { checks: [{ name: "errors", http: { secretRef: { name: "probe" } }, pass: "status == 200" }] },
  }));
  return releaseSetSpec.parse({
    clusters: { selector: {} },
    template: {
      spec: {
        source: { git: { repository: "apps", path: folders.c } },
        render: { helm: { values: { value: inputs.hasNewValue } } },
        ...inputs.hasNewTimeout && { timeout: "7m" },
      },
    },
    overrides: [
      ...NAMES.filter((name) => folders[name] !== folders.c)
        .map((name) => override(name, { source: { git: { path: folders[name] } } })),
      ...inputs.hasOverride ? [override("c", { render: { helm: { values: { override: true } } } })] : [],
    ],
    strategy: { steps, onChange, onFailure, maxUnavailable: 2 },
  });
}

/** Takes the place of the renderer. The snapshot of a Git folder is named after its image. */
export function render({ source, render }: Pick<Release["spec"], "source" | "render">): Content {
  const { value, override } = render.helm!.values!;
  return formatContent(source.git!.repository, value === true, override === true);
}

export function buildCluster({ name, isFrozen }: ModelCluster): Cluster {
  return {
    metadata: { name: toClusterName(name), namespace: SET_METADATA.namespace, uid: name },
    spec: isFrozen ? { freeze: { reason: "sale", expiresAt: "2040-01-01T00:00:00Z" } } : {},
    status: { conditions: [{ type: "Reachable", status: "True", lastTransitionTime: LONG_AGO }] },
  } as Cluster;
}

/** Adds the user's edits and the status to what the set has written. */
export function buildRelease({ metadata, spec }: Pick<Release, "metadata" | "spec">, cluster: ModelCluster): Release {
  const { helm } = spec.render;
  const edit = cluster.isEdited &&
    { render: { ...spec.render, helm: { ...helm!, values: { ...helm!.values, image: "fix" } } } };
  return {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata,
    spec: { ...spec, ...edit, suspend: cluster.isPaused },
    status: buildStatus(cluster),
  };
}

function buildStatus(cluster: ModelCluster): NonNullable<Release["status"]> {
  const { applied, desired, wait, pods, appliedAt, podsChangedAt, isRepaired } = cluster;
  const condition = (type: string, status: "True" | "False" | "Unknown", reason: string, at: number) => (
    { type, status, reason, message: reason, observedGeneration: 1, lastTransitionTime: rfc3339(at) }
  );
  const describeRender = (content: Content): object => ({
    renderRef: getRenderRef(cluster, content),
    revision: getImage(content),
  });
  const conditions = [condition("Applied", wait ? "Unknown" : "True", wait ?? "Applied", appliedAt)];
  const next = desired !== applied && { next: describeRender(desired!) };
  if (!applied) return { conditions, ...next } as NonNullable<Release["status"]>;
  const health = hasFailedPods(cluster) ? "False" : pods === "Unready" ? "Unknown" : "True";
  const result = pods === "Crashed" ? "True" : health;
  conditions.push(
    condition(
      "RolloutSucceeded",
      result,
      { True: "Succeeded", False: "Failed", Unknown: "Progressing" }[result],
      appliedAt,
    ),
    condition("Healthy", health, getHealth(cluster), Math.max(podsChangedAt, cluster.scaledAt)),
    condition("InSync", isRepaired ? "False" : "True", isRepaired ? "Drifted" : "InSync", appliedAt),
  );
  return {
    conditions,
    ...next,
    renderRef: getRenderRef(cluster, applied),
    renders: [describeRender(applied)],
    history: [{ startedAt: rfc3339(appliedAt) }],
    source: { revision: getImage(applied) },
    attemptedRevision: getImage(desired),
    waves: [{ wave: 0, objects: 1, healthy: health === "True" ? 1 : 0 }],
  } as NonNullable<Release["status"]>;
}

export function buildInventory(cluster: ModelCluster): ReleaseInventory | undefined {
  const { applied, pods, podsChangedAt, isRepaired, isScaledToZero } = cluster;
  if (!applied) return undefined;
  const renderRef = getRenderRef(cluster, applied);
  const fields = ["/spec/template/spec/containers/0/image"];
  const entry = {
    group: "apps",
    kind: "Deployment",
    name: "web",
    renderRef,
    assessedRenderRef: renderRef,
    state: getHealth(cluster),
    drift: isRepaired ? { checkedRenderRef: renderRef, state: "Drifted", fields } : undefined,
    pods: {
      template: digest(isRepaired || cluster.isEdited ? "fix" : getImage(applied)!),
      replicas: isScaledToZero ? 0 : 1,
      phase: pods === "Up" ? "Stable" : pods === "Started" || pods.startsWith("Crashed") ? "Settling" : "Untested",
      settlesAt: pods === "Started" ? rfc3339(podsChangedAt + 30_000) : undefined,
      fault: hasFailedPods(cluster) ? pods : undefined,
    },
  };
  return { metadata: SET_METADATA, inventory: [entry] } as unknown as ReleaseInventory;
}

function getHealth(cluster: ModelCluster): string {
  return hasFailedPods(cluster) ? "Degraded" : cluster.pods === "Unready" ? "Progressing" : "Healthy";
}

function getRenderRef({ isEdited }: ModelCluster, content: Content): string {
  return digest(isEdited ? content.replace(/^\w+/, "fix") : content);
}

const digests = new Map<string, string>();

function digest(text: string): string {
  if (!digests.has(text)) digests.set(text, createHash("sha1").update(text).digest("hex"));
  return digests.get(text)!;
}
