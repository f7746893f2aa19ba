/** Decides who deploys an application during a migration. Commands, pages and notifications only display the answer. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import type { Release } from "../kinds/types.ts";
import { OWNER_ANNOTATION } from "../metadata_keys.ts";
import { parseCommit } from "../queries/revision.ts";
import { describeCommit } from "./commit_report.ts";
import { DEPLOYER_GROUPS, formatOrigin, TOOL_NAMES } from "./conversion.ts";
import { formatNamespaceFlag } from "./namespace_flag.ts";

/** The reason shown if neither Convoy nor Argo CD or Flux deploys an application, and no `convoy switch` is running. */
export const NO_DEPLOYER = "NoDeployer";

export type Deployer =
  /**
   * Argo CD or Flux deploys the application. That also holds if the application is synced manually or a user has
   * suspended it, or if the tool has not yet created its Application, Kustomization or HelmRelease.
   */
  | { type: "Tool" }
  | { type: "Convoy" }
  /** `convoy switch` has stopped the Argo CD or Flux object, but the Release still has `spec.observeOnly`. */
  | {
    type: "Neither";
    /** Whether a `convoy switch` of the object is in progress. */
    isSwitching: boolean;
    /**
     * Whether a user has to continue or undo the switch. It is false while the switch is in progress. It is also false
     * for a parent, such as an app of apps, that `convoy switch --finish` has stopped on purpose.
     */
    needsAttention: boolean;
  }
  /** The tool's object cannot be read, or has not been read yet. */
  | { type: "Unknown" };

type ToolObject = Pick<NonNullable<ReleaseStatus["toolObject"]>, "state" | "switch">;

/**
 * Returns who deploys the application, based on `spec.observeOnly` and the state of the Argo CD or Flux object.
 * @param object the state of that object, if the caller has a newer one than `status.toolObject`
 */
export function readDeployer(
  { spec: { convertedFrom, observeOnly }, status }: Pick<Release, "spec" | "status">,
  object: ToolObject | undefined = status?.toolObject,
): Deployer {
  const state = object?.state ?? "Unreadable";
  // Without `observeOnly`, Convoy normally deploys the application. However, a converted Release applies nothing while
  // its Argo CD or Flux object is still running.
  if (!observeOnly) return { type: convertedFrom && (state === "Active" || state === "Detached") ? "Tool" : "Convoy" };
  // `convoy switch` never stops an ApplicationSet, so Argo CD keeps deploying a Release that was converted from one.
  if (convertedFrom && !DEPLOYER_GROUPS.has(convertedFrom.kind)) return { type: "Tool" };
  if (state === "Unreadable") return { type: "Unknown" };
  // `Detached` counts as `Stopped`. A detached Flux object still runs, but its parent Kustomization no longer updates
  // it. If a commit changes the object's spec, neither Flux nor Convoy deploys that change.
  if (state !== "Stopped" && state !== "Detached") return { type: "Tool" };
  return { type: "Neither", isSwitching: object!.switch === "InProgress", needsAttention: !object!.switch };
}

/** Whether the Release is known to replace an Argo CD or Flux object. Reports then say which tool deploys it. */
export function isMigrating({ spec, status }: Pick<Release, "spec" | "status">): boolean {
  return spec.convertedFrom !== undefined || (spec.observeOnly === true && status?.toolObject !== undefined);
}

/** Returns the name of the tool that the Release replaces. */
export function getToolName({ spec, status }: Pick<Release, "spec" | "status">): string {
  const object = status?.toolObject?.object;
  const tool = spec.convertedFrom?.tool ?? (object && (object.startsWith("Application ") ? "ArgoCD" : "Flux"));
  return tool ? TOOL_NAMES[tool] : "another tool";
}

/** Says which tool deploys `subject`, as in `Neither Flux nor Convoy deploys the objects`, without a final period. */
export function formatDeployment({ type }: Deployer, tool: string, subject: string): string {
  if (type === "Unknown") return `It is unknown whether ${tool} deploys ${subject}`;
  return `${type === "Neither" ? `Neither ${tool} nor Convoy` : type === "Tool" ? tool : "Convoy"} deploys ${subject}`;
}

/** Whether neither tool deploys the application, and a user has to continue or undo its switch. */
export function lacksDeployer(release: Pick<Release, "spec" | "status">): boolean {
  const deployer = readDeployer(release);
  return deployer.type === "Neither" && deployer.needsAttention;
}

/** Returns the commands that continue and undo an unfinished `convoy switch`. The caller adds the namespace flag. */
export function getSwitchCommands({ metadata, status }: Release): { continue: string; undo: string } {
  const root = status?.toolObject?.parent && metadata.annotations?.[OWNER_ANNOTATION]?.split("/").at(-1);
  return root
    ? { continue: `convoy switch ${root} --finish`, undo: `convoy switch ${root} --back` }
    : { continue: `convoy switch ${metadata.name}`, undo: `convoy switch ${metadata.name} --back` };
}

/**
 * Returns who deploys the Release's objects: `Argo CD`, `Flux`, `another tool`, `Convoy`, `Neither tool` or `Unknown`.
 */
export function formatDeployer(release: Release): string {
  const { type } = readDeployer(release);
  return type === "Tool" ? getToolName(release) : type === "Neither" ? "Neither tool" : type;
}

/** Says who deploys the objects of a Release. If a user has to act, the text names the commands. */
export function describeDeployer(release: Release): string {
  const origin = release.spec.convertedFrom;
  const { parent, message = `${origin ? formatOrigin(origin) : "its object"} has not been read yet` } =
    release.status?.toolObject ?? {};
  const deployer = readDeployer(release);
  const text = formatDeployment(deployer, getToolName(release), "the objects");
  if (deployer.type !== "Neither") return deployer.type === "Unknown" ? `${text}, because ${message}` : text;
  if (deployer.isSwitching) return `${text} while their switch is in progress`;
  if (!deployer.needsAttention) return `${text}, because the finish has stopped ${parent}`;
  const commands = getSwitchCommands(release);
  const flag = formatNamespaceFlag(release);
  return `${text}. Continue the switch with "${commands.continue}${flag}", or undo it with "${commands.undo}${flag}"`;
}

/**
 * Explains why a Release with `spec.observeOnly` refuses an action such as a restart or a rollback, and what to do
 * instead. The text continues an error message such as `Cannot restart Release "web": `.
 */
export function explainRefusedAction(release: Release, isRollback: boolean): string {
  const { metadata: { name }, spec: { convertedFrom }, status } = release;
  const cause = describeDeployer(release);
  if (readDeployer(release).type === "Neither") return cause;
  if (!convertedFrom) return "spec.observeOnly is true, so it may not change its cluster; remove that field first";
  const flag = formatNamespaceFlag(release);
  const { revision, commit } = status?.next?.changedBy ?? {};
  const revert = revision
    ? `Revert the commit that last changed them, ${
      describeCommit({ sha: parseCommit(revision) ?? revision, ...commit })
    }`
    : `Revert the change in Git (see "convoy history ${name}${flag}")`;
  const instead = isRollback ? revert : `Make the change in Git or in ${TOOL_NAMES[convertedFrom.tool]}`;
  return `${cause}. ${instead}. To let Convoy deploy them from now on, run "convoy switch ${name}${flag}"`;
}

/**
 * Whether an application was switched to Convoy, but Argo CD or Flux has unexpectedly resumed deploying it. A switch
 * that a user has undone does not count.
 */
export function hasReturnedToTool(release: Release): boolean {
  const { observeOnly, convertedFrom } = release.spec;
  return readDeployer(release).type === "Tool" && (!observeOnly || convertedFrom?.lapsedSwitch !== undefined);
}

/**
 * Tells the user how to switch an application to Convoy again after Argo CD or Flux has resumed deploying it. The
 * sentence has no final period.
 */
export function describeNewSwitch(release: Release): string {
  return `To switch it again, run "convoy switch ${release.metadata.name}${formatNamespaceFlag(release)}"`;
}

/**
 * Returns a synthetic condition `Deployer=False` if {@link lacksDeployer} is true, so that callers can show this
 * problem like any failed condition.
 */
export function findDeployerFault(
  release: Release,
): { type: string; status: "False"; reason: string; message: string; lastTransitionTime: string } | undefined {
  if (!lacksDeployer(release)) return undefined;
  const lastTransitionTime = release.status!.toolObject!.since;
  return {
    type: "Deployer",
    status: "False",
    reason: NO_DEPLOYER,
    message: describeDeployer(release),
    lastTransitionTime,
  };
}
