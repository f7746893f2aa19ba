/** Implements `convoy delete`. @module */
import { type Command, Option } from "commander";
import {
  DELETION_POLICY_ANNOTATION,
  GROUP,
  isOrphaned,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
  SOURCE_RESOURCES,
} from "../../../shared/api/mod.ts";
import { describeFreeze } from "../../../shared/api/state/mod.ts";
import { formatCount, quoteForShell } from "../../../shared/base/format/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { type ApiConnection, SetNameError, withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { UsageError } from "../../common/output.ts";
import { findParent } from "../../common/parent.ts";
import { runTargetAction } from "../../common/target_action.ts";
import {
  addTargetArguments,
  findKind,
  findLeadingKind,
  parseSelection,
  type SelectOptions,
  type Target,
} from "../../common/targets.ts";
import { findUsers, formatUsers } from "../../common/users.ts";
import { findOwningSet } from "../../set/client.ts";
import { waitForDeletion } from "../../wait/deletion.ts";
import { addDeletionOptions, confirmDeletion, type DeletionOptions, toWaitOptions } from "../common/change.ts";
import {
  describeRemaining,
  formatUninstallPlan,
  planUninstall,
  type UninstallPlan,
} from "../common/preview/uninstall_plan.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface Options extends DeletionOptions, SelectOptions {
  cascade?: string;
}

interface Deletion {
  target: Target;
  /** The object as it was shown to the user. */
  object: KubeObject;
  /** Set for a Release. */
  plan?: UninstallPlan;
  isDeleted?: boolean;
  /** The lines that name the objects that remain on the cluster. */
  remaining?: string[];
}

const KINDS = [RELEASES, ...SOURCE_RESOURCES];

const HELP: CommandHelp = {
  group: "lifecycle",
  summary: "Uninstall and delete a Release, or delete a source",
  examples: {
    "Show what would be uninstalled and what would be kept": "convoy delete web --dry-run",
    "Delete a Release and its source in a script": "convoy delete release/web gitrepo/apps --yes --wait",
  },
};

export function addDelete(program: Command, io: CommandIo): void {
  addDeletionOptions(addTargetArguments(addConnectOptions(addCommand(program, "delete", HELP)), KINDS), {
    wait:
      "wait until the objects are uninstalled and the Release is deleted; exit with code 1 and the cause if that fails",
  })
    .description(
      "Delete a Release with its history and uninstall its objects, or delete a source that nothing uses. " +
        "The command first lists what is deleted and what is kept, and asks for confirmation. " +
        "To keep the Release and its history, use `convoy retire`. " +
        "To delete a ReleaseSet, or to leave a Release's objects running with `--cascade=orphan`, use `kubectl delete`.",
    )
    .addOption(new Option("--cascade <mode>").choices(["background", "foreground", "orphan"]).hideHelp())
    .action(async (args: string[], options: Options) => {
      if (namesSet(args, options)) throw createSetError(args, options);
      if (options.cascade) {
        throw new UsageError(
          `Cannot use --cascade: this command always uninstalls a Release. Run "${formatKubectlDelete(args, options)}"`,
        );
      }
      await runDelete(args, options, io).catch((error) => {
        throw error instanceof SetNameError ? createSetError([`releaseset/${error.setName}`], options) : error;
      });
    });
}

function namesSet(args: readonly string[], { selector }: Options): boolean {
  const kinds = args.filter((text) => text.includes("/")).map((text) => findKind(text.split("/")[0]!));
  return [findLeadingKind(args, selector), ...kinds].some((resource) => resource?.kind === RELEASE_SETS.kind);
}

function createSetError(args: readonly string[], options: Options): UsageError {
  return new UsageError(
    `Cannot delete a ReleaseSet with this command. Run "${formatKubectlDelete(args, options)}", ` +
      "which leaves the set's Releases running. If a parent Release applies the set, remove it from Git instead",
  );
}

/** Returns the kubectl command that selects the same objects on the same server, and keeps `--dry-run`. */
function formatKubectlDelete(args: readonly string[], options: Options): string {
  const { resource, named } = parseSelection(args, options, [...KINDS, RELEASE_SETS]);
  const objects = named.map(({ resource, name }) => `${resource.plural}.${GROUP}/${name}`);
  const flags = (["selector", "namespace", "context", "kubeconfig", "cascade"] as const)
    .flatMap((flag) => options[flag] === undefined ? [] : `--${flag}=${options[flag]}`);
  if (options.allNamespaces) flags.push("--all-namespaces");
  if (options.dryRun) flags.push("--dry-run=server");
  const words = [...objects.length > 0 ? objects : [`${resource.plural}.${GROUP}`], ...flags];
  return `kubectl delete ${words.map(quoteForShell).join(" ")}`;
}

async function runDelete(args: string[], options: Options, io: CommandIo): Promise<void> {
  const selection = parseSelection(args, options, KINDS);
  // Releases come first, because a source may be deleted only after the Releases that use it.
  selection.named.sort((a, b) => Number(b.resource === RELEASES) - Number(a.resource === RELEASES));
  const deletions: Deletion[] = [];
  const find = ({ metadata }: KubeObject): Deletion =>
    deletions.find(({ object }) => object.metadata.uid === metadata.uid)!;
  await withConnection(options, io.clock, (api) =>
    runTargetAction<KubeObject>(api, selection, {
      format: "name",
      io,
      async confirm(targets) {
        for (const target of targets) deletions.push(await planDeletion(api, target, deletions));
        const plans = deletions.map(({ object, plan }) =>
          plan
            ? formatUninstallPlan(plan)
            : `${object.kind} ${keyOf(object)}: no other Release uses it. Its Secret is kept.`
        );
        const subject = targets.length === 1
          ? `this ${targets[0]!.resource.kind}`
          : formatCount(targets.length, "object");
        await confirmDeletion(plans.join("\n"), `Delete ${subject}?`, options, io);
      },
      async request(target) {
        const deletion = deletions.find((other) => other.target === target)!;
        await sendDeletion(api.client, deletion, options);
        return deletion.object;
      },
      wait: !options.wait ? undefined : async (object, context) => {
        const deletion = find(object);
        await waitForDeletion(api.client, deletion.target.resource, object, toWaitOptions(options, context, io));
        deletion.isDeleted = true;
        if (deletion.plan) deletion.remaining = await describeRemaining(api, deletion.plan);
        return object;
      },
      describe(object, title) {
        const { isDeleted, remaining = [] } = find(object);
        if (options.dryRun) return `${title} would be deleted (dry run)`;
        return isDeleted ? [`${title} deleted`, ...remaining].join("\n") : `${title} is being deleted`;
      },
    }));
}

/** @param earlier the deletions that precede this one. @throws Error if the object must not be deleted */
async function planDeletion(api: ApiConnection, target: Target, earlier: readonly Deletion[]): Promise<Deletion> {
  const { client } = api;
  const object = await client.get(target.resource, target);
  const plan = object.kind === "Release" ? await planUninstall(api, object as Release, true) : undefined;
  const obstacle = object.metadata.deletionTimestamp ? undefined : await findParentObstacle(client, object) ??
    await (plan ? findReleaseObstacle(client, plan) : findSourceObstacle(client, object, earlier));
  if (obstacle) throw new Error(`Cannot delete ${object.kind} ${keyOf(object)}: ${obstacle}`);
  await client.delete(target.resource, target, { dryRun: true });
  return { target, object, ...plan && { plan } };
}

async function findParentObstacle(client: KubeClient, object: KubeObject): Promise<string | undefined> {
  const parent = await findParent(client, object);
  return parent && `Release ${parent} applies it, and would create it again. Remove it from that Release's source`;
}

async function findReleaseObstacle(client: KubeClient, plan: UninstallPlan): Promise<string | undefined> {
  const { release, deleted, kept } = plan;
  const { metadata: { namespace, name }, spec, status } = release;
  const set = await findOwningSet(client, release);
  if (set && !set.metadata.deletionTimestamp && !set.status?.unmatched?.releases.includes(name)) {
    return `ReleaseSet ${set.metadata.name} manages it, and would create it again. Remove its cluster or item from the set. ` +
      `If the set no longer selects the Release, remove its label ${RELEASE_SET}`;
  }
  // Refuse to delete a paused or frozen Release. A deletion cannot be withdrawn, so the application would be
  // uninstalled later, when the pause or the freeze ends.
  if (plan.isPaused) {
    return `it is paused. To uninstall it, first run "convoy unpause ${name} -n ${namespace}". To keep its objects, ` +
      `run "kubectl delete releases.${GROUP} ${name} -n ${namespace} --cascade=orphan"`;
  }
  if (status?.freeze && !isOrphaned(release) && (deleted.length + kept.size > 0 || plan.unchecked)) {
    return `${describeFreeze(spec.cluster.name, status.freeze)}. To uninstall it now, first run ` +
      `"convoy retire ${name} --override-freeze REASON --wait". To keep its objects, annotate it ${DELETION_POLICY_ANNOTATION}=Orphan`;
  }
  return undefined;
}

/** A terminating Release does not count, because an uninstall does not need the source. */
async function findSourceObstacle(
  client: KubeClient,
  source: KubeObject,
  earlier: readonly Deletion[] = [],
): Promise<string | undefined> {
  const { releases, sets } = await findUsers(client, source);
  const staying = releases.filter(({ metadata }) =>
    !metadata.deletionTimestamp && !earlier.some(({ object }) => object.metadata.uid === metadata.uid)
  );
  const users = formatUsers({ releases: staying, sets });
  return users ? `it is used by ${users}. Delete them, or give them another source` : undefined;
}

/** @throws Error if what the user has confirmed is outdated */
async function sendDeletion(client: KubeClient, deletion: Deletion, { dryRun }: Options): Promise<void> {
  const { target: { resource }, object, plan } = deletion;
  // The plan has included the server's dry run.
  if (dryRun) return;
  const { uid, generation } = object.metadata;
  const current = await client.get<Release>(resource, object.metadata);
  const hasChanged = current.metadata.uid !== uid || current.metadata.generation !== generation ||
    (plan && isOrphaned(current) !== isOrphaned(plan.release));
  const obstacle = hasChanged
    ? "it has changed since it was listed; run the command again"
    : !plan && await findSourceObstacle(client, object);
  if (obstacle) throw new Error(`Cannot delete ${object.kind} ${keyOf(object)}: ${obstacle}`);
  await client.delete(resource, object.metadata, { preconditions: { uid: uid! } });
  // Only --wait checks what remains of a Release.
  deletion.isDeleted = !plan && (await ignoreNotFound(client.get(resource, object.metadata)))?.metadata.uid !== uid;
}
