/** Resolves the flag `--revision` of `convoy pin` and `convoy rollback` for a Release. @module */
import { findRender } from "../../../apiserver/mod.ts";
import { matchesRevision, type Release } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { resolveRenderCommit } from "../../wait/commit.ts";

/** The keywords that `--revision` accepts in place of a commit, a version or the name of a Render. */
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
  // Only a Render in `status.renders` can be pinned. The pending Render (`status.next`) can have the same revision as
  // such a Render, for example if only a Helm value has changed. So if a Render in `status.renders` matches `ref`, hide
  // the pending one to keep `findRender` from returning it.
  const isRetained = status.renders?.some(({ revision }) => matchesRevision(revision, ref));
  const { renderRef, revision, valuesRevision, images } = findRender(
    isRetained ? { ...release, status: { ...status, next: undefined } } : release,
    ref,
  );
  // One revision can have several Renders, with different values, images or settings. If a pin names only the revision,
  // the server selects the newest of them. To pin any other one, the request must name its `renderRef`.
  const isNewest = status.renders?.findLast((row) => row.revision === revision)?.renderRef === renderRef;
  const namesRevision = !POSITIONS.includes(text) && !text.startsWith("sha256-") &&
    !renderRef.startsWith(`sha256-${text}`);
  return namesRevision && !valuesRevision && !images && isNewest ? { revision } : { renderRef };
}
