/** Keeps a switched Release from applying while the other tool deploys its application again. @module */
import { type ConvertSettings, formatOrigin } from "../../api/mod.ts";
import { DEPLOYER_GROUPS, TOOL_NAMES } from "../../api/state/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { getLive } from "../../cluster/apply/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { SKIP_RECONCILE } from "../../convert/argocd/stop_fields.ts";
import { StatusError, type Unstructured } from "../../kube/client/mod.ts";
import { Blocked, catchTargetErrors, FAST_POLL_MS, getTarget, type TargetDeps } from "../common/mod.ts";
import type { Uses } from "../context.ts";

type OriginContext = TargetDeps & Uses<"release" | "peers" | "signal">;

/**
 * The root's spec records the switch, but the stop is on the cluster. It ends if someone resumes the tool's object, or if a
 * parent creates the object again. An object that cannot be read holds nothing, because the tool may run elsewhere.
 */
export async function checkToolIsStopped(
  ctx: OriginContext & Uses<"status">,
): Promise<Blocked | undefined> {
  const { release, status } = ctx;
  const found = await readOrigin(ctx);
  if (!found) return undefined;
  const { settings } = found;
  const origin = release.spec.convertedFrom!;
  const title = formatOrigin(origin);
  const tool = TOOL_NAMES[origin.tool];
  const command = `"convoy switch ${release.metadata.name}"`;
  if (found.live) {
    const message = `${tool} deploys ${title} again, so Convoy applies nothing. To stop it, run ${command}. ` +
      `To leave the application to ${tool}, add --back`;
    return isStopped(found.live) ? undefined : new Blocked("OwnershipConflict", message, FAST_POLL_MS);
  }
  // The application has returned to Git, so a running parent is about to create an active object.
  const isNew = !settings.finished && !status.history && !status.observedSince;
  const message = `${title} is not on the cluster. Once its parent has created it, run ${command} again`;
  return isNew ? new Blocked("WaitingForDependency", message, FAST_POLL_MS) : undefined;
}

/** Reads the object that a following root has converted into this Release. Returns undefined if it cannot be read. */
export async function readOrigin(
  ctx: OriginContext,
): Promise<{ settings: ConvertSettings; live: Unstructured | undefined } | undefined> {
  const { release, peers, signal } = ctx;
  const origin = release.spec.convertedFrom;
  const group = origin && DEPLOYER_GROUPS.get(origin.kind);
  const settings = group && (await peers.readRelease(getOwner(release)?.release))?.spec.render.convert;
  if (!settings) return undefined;
  const reader = { ...release, spec: { ...release.spec, cluster: settings.cluster } };
  const found = await catchTargetErrors(reader, async () => {
    const target = await getTarget({ ...ctx, release: reader });
    const resource = await target.resourceFor({ group, kind: origin.kind });
    return resource && { settings, live: await getLive(target, resource, origin, signal) };
  }).catch((error) => {
    if (!(error instanceof StatusError)) throw error;
  });
  return !found || found instanceof Blocked ? undefined : found;
}

function isStopped(live: Unstructured): boolean {
  return live.kind === "Application"
    ? live.metadata.annotations?.[SKIP_RECONCILE] === "true"
    : getField(live, "spec", "suspend") === true;
}
