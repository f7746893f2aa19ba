/** `convoy mutate` in each of its forms. @module */
import { join } from "node:path";
import type { Random } from "../../history/random.ts";
import { findExpiry, needsRemoval } from "../model/expiry.ts";
import { type Patch, PATCH_NAMES, type ReleaseModel, type TemporaryRequests } from "../model/release.ts";
import type { World } from "../world.ts";
import {
  type Action,
  expectResult,
  finishEach,
  isSteady,
  maybeExpire,
  maybeOverride,
  maybeWait,
  onRelease,
  request,
} from "./action.ts";

const NO_PATCHES: TemporaryRequests = Object.fromEntries(PATCH_NAMES.map((name) => [name, undefined]));

export interface Mutation {
  patch: Patch;
  token: string;
  flags: string[];
  /** The effect on the Release's requests. */
  changes: TemporaryRequests;
}

export function chooseMutation(random: Random): string[] {
  return [random.pick(["config", "image", "env"]), ...maybeExpire(random)];
}

/** `config` is a merge patch that replaces all mutations. `image` and the strategic merge patch `env` keep the others. */
export async function prepareMutation(
  world: World,
  { app }: ReleaseModel,
  [form = "config", seconds]: readonly string[],
): Promise<Mutation> {
  const patch = `${form}Patch` as Patch;
  const token = world.createToken();
  const expiresAt = findExpiry(world, seconds);
  const changes = { ...form === "config" && NO_PATCHES, [patch]: { token, expiresAt, step: world.step } };
  if (form === "image") {
    return { patch, token, changes, flags: ["--image", `side:${token}`, ...seconds ? ["--for", `${seconds}s`] : []] };
  }
  const containers = [{ name: "side", env: [{ name: "HOTFIX", value: token }] }];
  const fields = form === "config"
    ? { target: { kind: "ConfigMap", name: `${app.name}-config` }, mergePatch: { data: { hotfix: token } } }
    : {
      target: { group: "apps", kind: "Deployment" },
      strategicMergePatch: { spec: { template: { spec: { containers } } } },
    };
  const mutation = { name: form, ...fields, ...expiresAt && { expiresAt: new Date(expiresAt).toISOString() } };
  const file = join(world.platform.dir, "hotfix.json");
  await Deno.writeTextFile(file, JSON.stringify({ mutations: [mutation], keepOthers: form !== "config" }));
  return { patch, token, changes, flags: ["-f", file] };
}

export function mutate(world: World, release: ReleaseModel, { patch, token, flags, changes }: Mutation): Promise<void> {
  const isDue = isSteady(world, release);
  return expectResult(world, release, ["mutate", ...flags], () => release.setRequests(changes), {
    description: "the object is patched",
    trigger: "Mutation",
    isMet: () => release.live[patch] === token,
    isDue: () => isDue && !release.app.head.value.defect?.match(/hook/),
  });
}

export const MUTATIONS: Record<string, Action> = {
  /** `mutate RELEASE [config|image|env [SECONDS]] [--wait] [override]` */
  mutate: onRelease({
    weight: 6,
    group: "mutate",
    followers: ["mutate", "preview", "commit", "wait"],
    vary(random, release, world) {
      const args = chooseMutation(random);
      return [...args, ...args.length === 1 ? maybeWait(random) : [], ...maybeOverride(random, release, world)];
    },
    async run(world, release, args) {
      const flags: string[] = args.filter((word) => word === "override" || word === "--wait");
      const mutation = await prepareMutation(world, release, args.filter((word) => !flags.includes(word)));
      await mutate(world, release, { ...mutation, flags: [...mutation.flags, ...flags] });
    },
  }),

  unmutate: onRelease({
    weight: 2,
    suits: ({ requests }) => PATCH_NAMES.some((name) => requests[name]),
    run: async (world, release) =>
      void await request(world, release, ["mutate", "--clear"], () => release.setRequests(NO_PATCHES)),
    finish: finishEach(
      "unmutate",
      ({ requests }, world) => PATCH_NAMES.some((name) => needsRemoval(world, requests[name])),
    ),
  }),
};
