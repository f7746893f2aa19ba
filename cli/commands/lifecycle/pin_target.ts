/** Resolves the flag `--revision` of `convoy pin` and `convoy rollback` for a Release. @module */
import { findRender } from "../../../apiserver/mod.ts";
import { matchesRevision, type Release } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { resolveRenderCommit } from "../../wait/commit.ts";

/** The values of `--revision` that select a Render by its position. */
const POSITIONS = ["applied", "latest", "previous", "next"];

/** Resolves the value of `--revision` to the field that the subresource `pin` takes: `revision` or `renderRef`. */
export async function resolvePinTarget(
  client: KubeClient,
  path: string,
  text: string,
): Promise<{ revision: string } | { renderRef: string }> {
  const release = await client.raw<Release>({ method: "GET", path });
  const { status = {} } = release;
  const ref = await resolveRenderCommit(client, release.metadata, text);
  // The pending Render cannot be pinned. It has the same revision as a retained Render if only an image or a value is
  // new. So hide the pending Render from the search if a retained Render matches.
  const isRetained = status.renders?.some(({ revision }) => matchesRevision(revision, ref));
  const { renderRef, revision, valuesRevision, images } = findRender(
    isRetained ? { ...release, status: { ...status, next: undefined } } : release,
    ref,
  );
  // One revision can have several Renders, with different values, images or settings. A pin to a revision selects the
  // newest of them, so any other one must be pinned by its name.
  const isNewest = status.renders?.findLast((row) => row.revision === revision)?.renderRef === renderRef;
  const namesRevision = !POSITIONS.includes(text) && !text.startsWith("sha256-") &&
    !renderRef.startsWith(`sha256-${text}`);
  return namesRevision && !valuesRevision && !images && isNewest ? { revision } : { renderRef };
}
