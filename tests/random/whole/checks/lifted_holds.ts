/** A plan shows the waiting revision that its change lets through, and claims that of no other change. @module */
import type { PlannedRelease, PlanReport } from "../../../../shared/api/plan/report.ts";
import type { Draft } from "../model/app.ts";
import { renderDraft } from "../model/expected.ts";
import type { ReleaseModel } from "../model/release.ts";
import type { World } from "../world.ts";

export function isUnblocked(planned: PlannedRelease | undefined): boolean {
  return planned?.consequences.some(({ type }) => type === "Unblock") ?? false;
}

export function checkLiftedHold(world: World, report: PlanReport, draft: Draft, release: ReleaseModel): void {
  const { app, name, live } = release;
  const planned = report.releases.find((planned) => planned.name === name);
  const fail = (message: string): void =>
    world.report({ rule: "plan/unblock", message: `${name} ${message}: ${JSON.stringify(planned)}`, release });
  const merged = draft.contents.get(app)?.settings ?? app.currentSettings;
  const isLifted = (["isManual", "isPaused"] as const).some((hold) => app.currentSettings[hold] && !merged[hold]);
  if (!isLifted) {
    if (isUnblocked(planned)) fail("loses no hold, but the plan has");
    return;
  }
  const waiting = renderDraft(app, draft, release.cluster)?.["web"];
  if (!waiting || waiting === live.objects["web"] || !isCertainlyWaiting(world, release)) return;
  if (!isUnblocked(planned)) return fail(`gets the waiting ${waiting}, but the plan has`);
  const image = waiting.split(" ")[0]!;
  const isNewImage = image !== live.objects["web"]!.split(" ")[0];
  // With Secret data, a plan knows the waiting images only if a controller has rendered them.
  if (isNewImage && !app.has("secret") && !planned!.consequences.some(({ message }) => message?.endsWith(image))) {
    fail(`gets the image ${image}, but the plan has`);
  }
  world.count("unblocked rollouts verified");
}

/** Whether the hold is in force, the last rollout has ended, and no approval or pin is left to wait for. */
function isCertainlyWaiting(world: World, release: ReleaseModel): boolean {
  const { app } = release;
  const stored = world.readRelease(release);
  if (release.isHeld || !release.live.objects["web"] || !world.isCalm(120_000)) return false;
  if (stored?.status?.history?.at(-1)?.result !== "Succeeded" || app.head.value.defect) return false;
  if (!app.has("set")) return stored.spec.syncPolicy === "Manual";
  const { pausedStep, pins } = world.getSet(app);
  return pausedStep !== undefined && pins.size === 0 && !app.has("follow") && !app.has("approval");
}
