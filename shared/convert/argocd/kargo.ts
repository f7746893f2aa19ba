/** Recognizes the Applications that Kargo may edit and sync. @module */
import type { JsonObject } from "../../base/json/mod.ts";
import { getString } from "../../base/json_fields/mod.ts";
import { getObjectKey } from "../objects.ts";

const AUTHORIZED_STAGE = "kargo.akuity.io/authorized-stage";

/**
 * Returns a warning with a fix if a Kargo Stage is authorized to edit the Application. Kargo makes such edits on the
 * cluster and not in Git, so Convoy would not see them.
 */
export function describeKargoStage(application: object): string | undefined {
  const stage = getString(application, "metadata", "annotations", AUTHORIZED_STAGE);
  if (!stage) return undefined;
  return `Kargo's Stage ${stage} may edit and sync ${
    getObjectKey(application as JsonObject)
  } on the cluster, where Convoy does not ` +
    `see that: let the Stage only commit to Git, without the step argocd-update, and remove the annotation ${AUTHORIZED_STAGE}`;
}
