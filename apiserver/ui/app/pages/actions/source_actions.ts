/** The actions on a GitRepository, a HelmRegistry or an OCIRegistry. @module */
import type { GitRepository, HelmRegistry } from "../../../../../shared/api/mod.ts";
import { GROUP, type Resource } from "../../api/resources.ts";
import { formatRevision } from "../common/format.ts";
import type { Action } from "./action_bar.tsx";

/** A paused source fetches nothing, so it has no action. */
export function sourceActions(resource: Resource, { metadata, spec, status }: GitRepository & HelmRegistry): Action[] {
  if (spec.suspend || metadata.deletionTimestamp) return [];
  const { namespace, name, generation } = metadata;
  const current = status?.artifact ? ` It is at ${formatRevision(status.artifact.revision)}.` : "";
  const items = (status?.artifacts ?? []).map(({ name, reference, version }) =>
    `${name} ${reference}${version && version !== reference ? `, now ${version}` : ""}`
  );
  return [{
    id: "fetch",
    label: "Fetch",
    style: "primary",
    access: { verb: "patch", resource, namespace, name },
    basis: generation,
    preview: () => ({
      summary: `Fetches the source now, instead of at its next interval.${current}`,
      warning:
        "A newer revision rolls out without a preview, to every Release that follows this source and is not held.",
      list: { title: "Artifacts", items },
    }),
    body: () => ({ metadata: { annotations: { [`${GROUP}/fetch-requested-at`]: new Date().toISOString() } } }),
  }];
}
