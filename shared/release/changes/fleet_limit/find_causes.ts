/** Separates the changes that can uninstall a Release from those that a parent may apply without a confirmation. @module */
import { keyOf } from "../../../kube/client/mod.ts";
import { type HubChange, HubChanges } from "../../../releaseset/resolve/mod.ts";
import { findUninstalls, type PredictedChanges, type Subjects, type UninstallContext } from "./find_uninstalls.ts";
import type { Uninstall } from "./set_effect.ts";

/** Returns the changes without which the others uninstall nothing, each with what it would uninstall. */
export async function findCauses(
  ctx: UninstallContext,
  { changes, releases, sets }: PredictedChanges,
): Promise<Map<HubChange, Uninstall[]>> {
  const inputs = changes.list().filter(({ kind }) => kind !== "Release" && kind !== "ReleaseSet");
  const subjects = [
    ...sets.map((set) => ({ own: changes.get("ReleaseSet", set.key), releases: [], sets: [set] })),
    ...releases.map((release) => ({ own: changes.get("Release", keyOf(release)), releases: [release], sets: [] })),
  ];
  const causes = new Map<HubChange, Uninstall[]>();
  const countInputs = (): number => inputs.filter((change) => causes.has(change)).length;
  let known: number;
  // An edit can be harmless only together with an input that is withheld for another subject, so all are checked again.
  do {
    known = countInputs();
    for (const subject of subjects) {
      for (;;) {
        const candidates = [...subject.own ? [subject.own] : [], ...inputs].filter((change) => !causes.has(change));
        const found = await findFirstCause(ctx, subject, candidates);
        if (!found) break;
        causes.set(...found);
      }
    }
  } while (countInputs() > known);
  return causes;
}

/** If the changes together uninstall something, returns the first one that does so together with those before it. */
async function findFirstCause(
  ctx: UninstallContext,
  subject: Subjects,
  candidates: readonly HubChange[],
): Promise<[HubChange, Uninstall[]] | undefined> {
  const compare = async (count: number): Promise<Uninstall[]> => {
    const changes = new HubChanges();
    for (const change of candidates.slice(0, count)) changes.add(change);
    return (await findUninstalls(ctx, subject, changes)).uninstalls;
  };
  const all = candidates.length > 0 ? await compare(candidates.length) : [];
  if (all.length === 0) return undefined;
  for (let count = 1; count < candidates.length; count++) {
    const uninstalls = await compare(count);
    if (uninstalls.length > 0) return [candidates[count - 1]!, uninstalls];
  }
  return [candidates.at(-1)!, all];
}
