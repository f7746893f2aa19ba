/** Records a switch in the root that converts the Release, so that no commit can make or undo it. @module */
import { CHANGE_REASON } from "../../shared/api/history/mod.ts";
import { type ConvertSettings, formatOrigin, type Release, RELEASES } from "../../shared/api/mod.ts";
import { activePin } from "../../shared/api/state/mod.ts";
import { type Clock, rfc3339 } from "../../shared/base/runtime/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { parseReleaseKey } from "../../shared/hub/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient, StatusError } from "../../shared/kube/client/mod.ts";
import type { Part, Step } from "./adapter.ts";

export interface RootWriter {
  hub: KubeClient;
  clock: Clock;
  reason: string | undefined;
}

/** Returns the root whose conversion the Release is. */
export async function findFollowingRoot(hub: KubeClient, release: Release): Promise<Release | undefined> {
  const owner = release.spec.convertedFrom && getOwner(release);
  const key = owner && parseReleaseKey(owner.release);
  const root = key && await ignoreNotFound(hub.get<Release>(RELEASES, key));
  return root?.spec.render.convert ? root : undefined;
}

/** Changes `spec.render.convert`, unless the root has changed since it was read. @throws StatusError */
export async function patchConvert(
  { hub, reason }: RootWriter,
  { metadata }: Release,
  change: (settings: ConvertSettings) => object,
  dryRun = false,
): Promise<void> {
  const { spec, metadata: { resourceVersion } } = await hub.get<Release>(RELEASES, metadata);
  const body = {
    metadata: { uid: metadata.uid, resourceVersion, ...reason && { annotations: { [CHANGE_REASON]: reason } } },
    spec: { render: { convert: change(spec.render.convert!) } },
  };
  await hub.patch(RELEASES, metadata, { type: "merge", body }, { dryRun });
}

/** Plans the entry of the Release's object in `spec.render.convert.switched`. */
export async function planSwitchedEntry(
  writer: RootWriter,
  root: Release,
  release: Release,
  isSwitched: boolean,
): Promise<Part> {
  const { hub, clock } = writer;
  const origin = release.spec.convertedFrom!;
  const object = formatOrigin(origin);
  const title = `Release ${keyOf(root)}`;
  const isListed = ({ switched }: ConvertSettings): boolean =>
    switched?.some((entry) => entry.object === object && entry.time !== origin.lapsedSwitch) ?? false;
  const settings = root.spec.render.convert!;
  const hasValue = (current: Release): boolean => (current.spec.observeOnly ?? false) !== isSwitched;
  if (hasValue(release) && (settings.finished || isListed(settings) === isSwitched)) return {};
  if (settings.finished) {
    const command = `convoy switch ${root.metadata.name} --back`;
    return { blockers: [`The parents of ${object} are stopped, so its spec is out of date. Run "${command}".`] };
  }
  if (root.spec.suspend || activePin(root) || root.spec.syncPolicy === "Manual") {
    return {
      blockers: [`${title} is paused, pinned or synced manually, so it would not update Release ${keyOf(release)}.`],
    };
  }
  const change = (current: ConvertSettings): object => {
    if (isSwitched && isListed(current)) return {};
    const others = current.switched?.filter((entry) => entry.object !== object) ?? [];
    return { switched: isSwitched ? [...others, { object, time: rfc3339(clock.now()) }] : others };
  };
  try {
    await patchConvert(writer, root, change, true);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    if (error.code !== 409) return { blockers: [`${title} cannot be changed: ${error.message}`] };
  }
  let isWritten = false;
  const advance: Step["advance"] = async (signal) => {
    if (!isWritten) await patchConvert(writer, root, change);
    isWritten = true;
    // The root is read first. Once it has rendered this spec, it applies no Render of an earlier one.
    const { metadata, status } = await hub.get<Release>(RELEASES, root.metadata, { signal });
    const current = await hub.get<Release>(RELEASES, release.metadata, { signal });
    if (status?.observedGeneration === metadata.generation && hasValue(current)) return { done: true };
    return { pending: `${title} has not updated the Release; see "convoy status ${root.metadata.name}"` };
  };
  const description = isSwitched
    ? `Record in ${title} that Convoy deploys ${object}`
    : `Record in ${title} that ${object} only observes`;
  return { steps: [{ description, advance }] };
}
