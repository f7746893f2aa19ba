/** Recognizes the changes that `convoy rollback` has undone in a later Render of a Release. @module */
import { activeRender, findOpenRollback } from "../../api/mod.ts";
import { ignoreForbidden, type Unstructured } from "../../kube/client/mod.ts";
import { tryGetRender } from "../../render/pipeline/mod.ts";
import type { Uses } from "../context.ts";
import { repeatsRollback } from "../diff/mod.ts";

/** Whether the Render has to wait, because it has what was rolled back and no user has named a fix. */
export async function hasRolledBackChanges(
  { release, status, client }: Uses<"release" | "status" | "client">,
  renderRef: string,
  objects: readonly Unstructured[],
): Promise<boolean> {
  const undone = findOpenRollback({ ...release, status })?.replaced.renderRef;
  if (undone === undefined || renderRef === undone) return undone !== undefined;
  const [good, bad] = await Promise.all(
    [activeRender(status)?.renderRef, undone].map(async (name) => {
      const stored = name && await ignoreForbidden(tryGetRender(client, release.metadata, name));
      return stored && { ...stored, renderRef: name };
    }),
  );
  return !!good && !!bad && repeatsRollback([{ release, good, bad, candidate: { renderRef, objects } }]);
}
