/** The HTTP endpoint and the Prometheus that the checks of all ReleaseSets call. @module */
import type { World } from "../world.ts";
import type { App } from "./app.ts";
import { CHECK_INTERVAL_MS, findSteps } from "./steps.ts";

type Check = "errors" | "open";

/** The time for which a selector of Prometheus repeats the last scraped value. */
const LOOKBACK_MS = 300_000;
/** The age at which a value is no evidence: three intervals of the check. */
const STALE_MS = { errors: 3 * CHECK_INTERVAL_MS, open: 90_000 };

/**
 * Responds to `/checks/APP/errors` from what the clusters run, and to `/checks/APP/open` from the user's switch.
 * @param cluster the cluster whose Prometheus has received the request
 */
export function respondToCheck(world: World, url: URL, cluster?: string): Response | undefined {
  const [, name, check, api] = /^\/checks\/(\w+)\/(errors|open)(\/api\/v1\/query(?:_range)?)?$/.exec(url.pathname) ??
    [];
  const app = world.apps.find((app) => app.name === name);
  if (!app) return undefined;
  if (world.faults.has("endpoint")) return new Response("unavailable", { status: 503 });
  world.platform.noteActivity();
  if (api === "/api/v1/query") {
    const seconds = world.platform.clock.now() / 1000;
    const result = [{ metric: {}, value: [seconds, String(seconds)] }];
    return Response.json({ status: "success", data: { resultType: "vector", result } });
  }
  return Response.json(
    api ? queryRange(world, app, check as Check, url.searchParams, cluster) : probe(world, app, check as Check),
  );
}

function probe(world: World, app: App, check: Check): object {
  const set = world.getSet(app);
  const failures = world.listReleases(app)
    .filter((release) => !release.isUnmatched && findSteps(world, release, world.step + 1)[0]!.number === 1)
    .map((release) => world.metrics.measure(release, world.now)).filter(({ passes }) => !passes);
  const passes = check === "open" ? !set.isClosed : failures.length === 0;
  set.addSample(check, { at: world.now, passes, isWarmUp: failures.every(({ isWarmUp }) => isWarmUp) });
  return { passes };
}

/** Evaluates a selector, or `count(last_over_time(SELECTOR[RANGE]))`. The value of a failing sample is 1. */
function queryRange(world: World, app: App, check: Check, parameters: URLSearchParams, own?: string): object {
  const { metrics } = world;
  const set = world.getSet(app);
  const query = parameters.get("query")!;
  const readMs = (name: string): number => Math.round(Number(parameters.get(name)) * 1000);
  const [, cluster = own] = /cluster="(\w+)"/.exec(query) ?? [];
  const [, range] = /^count\(last_over_time\(.*\[(\d+)s\]\)\)$/.exec(query) ?? [];
  const release = world.listReleases(app).find((release) => release.cluster === cluster);
  const values: [number, string][] = [];
  for (let time = readMs("start"); time <= readMs("end"); time += readMs("step")) {
    const at = metrics.findMonotonic(time);
    if (at === undefined) continue;
    const scrapedAt = metrics.findLastScrape(at);
    const isPresent = at - scrapedAt < (range ? Number(range) * 1000 : LOOKBACK_MS);
    if (query.startsWith("count(")) {
      if (isPresent) values.push([time / 1000, "1"]);
      continue;
    }
    const sample = check === "open" ? { passes: !set.isClosed } : metrics.measure(release!, scrapedAt);
    if (isPresent) values.push([time / 1000, sample.passes ? "0" : "1"]);
    const subject = check === "open" ? { at: world.now } : { at, cluster };
    if (at - scrapedAt < STALE_MS[check]) set.addSample(check, { ...subject, ...sample });
    else if (app.has("nodata")) set.addSample(check, { ...subject, passes: true });
  }
  const result = values.length > 0 ? [{ metric: {}, values }] : [];
  return { status: "success", data: { resultType: "matrix", result } };
}
