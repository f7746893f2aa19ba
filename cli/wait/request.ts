/** The `--wait` flag of the commands that store a pin, a mutation or the end of a pause. @module */
import type { Command } from "commander";
import type { Release } from "../../shared/api/mod.ts";
import { hasExpired, readReleaseState, reasonHas } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { UsageError } from "../common/output.ts";
import type { TargetAction } from "../common/target_action.ts";
import { parseTimeout, type Progress } from "./poll.ts";
import { waitForRollout } from "./rollout.ts";

export interface WaitOptions {
  wait?: boolean;
  timeout: string;
  dryRun?: boolean;
}

type RequestField = "pin" | "mutations" | "suspend";

export function addWaitOptions(command: Command): Command {
  return command
    .option("--wait", "wait for the rollout; exit with code 1 if it fails")
    .option("--timeout <seconds>", "time limit of --wait, in seconds or as a duration such as 10m", "300");
}

/** Returns a function that creates the wait for a change of `field`, if `--wait` is set. @throws UsageError */
export function parseWait(
  options: WaitOptions,
  field: RequestField,
  isInteractive: boolean,
): (client: KubeClient) => TargetAction<Release>["wait"] {
  const timeoutMs = parseTimeout(options.timeout);
  if (!options.wait) return () => undefined;
  if (options.dryRun) throw new UsageError("Cannot use --wait together with --dry-run");
  return (client) => (requested, context) =>
    waitForRollout(client, requested, {
      ...context,
      isSynced: true,
      timeoutMs,
      timeoutMessage: `Release "${requested.metadata.name}" was not rolled out, but the request is stored`,
      onProgress: isInteractive ? (message) => context.report(`waiting: ${message}`) : undefined,
      evaluateFirst: (current) => evaluateRequest(requested, current, field),
    });
}

/** Returns undefined if the rollout of the desired revision decides the result. */
function evaluateRequest(requested: Release, current: Release, field: RequestField): Progress<Release> | undefined {
  const { metadata: { name, generation }, spec, status = {} } = current;
  if (!equalJson(spec[field], requested.spec[field])) {
    return { failed: `The request for release "${name}" was replaced: spec.${field} has changed` };
  }
  const { conditions: { Applied: { current: applied } }, holds } = readReleaseState(current);
  if (!applied) return undefined;
  const isExpired = field === "pin" ? spec.pin && !status.pin : field === "mutations" &&
    spec.mutations?.some(({ expiresAt = "" }) =>
      hasExpired(current, { expiresAt }, Date.now()) &&
      Date.parse(expiresAt) > Date.parse(requested.status?.reconciledAt ?? "")
    );
  if (isExpired) return { failed: `The request for release "${name}" has expired: see spec.${field}` };
  // While a newer Render is blocked, mutations are applied to the active one.
  const isBehind = holds.includes("Behind") && !holds.includes("Stopped") && !reasonHas(applied.reason, "needsUser");
  const last = status.history?.at(-1);
  if (field !== "mutations" || !isBehind || !last) return undefined;
  if (status.appliedGeneration !== generation && status.applyingGeneration !== generation) return undefined;
  if (last.result === "Progressing") return { pending: `the mutations are being rolled out at ${last.revision}` };
  if (last.result !== "Succeeded") {
    return { failed: `Rollout of release "${name}" failed: ${last.result}: ${last.message ?? last.revision}` };
  }
  return status.appliedGeneration === generation ? { done: current } : undefined;
}
