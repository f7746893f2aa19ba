/** The warnings of a Release that stands for a Flux object, where only its render can tell. @module */
import { activeRender, type Release } from "../../api/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { sha256 } from "../../render/artifact/mod.ts";
import { createProblem, readChartVersion, type RenderJob } from "../../render/pipeline/mod.ts";
import type { ConvertTools } from "./converted_job.ts";

/** Names the Flux objects that a chart renders, or that go to another cluster. Their root does not see them. */
export function describeNestedObjects({ spec }: Release, objects: readonly Unstructured[]): string[] {
  if (spec.convertedFrom?.tool !== "Flux") return [];
  const names = objects.filter(({ apiVersion }) => /^(helm|kustomize)\.toolkit\.fluxcd\.io\//.test(apiVersion))
    .map(({ kind, metadata }) => `${kind} ${metadata.name}`);
  return names.length > 0
    ? [
      `The objects deployed by ${
        formatNames(names, 3)
      } are not observed: each such Flux object needs its own root Release, which convoy bootstrap --from flux creates`,
    ]
    : [];
}

/** Implements `helm.expectsNewVersion`. It compares the chart's files with those that its version had first. */
export async function withChartVersionNote(
  job: RenderJob,
  { spec, status }: Release,
  load: ConvertTools["load"],
): Promise<RenderJob> {
  const version = spec.render.helm?.expectsNewVersion && readChartVersion(job)?.version;
  if (!version || job.type !== "Helm") return job;
  const files = job.job.files.filter(({ path }) => !path.endsWith(".md"));
  const content = sha256(files.map(({ path, data }) => `${path} ${sha256(data)}`).sort().join("\n"));
  const identity = `${sha256(JSON.stringify([spec.source, version]))} `;
  const renderRef = (status?.sourceRender ?? activeRender(status))?.renderRef;
  const last = renderRef && (await load(renderRef))?.outlines;
  const outlines = last && last.startsWith(identity) ? last : identity + content;
  if (outlines.endsWith(content)) return { ...job, outlines };
  const message = `the chart's files have changed, but its version is still ${version}, so Flux keeps deploying the ` +
    "earlier files: raise the version, or set reconcileStrategy: Revision in the HelmRelease";
  return { ...job, outlines, notes: [...job.notes, createProblem("Chart.yaml", 0, message)] };
}
