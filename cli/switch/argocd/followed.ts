/** Plans the stop and the return of an Application that a following root converts, while its parents keep running. @module */
import { formatTitle } from "../../../shared/kube/client/mod.ts";
import type { Part, SwitchContext } from "../adapter.ts";
import { readRecord } from "../record.ts";
import {
  type Application,
  APPLICATIONS,
  isDisconnected,
  isSkipped,
  isStopped,
  listResources,
  readAutomated,
  readRestore,
  type Restore,
  SKIP_RECONCILE,
} from "./application.ts";
import { awaitCurrentSpec } from "./current_spec.ts";
import { findEntry, isSet, type Member } from "./family.ts";
import type { Installation } from "./installation.ts";
import { describeParentEdit } from "./parent_edit.ts";
import { describeOtherSource } from "./parents.ts";
import { compare, planResume, restoreSettings } from "./resume.ts";
import { listQueuedSync, planStop } from "./stop.ts";
import { listOtherWork } from "./surroundings.ts";
import { listHarmfulOptions } from "./sync_options.ts";

export async function planFollowedStop(
  installation: Installation,
  application: Application,
  context: SwitchContext,
): Promise<Part> {
  const { family } = installation;
  const title = formatTitle(application);
  const surroundings = await installation.readSurroundings(application);
  const isRunning = (parent: Member): boolean => !readRecord(parent) && !context.selected.has(formatTitle(parent));
  const waiting = family.listLineage(application).flatMap(({ parent, child }) =>
    surroundings.assessesApplications && !isSet(parent) && isRunning(parent) && hasLaterWork(parent, child)
      ? [parent]
      : []
  );
  const parents = family.listParents(application).filter(isRunning);
  const file = context.releases[0]?.release.spec.convertedFrom?.argocd?.parentFile;
  const gitChanges = parents.flatMap((parent) => describeParentEdit(family, parent, application, file) ?? []);
  const stop = planStop(installation, application, context, { waiting, gitChanges });
  if (!stop.steps) return stop;
  const work = listOtherWork(surroundings, application);
  const holds = checkHolds(application, context);
  const other = describeOtherSource(application);
  const notes = [
    ...work.notes!,
    ...holds.notes ?? [],
    ...parents.map((parent) =>
      `After the edit that the switch requires, ${formatTitle(parent)} ignores changes in Git to automated sync and ` +
      "finalizers. This also affects the Applications that stay with Argo CD."
    ),
    ...parents.filter((parent) => !isSet(parent) && !readAutomated(parent)).map((parent) =>
      `${formatTitle(parent)} is synced manually, but Convoy deploys a change to a switched child's spec at once.`
    ),
    ...waiting.map((parent) =>
      `The later sync waves of ${formatTitle(parent)} that stay with Argo CD no longer wait for a switched Application.`
    ),
    ...other
      ? [
        `${title} is applied from ${other}. Keep that source from overwriting it, or Argo CD may resume the Application.`,
      ]
      : [],
  ];
  const blockers = [
    ...stop.blockers ?? [],
    ...holds.blockers ?? [],
    ...work.blockers!,
    ...listOwnRoot(application, context),
  ];
  return { ...stop, blockers, notes: [...stop.notes ?? [], ...notes] };
}

export async function planFollowedResume(
  installation: Installation,
  application: Application,
  context: SwitchContext,
): Promise<Part> {
  const { client, family } = installation;
  // Treat the Application as stopped if it has the switch annotation, or the invalid destination that `convoy switch`
  // sets. A parent Application's sync can write that destination again after the annotation was removed.
  const stored = readRestore(application) ?? (isDisconnected(application) ? { finalizers: [] } : undefined);
  if (!stored || application.metadata.deletionTimestamp) return await planResume(installation, application, context);
  const inGit = context.releases[0]?.release.spec.convertedFrom?.argocd;
  // The parent has ignored these settings since the stop.
  const wanted: Restore = inGit
    ? { automated: inGit.automated, finalizers: inGit.finalizers ?? [] }
    : { ...stored, automated: readAutomated(application) ?? stored.automated };
  const children = family.listChildren(application);
  const isParent = children.length > 0 || context.releases.length === 0;
  const title = formatTitle(application);
  // A stopped parent syncs no edit, so only the cluster can show it.
  const edits = children.flatMap((child) =>
    !isSet(child) && isStopped(child) && !context.selected.has(formatTitle(child)) &&
      describeParentEdit(family, application, child, undefined) || []
  );
  const checksOptions = wanted.automated && context.releases.length > 0;
  return {
    blockers: [
      ...listQueuedSync(application),
      ...checksOptions ? await listHarmfulOptions(client, application, context) : [],
    ],
    gitChanges: edits,
    notes: wanted.automated ? [] : [`${title} has no automated sync, so it applies nothing until you sync it.`],
    // A parent's own parents are still stopped during the checks.
    checks: isParent
      ? []
      : [...awaitCurrentSpec(installation, application), compare(installation, application, context, wanted)],
    // Convoy may have deployed another commit since the checks.
    steps: [
      ...awaitCurrentSpec(installation, application),
      restoreSettings(installation, application, context, wanted, !isParent),
    ],
  };
}

/**
 * Refuses the switch if someone has paused the Application on the cluster but not in Git. Its Release takes its
 * settings from Git, so it would ignore the pause and deploy. An Application that an earlier run of `convoy switch` has
 * stopped is not refused.
 */
function checkHolds(application: Application, { releases }: SwitchContext): Part {
  const spec = releases[0]?.release.spec;
  if (!spec?.observeOnly || spec.suspend || readRestore(application)) return {};
  const title = formatTitle(application);
  if (isSkipped(application)) {
    const cause = `${title} has the annotation ${SKIP_RECONCILE} on the cluster but not in Git`;
    return { blockers: [`${cause}, so Convoy would deploy it. Remove the annotation first.`] };
  }
  const [inGit, live] = [spec.convertedFrom?.argocd?.automated, readAutomated(application)];
  if (!inGit) return {};
  if (!live) {
    const cause = `Automated sync of ${title} is off on the cluster but on in Git`;
    const fix = "Enable it on the cluster, or remove spec.syncPolicy.automated in Git";
    return { blockers: [`${cause}, so Convoy would deploy it. ${fix}.`] };
  }
  const off = (["prune", "selfHeal"] as const).filter((key) => inGit[key] && !live[key]).join(" and ");
  return {
    notes: off ? [`${title} has ${off} off on the cluster but on in Git. Convoy uses the setting in Git.`] : [],
  };
}

/** Only a render shows that a source in another repository, or at a tag, has Applications. */
function listOwnRoot(application: Application, { releases }: SwitchContext): string[] {
  const hasChildren = releases.some(({ objects }) =>
    objects.some(({ group, kind }) => group === APPLICATIONS.group && kind.startsWith(APPLICATIONS.kind))
  );
  return hasChildren
    ? [
      `${
        formatTitle(application)
      } is an app of apps whose children this root Release does not read. Follow its source with another root Release (convoy bootstrap --from argocd).`,
    ]
    : [];
}

/** Whether a sync of the parent does something only after this child is healthy. */
function hasLaterWork(parent: Application, child: Member): boolean {
  const wave = findEntry(parent, child)?.syncWave ?? 0;
  return listResources(parent).some(({ syncWave = 0 }) => syncWave > wave) ||
    Boolean(parent.spec.syncPolicy?.syncOptions?.includes("PruneLast=true"));
}
