/** The HTTP endpoint that the checks of all ReleaseSets call. @module */
import type { World } from "../world.ts";
import { findSteps } from "./steps.ts";

/** Responds to `/checks/APP/errors` from what the canaries run, and to `/checks/APP/open` from the user's switch. */
export function respondToCheck(world: World, path: string): Response | undefined {
  const [, name, check] = /^\/checks\/(\w+)\/(errors|open)$/.exec(path) ?? [];
  const app = world.apps.find((app) => app.name === name);
  if (!app) return undefined;
  if (world.faults.has("endpoint")) return new Response("unavailable", { status: 503 });
  const set = world.getSet(app);
  const faulty = app.revisions.filter(({ value }) => value.defect === "errors").map(({ value }) => value.own);
  const hasErrors = world.listReleases(app).some((release) =>
    !release.isUnmatched && findSteps(world, release, world.step + 1)[0]!.number === 1 &&
    faulty.some((own) => release.live.objects["web"]?.endsWith(` ${own}`))
  );
  const passes = check === "open" ? !set.isClosed : !hasErrors;
  set.samples[check as "errors" | "open"].push({ at: world.now, passes });
  world.platform.noteActivity();
  return Response.json({ passes });
}
