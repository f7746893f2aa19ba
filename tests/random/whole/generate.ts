/** Chooses the applications and the steps of a seed. @module */
import type { Random } from "../history/random.ts";
import { ACTIONS } from "./actions/mod.ts";
import type { SET_TRAITS, Trait } from "./model/app.ts";
import type { ReleaseModel } from "./model/release.ts";
import { FEATURES, shuffle } from "./pairs.ts";
import { parseScript, type Script } from "./script.ts";
import type { World } from "./world.ts";

const SLEEP_SECONDS = [0, 0, 0, 1, 1, 3, 3, 8, 18, 18, 40];
/** The probability of each independent trait. */
const CHANCES: Partial<Record<Trait, number>> = {
  configmap: 0.3,
  sibling: 0.12,
  generated: 0.1,
  secret: 0.3,
  unverified: 0.15,
  hook: 0.35,
  tested: 0.1,
  tagged: 0.2,
  keep: 0.1,
  orphan: 0.1,
  manual: 0.2,
  observe: 0.05,
  scaled: 0.15,
  reloads: 0.2,
  correct: 0.25,
  remediate: 0.15,
  depends: 0.4,
  wave: 0.25,
  c2: 0.25,
  annex: 0.1,
  previews: 0.06,
  prefiltered: 0.03,
  limited: 0.2,
  crowded: 0.05,
  traced: 0.3,
  password: 0.08,
  twin: 0.12,
  relay: 0.06,
  neighbor: 0.2,
  followed: 0.1,
  shaped: 0.08,
  stored: 0.1,
};

const SET_CHANCES: Record<typeof SET_TRAITS[number], number> = {
  approval: 0.4,
  parallel: 0.1,
  item: 0.04,
  three: 0.2,
  staged: 0.15,
  implicit: 0.2,
  upto: 0.15,
  soak: 0.3,
  checked: 0.25,
  gated: 0.15,
  window: 0.08,
  stepwindow: 0.08,
  queue: 0.45,
  rollback: 0.3,
  continue: 0.12,
  serial: 0.25,
  follow: 0.06,
  half: 0.2,
  prometheus: 0.3,
  proxied: 0.25,
  nodata: 0.25,
  delayed: 0.35,
  tolerant: 0.35,
  zoned: 0.5,
  labeled: 0.25,
  where: 0.2,
  vars: 0.2,
  mapped: 0.2,
  listed: 0.04,
  filed: 0.05,
  retain: 0.15,
  guarded: 0.2,
  folders: 0.25,
  late: 0.08,
  settling: 0.4,
};

/** Half of the seeds take most steps from one of these lists, which makes long interactions of few features likely. */
const THEMES = [
  ["pause", "kill", "sync", "sync", "manual", "manual", "commit", "option", "unpause", "review"],
  ["network", "network", "delete", "create", "retire", "resume", "commit", "sync"],
  ["pin", "rollback", "unpin", "mutate", "preview", "review", "commit", "commit", "clock", "kill", "freeze"],
  ["plan", "plan", "plan", "plan", "pause", "mutate", "drift", "network", "configmap", "secret", "grant", "confirm"],
];

const SET_THEMES = [
  ["commit", "commit", "pause", "pin", "rollback", "mutate", "suspend", "pausecluster", "relabel", "narrow", "approve"],
  ["commit", "commit", "pinstep", "rollbackset", "unpinstep", "skip", "approve", "waitset", "syncset", "freeze"],
  ["commit", "commit", "configmap", "secret", "option", "crash", "drift", "kill", "network", "clock", "approve"],
  ["commit", "commit", "quota", "quota", "narrow", "narrow", "relabel", "relabel", "approve", "waitset", "plan"],
  ["commit", "stream", "fail", "review", "reviewset", "approve", "waitset", "rollbackset", "endpoint", "close"],
  ["commit", "commit", "layout", "layout", "narrow", "approve", "pinstep", "spike", "gap", "configmap", "option"],
  ["commit", "commit", "promote", "repair", "override", "edit", "block", "drop", "rollbackset", "pauseset", "undo"],
  ["plan", "plan", "plan", "plan", "approve", "pinstep", "pauseset", "narrow", "configmap", "option", "freeze"],
];

const ROOT_THEME = [
  "commit",
  "commit",
  "commit",
  "option",
  "waitroot",
  "waitroot",
  "wait",
  "kill",
  "rollback",
  "approve",
];

const PREVIEW_THEME = ["open", "open", "push", "label", "closepull", "host", "kill", "network", "backup", "restore"];

export interface Limits {
  /** The number of actions of a seed. @default 14 */
  actions?: number;
  /** The longest time between two actions. @default no limit */
  maxSleepSeconds?: number;
}

function chooseTraits(random: Random, chances: Partial<Record<Trait, number>>): string[] {
  return Object.entries(chances).filter(([, chance]) => random.chance(chance)).map(([trait]) => trait);
}

export function generateApps(random: Random): Script {
  const shared = random.pick([[], [], [], ["child"], ["tenant"]]);
  const hasSets = random.chance(0.45);
  return ["a", "b", "c"].slice(0, random.pick(hasSets ? [1, 1, 2, 2] : [1, 2, 2, 2, 3])).map((name, index) => [
    "app",
    name,
    ...random.pick([[], [], [], [], [], [], [], ["chart"], ["values"], ["oci"]]),
    ...random.pick([[], ["kustomize"], ["helm"], ["jsonnet"]]),
    ...chooseTraits(random, CHANCES),
    ...hasSets && (index === 0 || random.chance(0.5)) ? ["set", ...chooseTraits(random, SET_CHANCES)] : [],
    ...random.chance(0.85) ? shared : [],
  ]);
}

/** Returns the Releases whose name, application or cluster is among the arguments, or else all. */
function listConcerned({ releases }: World, args: readonly string[]): ReleaseModel[] {
  const words = args.map((word) => word.split(":")[0]);
  const named = releases.filter(({ name, app, cluster }) =>
    [name, app.name, cluster].some((word) => words.includes(word))
  );
  return named.length > 0 ? named : releases;
}

function chooseTheme({ apps, gitHost }: World, random: Random): string[] | undefined {
  if (gitHost) return PREVIEW_THEME;
  if (apps.some((app) => app.has("child")) && random.chance(0.35)) return ROOT_THEME;
  if (apps.some((app) => app.has("set")) && random.chance(0.7)) return random.pick(SET_THEMES);
  return random.chance(0.5) ? random.pick(THEMES) : undefined;
}

/** Each choice depends on the state that the previous steps have produced. */
export function* generateSteps(
  world: World,
  random: Random,
  { actions = 14, maxSleepSeconds = Infinity }: Limits,
): Iterable<string[]> {
  const groups = [...new Set(Object.values(ACTIONS).map(({ group }) => group))];
  const enabled = groups.filter((group) => !group || random.chance(group === "restore" ? 0.15 : 0.35));
  const names = Object.entries(ACTIONS).filter(([, { group }]) => enabled.includes(group))
    .flatMap(([name, { weight }]) => Array<string>(weight).fill(name));
  const hasSoak = world.apps.some((app) => app.has("soak") || app.has("settling"));
  const chosen = chooseTheme(world, random);
  const theme = chosen ? [...chosen, ...world.apps.some((app) => app.has("tagged")) ? ["tag", "tag"] : []] : names;
  if (random.chance(0.9)) {
    yield ["sleep", String(Math.min(hasSoak ? 70 : world.has("set") ? 30 : 18, Math.max(18, maxSleepSeconds)))];
  }
  let follower: string | undefined;
  let focus = world.releases;
  for (let done = 0; done < actions;) {
    const name = follower ?? random.pick(random.chance(0.6) ? theme : names);
    const { choose, followers } = ACTIONS[name]!;
    const args = choose(world, random, focus);
    follower = args && followers && random.chance(0.6) ? random.pick(followers) : undefined;
    focus = follower ? listConcerned(world, args!) : world.releases;
    if (!args) continue;
    done++;
    yield [name, ...args];
    if (!follower && world.expectations.length > 0 && random.chance(0.7)) yield ["await"];
    const seconds = Math.min(random.pick(follower ? SLEEP_SECONDS.slice(0, -3) : SLEEP_SECONDS), maxSleepSeconds);
    if (seconds > 0) yield ["sleep", String(seconds)];
  }
}

/** Declares the set `a` with the traits of the features, and with some that exclude none of them. */
export function generateFeatureApp(random: Random, features: readonly string[]): Script {
  const others = chooseTraits(random, { helm: 0.15, hook: 0.15, correct: 0.2, upto: 0.3, serial: 0.2, settling: 0.3 });
  return [["app", "a", "set", ...new Set([...features.flatMap((name) => FEATURES[name]!.traits ?? []), ...others])]];
}

/** Uses each feature once, in a random order, on a set that has rolled out two versions. */
export function* generateFeatureSteps(world: World, random: Random, features: readonly string[]): Iterable<string[]> {
  const shuffled = shuffle(random, features).map((name) => FEATURES[name]!)
    .sort((a, b) => Number(b.isFirst ?? false) - Number(a.isFirst ?? false));
  yield* [["promote", "a"], ["commit", "a:own"], ["promote", "a"]];
  for (const scripts of shuffled.map(({ scripts }) => scripts).filter((scripts) => scripts !== undefined)) {
    for (const [name, ...given] of parseScript(random.pick(scripts))) {
      const args = given.length > 0 ? given : ACTIONS[name!]!.choose(world, random, world.releases);
      if (args) yield [name!, ...args];
    }
    // Without new commits and the end of some holds, the later features would meet a set that stands still.
    const endings = Object.values(ACTIONS).flatMap(({ finish }) => finish?.(world) ?? []);
    if (random.chance(0.3)) yield ["commit", "a:own"];
    yield ["sleep", String(random.pick([1, 3, 8, 18, 40]))];
    yield* endings.filter(() => random.chance(0.3));
  }
}
