import { type Command, Option } from "commander";
import { durationMs, parseDuration } from "../../../shared/api/mod.ts";
import type { LogQuery } from "../../../shared/api/live/mod.ts";
import { formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import type { ConnectOptions } from "../../common/connect.ts";
import { withWarnedConnection } from "../../explain/connection.ts";
import {
  describeLostHook,
  findNamedOwners,
  listPodOwners,
  type LogSource,
  type PodOwner,
  selectContainers,
  selectPodOwners,
  selectPods,
} from "../../explain/log_sources.ts";
import { readReleaseDetails } from "../../explain/objects.ts";
import { parseInteger } from "../../common/flags.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { ExitCodeError, UsageError } from "../../common/output.ts";
import { Workloads } from "../../explain/workloads.ts";
import { isAccessError, type TargetOptions } from "../../target/connection.ts";
import { LiveObjects } from "../../target/live_objects.ts";
import { addTargetOptions } from "../../target/options.ts";
import { checkSelector, completeNames } from "../../common/targets.ts";
import { addConnectOptions, type CommandIo, createNameParser, type Print } from "../common/shared.ts";

interface LogsOptions extends ConnectOptions, TargetOptions {
  hooks?: boolean;
  selector?: string;
  container?: string;
  allContainers?: boolean;
  follow?: boolean;
  previous?: boolean;
  tail: string;
  since?: string;
  sinceTime?: string;
  timestamps?: boolean;
  maxPods: string;
}

type LogOptions = Omit<LogQuery, "namespace" | "pod">;

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Print the logs of a Release's hooks and workloads",
  examples: {
    "Show why a hook or a workload is failing": "convoy logs web",
    "Follow one container of a Deployment": "convoy logs web deployment/api -c app --follow --tail 20",
    "Use your own credentials for the target cluster": "convoy logs web --target-context prod-eu",
  },
};

export function addLogs(program: Command, { print, printError, clock }: CommandIo): void {
  addTargetOptions(addConnectOptions(completeNames(addCommand(program, "logs", HELP))))
    .description(
      "Print container logs from a Release's target cluster. By default these are the logs of its failed or running " +
        "hooks, or else of its unhealthy workloads, or else of all its workloads. " +
        "They are read through Convoy's API server, which requires the get permission on releases/objects and releases/log, " +
        "or else directly with the Cluster's credentials. Logs are not masked.",
    )
    .argument("<release>", "name of the Release", createNameParser("Release"))
    .argument("[object]", "hook, workload or Pod of the Release, as NAME or KIND/NAME")
    .option("--hooks", "print only the logs of hooks")
    .option("-l, --selector <labels>", "label selector for the Release's Pods, such as app=api")
    .option("-c, --container <name>", "container to print (default: the failing one, or the Pod's default container)")
    .addOption(new Option("--all-containers", "print all containers, including init containers").conflicts("container"))
    .option("-f, --follow", "keep printing new lines until the selected containers exit")
    .option("-p, --previous", "print the log of each container's previous run")
    .option("--tail <lines>", "number of recent lines per container; -1 prints all", "-1")
    .option("--since <duration>", "print only lines newer than a duration such as 5m")
    .addOption(new Option("--since-time <time>", "print only lines after an RFC 3339 time").conflicts("since"))
    .option("--timestamps", "start each line with its time")
    .option("--max-pods <count>", "maximum number of Pods to read", "5")
    .action(async (name: string, object: string | undefined, options: LogsOptions) => {
      const { selector } = options;
      checkSelector(selector);
      const query = buildQuery(options);
      const maxPods = parseInteger("--max-pods", options.maxPods, 1);
      await withWarnedConnection(options, clock, async (api) => {
        const details = await readReleaseDetails(api, name);
        const { release } = details;
        const lost = describeLostHook(details);
        if (lost) printError(`note: ${lost}`);
        let owners = object || selector && !options.hooks
          ? listPodOwners(details)
          : selectPodOwners(details, options.hooks === true);
        if (owners.length === 0) {
          const subject = options.hooks ? "hooks" : "workloads or hooks";
          throw new Error(`Release "${name}" has no ${subject} with Pods; run "convoy status ${name}"`);
        }
        const printCauses = (list: PodOwner[]): void =>
          list.filter((o) => o.message).slice(0, maxPods).forEach((o) =>
            printError(`${formatObjectRef(o)}: ${o.message}`)
          );
        // The recorded cause is useful even if the cluster cannot be read or the Pods are gone.
        if (!object) printCauses(owners);
        using live = new LiveObjects(api, release, options);
        const workloads = new Workloads(await live.readTree(details.inventory, selector));
        for (const problem of workloads.problems) printError(`warning: Pods may be missing. ${problem}`);
        if (object) printCauses(owners = findNamedOwners(object, owners, workloads));
        const pods = selectPods(owners, workloads);
        if (pods.length === 0 && workloads.problems.length > 0) throw new ExitCodeError(1);
        if (pods.length === 0 && selector) throw new Error(`No Pod of Release "${name}" matches "${selector}"`);
        if (pods.length === 0) throw new Error(describeMissingPods(owners[0]!, workloads));
        const byPod = selectContainers(pods, options);
        if (byPod.length > maxPods) {
          printError(`note: showing ${maxPods} of ${byPod.length} Pods; name an object, or raise --max-pods`);
        }
        await printLogs(live, byPod.slice(0, maxPods).flat(), query, print, printError);
        if (!workloads.hasPods) throw new ExitCodeError(1);
      });
    });
}

function describeMissingPods(owner: PodOwner, workloads: Workloads): string {
  const cause = "They were not created or have been deleted, for example by a hook's delete policy";
  const ownership = workloads.getSubtree(owner).length > 0
    ? ""
    : ". If the object exists, it does not belong to this application";
  return `${formatObjectRef(owner)} has no Pods. ${cause}${ownership}`;
}

/** Converts the flags to PodLogOptions. @throws UsageError */
function buildQuery({ follow, previous, timestamps, tail, since, sinceTime }: LogsOptions): LogOptions {
  if (since !== undefined && !parseDuration(since)) {
    throw new UsageError(`Cannot use "${since}": --since takes a duration such as 30s, 5m or 3h`);
  }
  if (sinceTime !== undefined && !(/^\d{4}-\d\d-\d\dT.+(Z|[+-]\d\d:\d\d)$/.test(sinceTime) && Date.parse(sinceTime))) {
    throw new UsageError(`Cannot use "${sinceTime}": --since-time takes a time such as 2030-01-31T12:00:00Z`);
  }
  const tailLines = parseInteger("--tail", tail, -1);
  return {
    ...(follow && { follow }),
    ...(previous && { previous }),
    ...(timestamps && { timestamps }),
    ...(tailLines >= 0 && { tailLines }),
    ...(since && { sinceSeconds: Math.ceil(durationMs(since) / 1000) }),
    ...(sinceTime && { sinceTime }),
  };
}

/** Prints every log that can be read. @throws ExitCodeError if one cannot */
async function printLogs(
  live: LiveObjects,
  sources: readonly LogSource[],
  query: LogOptions,
  print: Print,
  printError: Print,
): Promise<void> {
  let hasFailed = false;
  async function printLog({ pod, container }: LogSource): Promise<void> {
    const title = `pod/${pod.name}/${container}`;
    const prefix = sources.length > 1 ? `[${title}] ` : "";
    try {
      for await (const line of await live.openLog({ ...query, namespace: pod.namespace, pod: pod.name, container })) {
        print(prefix + line.replace(/\r$/, ""));
      }
    } catch (error) {
      if (!isAccessError(error)) throw error;
      printError(`error: Cannot read the log of ${title}: ${error.message}`);
      hasFailed = true;
    }
  }
  if (query.follow) await Promise.all(sources.map(printLog));
  else for (const source of sources) await printLog(source);
  if (hasFailed) throw new ExitCodeError(1);
}
