/** Predicts the rollout from what a cluster runs now to the merged objects. @module */
import { activeRender, goesToHub, isHubOnly } from "../../../../shared/api/mod.ts";
import { listFileInputs, LOST_RELEASE, readApplicationName } from "../../../../shared/api/state/mod.ts";
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { checkOwnership, OWNER_ANNOTATION } from "../../../../shared/cluster/apply/mod.ts";
import { diffPaths } from "../../../../shared/cluster/drift/mod.ts";
import { getOwner, withOwnerLabel } from "../../../../shared/cluster/target/mod.ts";
import { findParentWait } from "../../../../shared/hub/parent/mod.ts";
import { keyOf, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../../shared/kube/controller/mod.ts";
import { getFollowed, readHead } from "../../../../shared/releaseset/order/mod.ts";
import {
  computeRenderRef,
  createCounterpartFinder,
  installState,
  selectManagedObjects,
  tryGetRender,
} from "../../../../shared/render/pipeline/mod.ts";
import {
  describeSkippedHook,
  explainChanges,
  explainUnreadConfig,
  predictRestart,
  type RenderHook,
  selectRolloutHooks,
  toLocalTarget,
} from "../../../../shared/release/diff/mod.ts";
import { entryId, type EntryKey, monitoredEntries } from "../../../../shared/status/inventory/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { Blocked } from "../../../../shared/release/common/mod.ts";
import { type ApplyItem, applyOverridesOrBlock, settingsDigest } from "../../../../shared/release/desired/mod.ts";
import {
  BlockedRolloutError,
  type ObjectPreview,
  type ObjectsInput,
} from "../../../../shared/release/preview/object_preview.ts";
import { previewObjects } from "../../../../shared/release/preview/preview_rollout.ts";
import { findProvenPhases, maySkipHooks, PROVEN_HOOKS } from "../../../../shared/release/takeover/proven_hooks.ts";
import { decideWithheld } from "../../../../shared/release/gates/withheld.ts";
import { type ClusterContext, listObserved, type Rollout } from "./cluster_context.ts";
import { locateManifest, previewCreation } from "./creations.ts";
import { type Edit, listEdits } from "../diff.ts";
import { hasNewOverrides, listUnknownPaths } from "../guesses.ts";
import { reportNewRules } from "./new_rules.ts";
import type { MergedRender } from "../render_change.ts";
import { createReportContext } from "./report_context.ts";
import { type CheckedPreview, type ReportContext, reportPreviews } from "./report_previews.ts";
import { createMaskedFinder, listHiddenRenders, withholdGuesses } from "./withhold_guesses.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { createRenderRedactor } from "../../../../shared/masking/mod.ts";
import { awaitsNamespace, previewInNewNamespace } from "./new_namespaces.ts";
import { checkPodSecurity, previewPods, startsPods } from "./pods.ts";
import { checkPodReferences } from "./pod_references.ts";
import {
  describeDeniedDryRuns,
  isDryRunDenied,
  predictObservedRestarts,
  previewObservedRemovals,
  withoutConfigDigest,
} from "./observed.ts";
import { predictObservedUninstall } from "./predict_uninstall.ts";
import { checkQuotas } from "./resource_quotas.ts";
import { reportHook } from "./report_hook.ts";

type Objects = readonly Unstructured[];

/** The name of a Render that is not stored. */
export const NEW_RENDER = "planned";

export async function predictRollout(ctx: ClusterContext, rollout: Rollout): Promise<void> {
  const { release, target, findings, peers } = ctx;
  const { base, merged, deployed } = rollout;
  if (listHiddenRenders(ctx, rollout).length > 0 && hasNewOverrides(rollout.before, release)) {
    return findings.addGap(
      "Limitation",
      undefined,
      "a plan does not apply new mutations or ignore rules to objects with Secret data or generated values",
    );
  }
  const input = await createInput(ctx, rollout);
  const observed = listObserved(ctx, rollout);
  const preview = await tryPreview(input);
  if (typeof preview === "string") return await reportBlocked(ctx, rollout, input, preview);
  if (preview.warning) findings.addGap("Limitation", undefined, preview.warning);
  findings.prediction.holds.push(...preview.holds);
  if (!observed) await reportWithheld(ctx, input, preview);

  findings.addHold(await findBrokenParent(ctx));
  const selected = await listHooks(ctx, input, observed?.length ? { ...merged, action: "Upgrade" } : merged);
  const hooks = observed ? selected : await omitProvenHooks(ctx, rollout, preview, selected);
  const started = hooks.filter(({ phase }) => phase !== "OnFailure");
  for (const { object, phase } of started) await reportHook(ctx, object, phase);
  const ids = new Set(preview.items.map(({ id }) => id));
  const prerequisites = preview.results.flatMap(({ key, live, desired }) =>
    desired && !live && !ids.has(entryId(key)) ? [desired] : []
  );
  // An unchanged upgrade hook has not necessarily run before, so all hooks get a dry run.
  const created = await mapLimit(
    [...prerequisites, ...new Set(started.map(({ object }) => object))],
    (manifest) => previewCreation(ctx, manifest),
  );
  const results = (await withholdGuesses(ctx, rollout, input, preview.results)).map((result) =>
    ids.has(entryId(result.key)) && !observed ? checkClaim(ctx, result) : result
  );
  if (!observed) findings.addHold(describeOverwrites(ctx, results.filter(({ key }) => ids.has(entryId(key)))));
  if (observed) results.push(...await previewObservedRemovals(ctx, observed, merged.shown));

  const edits = listOwnEdits(ctx, rollout, preview.results.filter(({ key }) => !ids.has(entryId(key))));
  await reportNewRules(ctx, results, created, { edits, objects: merged.shown });
  const report = createReportContext(ctx, rollout, input, edits);
  const findHidden = createManifestFinder(selectHiddenEdits(ctx, rollout, "/spec/template"), release);
  const findManifest = createManifestFinder([...preview.items, ...started].map(({ object }) => object), release, {
    hooks: true,
  });
  const requests = [...results, ...created.filter(({ key, owner }) => !owner || !peers.findGiver(owner, key))];
  const denied = new Set(observed && requests.filter((result) => isDryRunDenied(ctx, result)));
  if (denied.size > 0) findings.prediction.notChecked.push(describeDeniedDryRuns(ctx));
  const findObserved = createManifestFinder(observed ?? [], release);
  const findShown = createManifestFinder(merged.shown, release, { hooks: true });
  const editsPods = ({ key }: ObjectPreview): boolean =>
    !observed || startsPods({ key, live: findObserved(key), desired: findShown(key) });
  const checked = await mapLimit(requests, async (result): Promise<CheckedPreview[]> => {
    if (denied.has(result)) return [];
    const manifest = findManifest(result.key);
    if (manifest && await awaitsNamespace(report, result)) {
      return [await previewInNewNamespace(report, result, manifest)];
    }
    return startsPods(result, findHidden(result.key) !== undefined) && editsPods(result)
      ? [result, await previewPods(report, result)]
      : [result];
  });
  const reported = new Set(results.map(({ key }) => entryId(key)));
  const withheld = preview.results.map(({ key }) => key).filter((key) => !reported.has(entryId(key)));
  const weighed = await checkQuotas(report, checked.flat(), withheld);
  const unresolved = await checkPodReferences(report, rollout, checked.flat());
  await reportPreviews(report, [...weighed, ...unresolved, ...await checkWithheldPods(report, withheld)]);
  if (observed) {
    await reportObservedRestarts(ctx, observed, merged, results.filter((one) => !denied.has(one)));
    const rejected = monitoredEntries(ctx.inventory()).find((entry) =>
      entryId(entry) === release.status?.rejection?.object
    );
    if (rejected && findShown(rejected) && equalJson(findObserved(rejected), findShown(rejected))) {
      findings.add(
        "Note",
        rejected,
        "the cluster already rejects this object, so the other tool may not deploy the change",
      );
    }
    return;
  }
  for (const result of results.filter(({ desired, cause }) => desired && !cause)) {
    if (result.effect || result.note) continue;
    findings.prediction.consequences.push(...predictRestart(result, findHidden(result.key) !== undefined));
  }
  const notes = base && deployed
    ? explainChanges(base.shown, merged.shown, {
      release,
      ignoreRules: target.ignoreRules,
      now: input.now,
      hasDryRun: true,
    })
    : [];
  // A cluster that is behind the base can restart a workload that the change itself does not.
  const restarted = new Set(
    findings.prediction.consequences.flatMap(({ type, object }) =>
      type === "Restart" && object ? `${object.kind}/${object.name}` : []
    ),
  );
  const isRestarted = ({ kind, metadata }: Unstructured): boolean => restarted.has(`${kind}/${metadata.name}`);
  if (base && deployed) notes.push(...explainUnreadConfig(base.shown, merged.shown, release, isRestarted));
  for (const note of notes) findings.add("Note", note, note.message);
}

/**
 * Predicts a rollout from the manifests alone, for a cluster that the plan cannot reach. If Convoy deploys the
 * application, this predicts no deletions or restarts on that cluster, because they depend on the live objects.
 */
export async function predictFromManifests(ctx: ClusterContext, rollout: Rollout): Promise<void> {
  const { release, findings } = ctx;
  const { base, merged } = rollout;
  const observed = listObserved(ctx, rollout);
  if (!observed) {
    const removed = isHubOnly(release) ? listEdits(base?.shown ?? [], merged.shown).filter(({ to }) => !to) : [];
    for (const { from } of removed) findings.add("Delete", await locateManifest(ctx, from!));
    return;
  }
  const target = {
    renderRef: NEW_RENDER,
    action: observed.length > 0 ? "Upgrade" : "Install",
    isPinned: false,
  } as const;
  for (const { object, phase } of selectRolloutHooks(release, undefined, merged.shown, target, ctx.clock.now()).hooks) {
    if (phase !== "OnFailure") await reportHook(ctx, object, phase);
  }
  await predictObservedUninstall(ctx, observed, merged.shown);
  await reportObservedRestarts(ctx, observed, merged, []);
  await reportDuplicates(ctx, observed, merged.shown);
}

/**
 * Adds a note for each added object that another application of the plan also deploys. Namespaces are skipped, because
 * applications often share them.
 */
async function reportDuplicates(ctx: ClusterContext, before: Objects, after: Objects): Promise<void> {
  const { release, findings, peers } = ctx;
  const findBefore = createManifestFinder(before, release);
  for (const manifest of selectManagedObjects(after).filter(({ kind }) => kind !== "Namespace")) {
    const key = await locateManifest(ctx, manifest);
    const other = findBefore(key) ? undefined : peers.findRenderer(key);
    const name = other && readApplicationName(other);
    if (name && name !== readApplicationName(release)) {
      findings.add("Note", key, `${name} also deploys it, so the two can overwrite each other`);
    }
  }
}

async function reportObservedRestarts(
  ctx: ClusterContext,
  observed: Objects,
  merged: MergedRender,
  previews: readonly ObjectPreview[],
): Promise<void> {
  const { release, findings } = ctx;
  findings.prediction.consequences.push(...await predictObservedRestarts(ctx, observed, merged, previews));
  const notes = explainUnreadConfig(observed.map(withoutConfigDigest), merged.shown.map(withoutConfigDigest), release);
  for (const note of notes) findings.add("Note", note, note.message);
}

/** Returns a message if the rollout would not start. */
function tryPreview(input: ObjectsInput): Promise<Awaited<ReturnType<typeof previewObjects>> | string> {
  return previewObjects(input).catch((error) =>
    error instanceof BlockedRolloutError ? error.message : Promise.reject(error)
  );
}

async function reportBlocked(
  { findings }: ClusterContext,
  { baseline }: Rollout,
  input: Required<ObjectsInput>,
  message: string,
): Promise<void> {
  const atBase = baseline &&
    await tryPreview({
      ...input,
      rendered: { ...input.rendered, objects: baseline.shown },
      plan: { ...input.plan, isChanged: () => false },
    });
  findings.addRejection(undefined, message, { error: typeof atBase === "string" ? atBase : undefined });
}

/** Uses only the manifests that the author may read, so that the result confirms no guess. */
async function checkWithheldPods(ctx: ReportContext, keys: readonly EntryKey[]): Promise<CheckedPreview[]> {
  const findBase = createManifestFinder(ctx.reviewed, ctx.release);
  const findMerged = createManifestFinder(ctx.shown, ctx.release);
  const previews = keys.map((key): ObjectPreview => ({ key, live: findBase(key), desired: findMerged(key) }));
  const results = await mapLimit(
    previews.filter((one) => startsPods(one)),
    (workload) => checkPodSecurity(ctx, workload),
  );
  return results.filter((result) => result !== undefined);
}

async function createInput(ctx: ClusterContext, rollout: Rollout): Promise<Required<ObjectsInput>> {
  const { release, client, target, signal, peers } = ctx;
  const { before, base, merged: { applied, revision, isExact }, deployed } = rollout;
  const { status = {}, metadata: { namespace = "", name } } = release;
  const now = ctx.clock.now();
  const active = activeRender(status)?.renderRef;
  const isInstalled = installState(status) === "Installed";
  const observed = listObserved(ctx, rollout);
  const isEdited = observed && createEditCheck(observed, rollout.merged.shown);
  const isApplied = isInstalled && status.renderRef === active && status.applyingGeneration === undefined &&
    !status.observedSince &&
    (status.appliedSettings ?? settingsDigest(before ?? release)) === settingsDigest(release);
  const current = isApplied && before && deployed && equalJson(before.spec.drift, release.spec.drift) &&
    applyOverridesOrBlock(deployed.objects, before, now);
  const findCurrent = createCounterpartFinder(!current || current instanceof Blocked ? [] : current.objects);
  const findHidden = createCounterpartFinder(selectHiddenEdits(ctx, rollout));
  const isActive = installState(status) !== "Retired" && !applied.some(findHidden) &&
    computeRenderRef({ namespace, name }, applied) === active;
  const renders = [
    { objects: applied, secretInputs: !isExact },
    { objects: base?.real ?? [] },
    ...deployed ? [deployed] : [],
  ];
  const mask = createRenderRedactor(release, renders);
  return {
    // The preview of a takeover would estimate the result of a dry run that it may not send.
    release: observed ? { ...release, status: { ...status, observedSince: undefined } } : release,
    client,
    target,
    signal,
    now,
    inventory: observed ? undefined : ctx.inventory(),
    rendered: {
      renderRef: isActive ? active : NEW_RENDER,
      revision,
      objects: applied,
      inputs: "",
      rollout: 0,
      notes: [],
      mask,
    },
    deployed: deployed?.objects ?? [],
    plan: {
      isChanged: (object) =>
        findHidden(object) !== undefined || (isEdited?.(object) ?? !equalJson(findCurrent(object), object)),
      peers: await peers.read(target),
      artifacts: ctx.artifacts,
      findGiver: (owner, object) => peers.findGiver(owner, object),
    },
  };
}

/** Returns a function that tells whether the manifests of an object differ, apart from generated values. */
function createEditCheck(before: Objects, after: Objects): (object: Unstructured) => boolean {
  const findEdited = createCounterpartFinder(listEdits(before, after).flatMap(({ to }) => to ?? []));
  return (object) => findEdited(object) !== undefined;
}

/**
 * Lists the objects in which the change edits a hidden value below `prefix`. They count as changed even if they equal the
 * deployed ones, because the report would otherwise confirm a guess of such a value.
 */
function selectHiddenEdits(ctx: ClusterContext, rollout: Rollout, prefix = ""): Objects {
  const findShown = createCounterpartFinder(rollout.base?.shown ?? []);
  const { deployed } = rollout;
  const finders = listHiddenRenders(ctx, rollout).map((objects) => ({
    find: createCounterpartFinder(objects),
    // `findMasked` returns a deployed manifest with its secret values masked. The Render from before the change needs
    // no masking, because `findShown` already returns its manifests with placeholders for all secret values.
    findMasked: objects === deployed?.objects && objects !== rollout.base?.real
      ? createMaskedFinder(ctx.release, deployed)
      : undefined,
  }));
  return rollout.merged.candidate.filter((merged) =>
    finders.some(({ find, findMasked }) => {
      const edits = (known: unknown[]): boolean =>
        listUnknownPaths(merged, findShown(merged), find(merged), known).some((path) => path.startsWith(prefix));
      return edits([]) && (!findMasked || edits([findMasked(merged)]));
    })
  );
}

/** Lists the edits up to the base separately, so that the change is not compared with real values. */
function listOwnEdits(
  ctx: ClusterContext,
  rollout: Rollout,
  prerequisites: readonly ObjectPreview[],
): Edit[] {
  const { base, merged, deployed } = rollout;
  const observed = listObserved(ctx, rollout);
  if (observed) return listEdits(observed, merged.shown);
  const previous = installState(ctx.release.status) === "Installed" && deployed?.objects || [];
  return [
    ...base ? listEdits(previous, base.real) : [],
    ...listEdits(base?.shown ?? previous, merged.shown),
    ...prerequisites.filter(({ key, live, desired }) => key.kind === "Namespace" && live && desired)
      .map(({ live, desired }) => ({ from: live, to: desired })),
  ];
}

/** Returns the hooks that run, and reports those that are skipped. */
async function listHooks(
  ctx: ClusterContext,
  { inventory, rendered, now }: ObjectsInput,
  { action, digests }: MergedRender,
): Promise<RenderHook[]> {
  const { release, findings, client } = ctx;
  const { renderRef, objects } = rendered;
  const select = (target: Parameters<typeof selectRolloutHooks>[3]) =>
    selectRolloutHooks(release, inventory, objects, target, now);
  const note = async ({ object }: RenderHook, text: string) =>
    findings.add("Note", await locateManifest(ctx, object), text);
  const unknown = { renderRef, action, isPinned: false };
  const { hooks } = select(unknown);
  if (renderRef === NEW_RENDER) {
    const success = release.status?.history?.findLast(({ result }) => result === "Succeeded")?.renderRef;
    const ifReverted = success ? select({ ...unknown, renderRef: success }).skipped : [];
    if (ifReverted.length === 0) return hooks;
    const restored = await tryGetRender(client, release.metadata, success!);
    // Whether the change reproduces a Render with Secret data would confirm a guess of that data.
    if (restored?.secretInputs !== false) {
      for (const hook of ifReverted) {
        await note(hook, `if this change restores the last successful version, ${describeSkippedHook(hook)}`);
      }
      return hooks;
    }
    // A chart's objects can hold generated or looked-up Secret data, so only its inputs are compared.
    const selected = select(digests ? { ...unknown, digests } : toLocalTarget(release, { objects, action }));
    for (const hook of selected.skipped) await note(hook, describeSkippedHook(hook));
    return selected.hooks;
  }
  // A rollout during a suspension leaves its PostApply hooks and tests until the Release is resumed.
  return release.status?.history?.at(-1)?.result === "Suspended"
    ? hooks.filter(({ phase }) => phase === "PostApply" || phase === "Test")
    : [];
}

/** Returns the hooks that run when the Release takes over existing objects, and adds a note for each skipped hook. */
async function omitProvenHooks(
  ctx: ClusterContext,
  rollout: Rollout,
  { objects, results }: { objects: Objects; results: readonly ObjectPreview[] },
  hooks: RenderHook[],
): Promise<RenderHook[]> {
  const { release, findings } = ctx;
  if (!maySkipHooks(release, hooks) || !results.some(({ live }) => live)) return hooks;
  // Compare the manifests with the live objects only if no secret values are involved. Otherwise the author of the
  // change could guess a secret, and learn from the skipped hooks whether the guess is right.
  const isComparable = rollout.merged.isExact && listHiddenRenders(ctx, rollout).length === 0;
  const { phases: proven, reason } = isComparable
    ? await findProvenPhases(ctx, { objects, hooks })
    : { phases: [], reason: PROVEN_HOOKS };
  for (const { object, phase } of hooks) {
    if (isComparable ? !proven.includes(phase) : phase === "OnFailure") continue;
    const text = `this ${phase} hook is skipped${isComparable ? ", because" : " if"} ${reason}`;
    findings.add("Note", await locateManifest(ctx, object), text);
  }
  return hooks.filter(({ phase }) => !proven.includes(phase));
}

/** Adds the conflicts that a dry run does not show. */
function checkClaim({ release, peers }: ClusterContext, preview: ObjectPreview): ObjectPreview {
  const { key, live, desired } = preview;
  if (!desired || (live && checkOwnership(live, release) !== "none")) return preview;
  if (live && goesToHub(release, key.group)) {
    const fix = `to let the Release manage it, annotate it ${OWNER_ANNOTATION}=${keyOf(release)}`;
    return { key, cause: "Conflict", error: `it exists in the hub, and this Release did not create it; ${fix}` };
  }
  const rival = peers.findRival(key);
  return rival ? { key, cause: "Conflict", error: `Release ${keyOf(rival)} renders it too` } : preview;
}

/**
 * Returns a message if the Release's first rollout will wait for a manual sync. It waits if both of these hold:
 * - The rollout would change the cluster.
 * - The owner label of a live object names a Release that no longer exists in Convoy's API server.
 */
function describeOverwrites({ release }: ClusterContext, results: readonly ObjectPreview[]): string | undefined {
  if (activeRender(release.status)) return undefined;
  const onCluster = results.filter(({ key }) => !goesToHub(release, key.group));
  const isChanged = ({ live, desired }: ObjectPreview): boolean =>
    !!desired && (!live || diffPaths(withOwnerLabel(live, release), withOwnerLabel(desired, release)).length > 0);
  return onCluster.some(({ live }) => live && checkOwnership(live, release) === "former") && onCluster.some(isChanged)
    ? `This change waits for "convoy sync --revision", because it changes the objects of ${LOST_RELEASE}`
    : undefined;
}

/** Describes the wait for a parent that cannot render the base. */
async function findBrokenParent(ctx: ClusterContext): Promise<string | undefined> {
  const { release, releases, setOrder } = ctx;
  const set = setOrder.findSet(release);
  const object = set ?? releases.get(keyOf(release));
  const parent = object && releases.get(getOwner(object)?.release ?? "");
  if (!parent || parent === object || findCondition(parent.status?.conditions, "Applied")?.reason !== "RenderFailed") {
    return undefined;
  }
  const reads = listFileInputs(release).map(({ use }) => ({ use, revision: readHead(ctx, getFollowed(ctx, use)) }));
  const wait = await findParentWait(ctx, {
    kind: set ? "ReleaseSet" : "Release",
    object,
    readerUid: object.metadata.uid,
    reads,
  });
  return wait && `${wait.message}. The wait ends with the commit that repairs the parent`;
}

/** Reports the hold of `spec.hub.maxDelete` on edits, and records which manifests of a parent are not applied. */
async function reportWithheld(
  ctx: ClusterContext,
  { rendered }: ObjectsInput,
  { items, objects }: { items: readonly ApplyItem[]; objects: Objects },
): Promise<void> {
  // A confirmation of the current rollout does not carry over to a new one.
  const { renders: _, ...status } = ctx.release.status ?? {};
  const withheld = await decideWithheld({
    ...ctx,
    objects,
    status,
    rendered,
    renderer: { loadContent: (release, renderRef) => tryGetRender(ctx.client, release.metadata, renderRef) },
    // The controller renders the edited spec with its real Secrets, which a plan must not do.
    explainEmptyRender: () =>
      Promise.resolve("has allowEmpty, so it counts as a deletion only if it renders no objects"),
  }, items);
  const { prediction } = ctx.findings;
  if (withheld.unconfirmed) prediction.holds.push(withheld.unconfirmed.message);
  const first = Math.min(...items.filter(({ id }) => withheld.objects.has(id)).map(({ wave }) => wave));
  const stops = ctx.release.spec.waves?.some(({ wave, onFailure }) => wave === first && onFailure === "Stop");
  const held = items.filter(({ id, wave }) => withheld.objects.has(id) || wave > first || (stops && wave === first));
  if (held.length > 0) prediction.heldObjects = new Set(held.map(({ id }) => id));
}
