/** Prepares the job of a following root, whose manifests are the conversion of its repository. @module */
import { activeRender, listEntryValuesSecrets, readEntryReferences, type Release } from "../../api/mod.ts";
import { stringifyJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { type Clock, importLazily } from "../../base/runtime/mod.ts";
import type { OutputObject } from "../../convert/conversion.ts";
import type { ConvertedRepository } from "../../convert/follow/convert_repository.ts";
import type { EntryCheck } from "../../convert/follow/following.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import {
  createFileError,
  createProblem,
  type Engines,
  keepFolds,
  ListedFiles,
  prepareRender,
  type RenderContent,
  type RenderContext,
  type RenderJob,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";

export interface ConvertTools {
  engines: Engines;
  clock: Clock;
  /** Loads a stored Render of the root. */
  load(renderRef: string): Promise<RenderContent | undefined>;
  /**
   * Whether `convoy switch` has stopped this Argo CD or Flux object on its cluster. The key is `KIND NAMESPACE/NAME`.
   */
  isStopped?: ((key: string) => Promise<boolean>) | undefined;
  /**
   * The result of an earlier check that the conversion deploys no wrong values. If set, the conversion skips that
   * check, which reads confidential values, such as Helm values that are not in Git, from a Secret. The conversion of
   * an unmerged commit must not see those values.
   */
  check?: EntryCheck | undefined;
  /** The result of converting these files, if the caller already has it. */
  converted?: ConvertedRepository | undefined;
  onConverted?(converted: ConvertedRepository): void;
}

/**
 * Returns the Release to use when loading the ConfigMaps and Secrets for a render. That is normally `release` itself.
 *
 * A Release that converts an Argo CD or Flux repository can need more Secrets. They hold values that exist only on the
 * cluster and not in Git, such as the Helm values of the top-level Application. For such a Release, this returns a copy
 * that refers to those Secrets.
 */
export function withEntryValues(release: Release): Release {
  const { spec, spec: { render } } = release;
  const variablesFrom = listEntryValuesSecrets(release).map((name) => ({ kind: "Secret", name, optional: true }));
  if (variablesFrom.length === 0) return release;
  return { ...release, spec: { ...spec, render: { ...render, substitute: { variablesFrom } } } } as Release;
}

/** @throws ArtifactError, RenderError */
export async function prepareConvertedJob(
  release: Release,
  files: SourceFiles,
  { variables = [], ...context }: RenderContext,
  tools: ConvertTools,
): Promise<RenderJob> {
  const { metadata: { namespace = "", name }, spec, status } = release;
  if (!spec.hub || !spec.source.git) {
    throw createFileError("", "spec.render.convert needs spec.hub and spec.source.git");
  }
  const latest = status?.sourceRender?.renderRef;
  const active = activeRender(status)?.renderRef;
  const last = (latest && await tools.load(latest)) || (active ? await tools.load(active) : undefined);
  const previous = { objects: (last?.objects ?? []) as unknown as OutputObject[], outlines: last?.outlines };
  // Most processes have no following root.
  const [{ convertChecked }, { applyEntryReferences }] = await importLazily(() =>
    Promise.all([
      import("../../convert/follow/check_entry_values.ts"),
      import("../../convert/follow/extract_entry_values.ts"),
    ])
  );
  const references = readEntryReferences(release);
  const settings = references ? applyEntryReferences(spec.render.convert!, references) : spec.render.convert!;
  const { repository } = spec.source.git;
  const root = { namespace, name, repository, settings, previous, secrets: listEntryValuesSecrets(release) };
  const values = Object.fromEntries(variables.map(({ name, value }) => [name, value]));
  const converted = tools.converted ?? await convertChecked({ ...root, check: tools.check }, files, tools, values);
  tools.onConverted?.(converted);
  const { notes, outlines } = converted;
  // The YAML library go-yaml adds blank lines to folded scalars (`>`). They must not change the Helm values or patches
  // of an application that Convoy already deploys. So keep the previous text if such lines are the only difference.
  const switched = last?.objects.filter((one) => one.kind === "Release" && !getField(one, "spec", "observeOnly")) ?? [];
  const objects = keepFolds(converted.objects as unknown as Unstructured[], switched);
  const manifests = objects.map((object) => ({
    path: `${object.kind}/${object.metadata.name}.json`,
    read: () => Promise.resolve(new TextEncoder().encode(stringifyJson(object))),
  })).sort((a, b) => a.path < b.path ? -1 : 1);
  const job = await prepareRender(new ListedFiles(manifests), "", { type: "Manifests" }, context);
  return { ...job, outlines, notes: notes.map((message) => createProblem("", 0, message)) };
}
