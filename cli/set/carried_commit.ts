/** Handles the approval of a commit that a set has only as part of a later one. An approval never ships more than it names. @module */
import { MIN_HASH_LENGTH, parseCommit, type ReleaseSet } from "../../shared/api/mod.ts";
import { formatStepFlags } from "../../shared/api/state/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { EFFECTS, formatSet } from "../../shared/relations/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { resolveCommit } from "../wait/commit.ts";
import { resolveStep, type StepOptions } from "./selection.ts";
import { type SetWaitOptions, type SetWaitResult, waitForSet } from "./wait.ts";

interface Context {
  api: ApiConnection;
  client: KubeClient;
  report(text: string): void;
}

interface CarriedRequest {
  set: ReleaseSet;
  wait(options: SetWaitOptions): Promise<SetWaitResult>;
  describe(title: string, waited: string | undefined): string;
}

/**
 * Returns a request that approves nothing and waits for the commit, or undefined if no later commit carries it.
 * @throws Error if the user does not wait, or if the commit has failed
 */
export async function followCarrier(
  set: ReleaseSet,
  commit: string,
  options: StepOptions & { wait?: boolean | undefined },
  { api, client, report }: Context,
): Promise<CarriedRequest | undefined> {
  const gated = set.spec.strategy.steps?.findIndex(({ approval }) => approval === "Required") ?? -1;
  const step = resolveStep(set, options) ?? (gated < 0 ? undefined : gated + 1);
  const standIn = await resolveCommit(client, set, commit, undefined, { now: api.clock.now(), step });
  if (!standIn?.result) return undefined;
  const { state, message, carriedBy } = standIn.result;
  const subject = `Nothing was approved in ${formatSet(set)}`;
  if (["Failure", "Superseded"].includes(EFFECTS[state].status)) throw new Error(`${subject}: ${message}`);
  // A commit that was fetched together with a later one has no revision, even before the first step has started.
  const later = parseCommit(carriedBy ?? (standIn.isSkipped ? standIn.replacedBy : undefined))?.slice(
    0,
    MIN_HASH_LENGTH,
  );
  if (!later) return undefined;
  const command = `convoy approve ${set.metadata.name}${
    step ? formatStepFlags(set, step, later) : ` --revision ${later}`
  }`;
  const text = EFFECTS[state].status === "Success"
    ? `${subject}, because ${commit} was already rolled out with the later commit ${later}`
    : `${subject}, because it can deploy ${commit} only together with the later commit ${later}. To deploy both, run "${command}"`;
  if (!options.wait) throw new Error(text);
  report(`warning: ${text}`);
  return {
    set,
    wait: (wait) => waitForSet(client, set, { ...wait, step, revision: commit }),
    describe: (title, waited) => `${title} ${waited}`,
  };
}
