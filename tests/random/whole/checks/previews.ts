/** A preview changes nothing, and shows what is then applied. @module */
import { CONFIG_MAPS } from "../../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../../shared/kube/client/mod.ts";
import { DEPLOYMENTS } from "../model/cluster_reader.ts";
import { TARGET_NAMESPACE } from "../model/fixtures.ts";
import { PATCH_NAMES, type ReleaseModel } from "../model/release.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";

const OBJECTS = { config: CONFIG_MAPS, extra: CONFIG_MAPS, web: DEPLOYMENTS };
export const ROLLOUT_MS = 15_000;

/** The lines `OBJECT KEY: VALUE` that a rollout must leave, for all values that end in a token. */
export type Preview = { command: string; lines: string[]; expiries: number } | undefined;

async function readLines(world: World, { app, cluster }: ReleaseModel): Promise<string[]> {
  const { client } = world.platform.clusters[cluster]!;
  const lines = Object.entries(OBJECTS).map(async ([suffix, resource]) => {
    const key = { namespace: TARGET_NAMESPACE, name: `${app.name}-${suffix}` };
    const { data, spec } = await ignoreNotFound(client.get(resource, key)) as Record<string, unknown> | undefined ?? {};
    return [...JSON.stringify([data, spec]).matchAll(/"(\w+)":"?([\w:]+)/g)].flatMap(([, name, value]) =>
      formatLine(suffix, name!, value!)
    );
  });
  return (await Promise.all(lines)).flat();
}

function formatLine(suffix: string, name: string, value: string): string[] {
  const isCompared = name === "replicas" || name !== "apiVersion" && /(^|:)(v\d+|broken|drifted)$/.test(value);
  return isCompared && suffix in OBJECTS ? [`${suffix} ${name}: ${value}`] : [];
}

function applyDiff(before: readonly string[], diff: string): string[] {
  const lines = [...before];
  let suffix = "";
  for (const line of diff.split("\n")) {
    suffix = /^(?:---|\+\+\+) \S+\/\w+-(\w+)/.exec(line)?.[1] ?? suffix;
    const [, sign, name, value] = /^([-+])[ -]*(\w+): ["']?([\w:]+)["']?$/.exec(line) ?? [];
    // A live value that no Render has may come from a Secret, so the diff hides it.
    const hidden = lines.indexOf(`${suffix} ${/^- +(\w+): '\*{3} \(before\)'$/.exec(line)?.[1]}: drifted`);
    if (hidden >= 0) lines.splice(hidden, 1);
    for (const changed of sign ? formatLine(suffix, name!, value!) : []) {
      if (sign === "+") lines.push(changed);
      else if (lines.includes(changed)) lines.splice(lines.indexOf(changed), 1);
      else lines.push(`${changed} is removed, but was not there`);
    }
  }
  return lines;
}

/** Returns what the command predicts, unless it has failed or could not read the cluster. */
export async function runPreview(
  world: World,
  release: ReleaseModel,
  [command, ...flags]: readonly string[],
  target = release.name,
): Promise<Preview> {
  const { now } = world;
  const writes = world.writes.length;
  const before = await readLines(world, release);
  const { code, out, err } = await world.run([command!, target, "--namespace", release.app.namespace, ...flags]);
  // In real time, the controllers continue during the command.
  if (world.writes.length !== writes && world.now === now) {
    world.report({
      rule: "command/preview/write",
      message: `convoy ${command} ${flags.join(" ")} has changed something`,
      release,
    });
  }
  if (
    world.writes.length !== writes || code > (command === "diff" ? 1 : 0) ||
    /instead|incomplete|not shown|no preview/i.test(err)
  ) {
    return undefined;
  }
  if (PATCH_NAMES.some((name) => release.requests[name]?.hasExpired)) return undefined;
  // An approval writes its report to standard error.
  return { command: command!, lines: applyDiff(before, command === "approve" ? err : out), expiries: release.expiries };
}

/** Compares the prediction with the cluster if the Render is rolled out soon. */
export async function checkPreview(
  world: World,
  release: ReleaseModel,
  preview: Preview,
  renderRef: string | undefined,
): Promise<void> {
  const isRolledOut = (): boolean => {
    const stored = world.readRelease(release);
    const current = listTrueConditions(stored);
    return stored?.status?.renderRef === renderRef && current.includes("Applied") &&
      current.includes("RolloutSucceeded");
  };
  if (!preview || !await world.runUntil(isRolledOut, ROLLOUT_MS) || preview.expiries !== release.expiries) return;
  // A diff cannot foresee that another Release holds a prune.
  const isHeld = JSON.stringify(world.readRelease(release)!.status!.conditions).includes("not pruned");
  const format = (lines: string[]): string =>
    lines.filter((line) => !isHeld || !line.startsWith("extra"))
      .filter((line) => !release.app.has("scaled") || !line.startsWith("web replicas")).sort().join(", ");
  const predicted = format(preview.lines);
  const actual = format(await readLines(world, release));
  if (predicted === actual) return;
  const message = `convoy ${preview.command} ${release.name} predicted {${predicted}}, but the cluster has {${actual}}`;
  world.report({ rule: "command/preview", message, release });
}
