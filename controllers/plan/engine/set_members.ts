/** Turns the members of a ReleaseSet into Releases that follow their sources, so that a plan can render them. @module */
import {
  API_VERSION,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  releaseSpec,
  SET_ITEM,
} from "../../../shared/api/mod.ts";
import { PER_RELEASE_FIELDS, type ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import type { PreviewedMember } from "../predict/set.ts";
import { previewUpdate } from "../../../shared/release/render/preview_renderer.ts";
import type { PlanContext } from "./types.ts";

/** Returns the Release without a request. It lacks the fields that other managers have added to the set's. */
export function estimateMember(
  set: ReleaseSet,
  name: string,
  { live, content, cluster, item }: PreviewedMember,
): Release {
  const { namespace = "" } = set.metadata;
  const labels = { [RELEASE_SET]: setLabel(set.metadata.name), ...item !== undefined && { [SET_ITEM]: item } };
  const release = live ?? { apiVersion: API_VERSION, kind: "Release", metadata: { namespace, name, labels } };
  if (typeof content === "string") {
    return live ?? { ...release, spec: { ...set.spec.template.spec, cluster: { name: cluster } } } as Release;
  }
  const own = Object.entries(live?.spec ?? releaseSpec.parse(content.spec))
    .filter(([field]) => PER_RELEASE_FIELDS.includes(field) && field !== "pinnedInputs");
  return { ...release, spec: { ...Object.fromEntries(own), ...keepHead(content, live).spec } } as Release;
}

/** Returns the Release as the set's write would leave it. @throws StatusError if that write is rejected */
export async function previewMember(
  ctx: PlanContext,
  estimate: Release,
  content: ReleaseContent,
  live: Release | undefined,
): Promise<Release> {
  if (live && equalJson(omitPins(live), omitPins(estimate)) && hasMetadata(live, content)) return estimate;
  const release = await previewUpdate(ctx, estimate, keepHead(content, live), ctx.signal);
  // The preview of a new Release has its key as the UID, which is not valid in the owner label of a dry run.
  const { uid: _, ...metadata } = release.metadata;
  return live ? release : { ...release, metadata };
}

function omitPins({ spec: { source: _source, pinnedInputs: _inputs, ...spec } }: Release): object {
  return { ...spec, render: { ...spec.render, helm: { ...spec.render.helm, valuesRepository: "" } } };
}

function hasMetadata({ metadata }: Release, content: ReleaseContent): boolean {
  return (["labels", "annotations"] as const).every((field) =>
    Object.entries(content[field]).every(([key, value]) => metadata[field]?.[key] === value)
  );
}

/** The environment of a pull request reads its repository at the head commit, which a merge does not move. */
function keepHead(content: ReleaseContent, live: Release | undefined): ReleaseContent {
  const { head, spec, spec: { source, render } } = content;
  if (!head || !live) return content;
  const isAtHead = (name: string | undefined): boolean =>
    `${source.namespace ?? live.metadata.namespace}/${name}` === head.repository;
  const repository = isAtHead(source.git?.repository) && live.spec.source.git?.repository;
  const valuesRepository = isAtHead(render.helm?.valuesRepository) && live.spec.render.helm?.valuesRepository;
  return {
    ...content,
    spec: {
      ...spec,
      ...repository && { source: { ...source, git: { ...source.git!, repository } } },
      ...valuesRepository && { render: { ...render, helm: { ...render.helm!, valuesRepository } } },
    },
  };
}
