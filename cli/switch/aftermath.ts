/** After `convoy switch` has failed, says which tool deploys each application and which command to run next. @module */
import { type Deployer, formatDeployment, readDeployer } from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { mapLimit } from "../../shared/base/runtime/mod.ts";
import { readToolState } from "../../shared/convert/follow/tool_state.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { startTimeout } from "../common/timeout.ts";
import { rereadRelease } from "../wait/poll.ts";
import { type Attempt, LOOKUP_MS, type RunOptions } from "./attempt.ts";
import type { Action } from "./plan.ts";
import { readRecord } from "./record.ts";
import type { Unit } from "./units.ts";

const UNREADABLE = "because the tool's objects cannot be read";

/** The arguments of `convoy switch` with which the user can continue or undo the failed run. */
export interface Commands {
  continue: string;
  undo(releases: string[]): string;
}

interface Finding {
  /**
   * A sentence with the placeholder `*`, such as `Flux deploys *.` The applications' titles replace the placeholder.
   */
  text: string;
  title: string;
  release: string | undefined;
  /** Whether the switch of the application has begun but is not complete. */
  isUnfinished: boolean;
}

/**
 * Returns the lines that say which tool deploys each application after a failure, and which command to run next. It
 * reads the live objects, because a write may have taken effect even if the client got an error for it.
 */
export async function describeAftermath(
  attempts: Attempt[],
  action: Action,
  commands: Commands,
  options: RunOptions,
): Promise<string[]> {
  const units = new Map(
    attempts.flatMap(({ groups, isRequested }) => groups.flatMap(({ unit }) => unit ? [[unit, isRequested]] : [])),
  );
  const findings = (await mapLimit([...units], ([unit, isAsked]) => examine(unit, action, isAsked, options))).flat();
  const lines = [...Map.groupBy(findings, ({ text }) => text)]
    .map(([text, same]) => text.replace("*", () => formatNames(same.map(({ title }) => title), 10)));
  const unfinished = findings.filter(({ isUnfinished }) => isUnfinished);
  const quote = (args: string): string => `"convoy switch ${args}${options.flags}"`;
  if (unfinished.length === 0) return [...lines, `Run ${quote(commands.continue)} to try again.`];
  const undo = commands.undo(unfinished.flatMap(({ release }) => release ?? []));
  return [...lines, `Nothing was deleted. Continue with ${quote(commands.continue)}, or undo with ${quote(undo)}.`];
}

async function examine(unit: Unit, action: Action, isRequested: boolean, { api }: RunOptions): Promise<Finding[]> {
  const [first] = unit.deployers;
  if (!first) return [];
  const { tool, deployer: { title } } = first;
  using timeout = startTimeout(api.clock, LOOKUP_MS);
  const [live, ...releases] = await Promise.all([
    Promise.all(unit.deployers.map(({ lease }) => lease.read(timeout.signal))).catch(() => undefined),
    ...unit.members.map(({ release }) => rereadRelease(api.client, release, timeout.signal).catch(() => undefined)),
  ]);
  const states = live?.map((object) => object ? readToolState(object) : "Absent");
  const isUnfinished = isRequested || !live ||
    (action === "Back" ? states!.some((state) => state !== "Stopped") : live.some((one) => one && readRecord(one)));
  if (releases.length === 0) {
    const text = !states
      ? `It is unknown whether ${tool} deploys *, ${UNREADABLE}.`
      : states.every((state) => state === "Active")
      ? `${tool} deploys *.`
      : `${tool} no longer deploys *.`;
    return [{ text, title, release: undefined, isUnfinished }];
  }
  return unit.members.map((member, index) => {
    const { release } = member;
    const current = releases[index];
    const own = unit.deployers.flatMap(({ members }, i) => members.includes(member) ? states?.[i] ?? "Unreadable" : []);
    const answers = own.map((state) => readDeployer(current ?? release, { state }));
    const deployer = answers.find(({ type }) => type === "Neither") ?? answers[0]!;
    // If the Release could not be read again, fall back to the copy that was read before the switch. If this run may
    // have changed the Release since then, that copy is unreliable and the deploying tool is unknown.
    const isKnown = current !== undefined || !isRequested;
    const mayFollow = isRequested && action !== "Back";
    return {
      text: isKnown
        ? describe(deployer, tool, mayFollow)
        : "It is unknown who deploys *, because the hub cannot be read.",
      title: unit.root && releases.length === 1 ? title : `the objects of Release ${keyOf(release)}`,
      release: release.metadata.name,
      isUnfinished: isUnfinished || deployer.type === "Neither",
    };
  });
}

function describe(deployer: Deployer, tool: string, mayFollow: boolean): string {
  const text = formatDeployment(deployer, tool, "*");
  if (deployer.type === "Unknown") return `${text}, ${UNREADABLE}.`;
  return deployer.type === "Neither" && mayFollow ? `${text}. Convoy may still take over.` : `${text}.`;
}
