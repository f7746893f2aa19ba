/** Keeps a switched Release from applying while the other tool deploys its application again. @module */
import { formatOrigin } from "../../api/mod.ts";
import { formatNamespaceFlag, readDeployer, TOOL_NAMES } from "../../api/state/mod.ts";
import { readToolState } from "../../convert/follow/tool_state.ts";
import { Blocked, createToolConnector, FAST_POLL_MS, readOrigin, type TargetDeps } from "../common/mod.ts";
import type { Uses } from "../context.ts";

/**
 * The root's spec records the switch, but the stop is on the cluster. It ends if someone resumes the tool's object, or if a
 * parent creates the object again. An object that cannot be read holds nothing, because the tool may run elsewhere.
 */
export async function checkToolIsStopped(
  ctx: TargetDeps & Uses<"release" | "peers" | "shard" | "signal" | "status">,
): Promise<Blocked | undefined> {
  const { release, status } = ctx;
  const found = await readOrigin(release, (key) => ctx.peers.readRelease(key), createToolConnector(ctx));
  if (!found) return undefined;
  const { settings } = found;
  const origin = release.spec.convertedFrom!;
  const title = formatOrigin(origin);
  const tool = TOOL_NAMES[origin.tool];
  const command = `"convoy switch ${release.metadata.name}${formatNamespaceFlag(release)}"`;
  if (found.live) {
    const message = `${tool} deploys ${title} again, so Convoy applies nothing. To stop it, run ${command}. ` +
      `To leave the application to ${tool}, add --back`;
    const { type } = readDeployer({ spec: { ...release.spec, observeOnly: false } }, {
      state: readToolState(found.live),
    });
    return type === "Tool" ? new Blocked("OwnershipConflict", message, FAST_POLL_MS) : undefined;
  }
  // The application has returned to Git, so a running parent is about to create an active object.
  const isNew = !settings.finished && !status.history && !status.observedSince;
  const message =
    `${title} is not on the cluster. Once its parent in Argo CD or Flux has created it, run ${command} again`;
  return isNew ? new Blocked("WaitingForDependency", message, FAST_POLL_MS) : undefined;
}
