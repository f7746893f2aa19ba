/** Runs the setup commands in a new checkout, against a hub that is already set up. @module */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { GIT_REPOSITORIES, RELEASES } from "../../../../shared/api/mod.ts";
import { OWNER_ANNOTATION } from "../../../../shared/cluster/target/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { checkText } from "../checks/secrets.ts";
import { type Files, SOURCE } from "../model/fixtures.ts";
import type { World } from "../world.ts";
import type { Action } from "./action.ts";

const namespace = "default";
const NEW_SET = "added";
/** The time after a fault from which the commands must succeed. */
const CALM_MS = 40_000;

function git(...args: string[]): string {
  return execFileSync("git", args, { encoding: "utf8", stdio: "pipe" });
}

function enterCheckout(stack: DisposableStack, url: string, files: Files): void {
  const dir = stack.adopt(Deno.makeTempDirSync(), (dir) => rmSync(dir, { recursive: true }));
  stack.adopt(Deno.cwd(), Deno.chdir);
  Deno.chdir(dir);
  git("init", "-b", "main");
  git("remote", "add", "origin", url);
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}

function readCheckout(): Files {
  const paths = git("ls-files", "--others").trim().split("\n");
  return Object.fromEntries(paths.map((path) => [path, readFileSync(path, "utf8")]));
}

/** Describes what only the commands could change. The controllers go on with everything else. */
async function describeHub(world: World): Promise<string> {
  const { client } = world.convoy;
  const objects = [
    await client.get<Unstructured>(RELEASES, { namespace, name: "root" }),
    await client.get<Unstructured>(GIT_REPOSITORIES, { namespace, name: SOURCE }),
    ...(await client.list<Unstructured>(GIT_REPOSITORIES, { labelSelector: "convoy.kumodo.io/trial-until" })).items,
  ];
  return JSON.stringify([objects.map(({ metadata, spec }) => [metadata.uid, spec]), world.readSet({ name: NEW_SET })]);
}

/** Returns whether the command has succeeded. @param expected the files that it must add in that case */
async function checkCommand(world: World, line: string, expected: readonly string[]): Promise<boolean> {
  const report = (problem: string): void =>
    world.report({ rule: "command/setup", message: `convoy ${line} ${problem}` });
  const isCalm = world.isCalm(CALM_MS) && world.restoredStep < 0;
  const hub = await describeHub(world);
  const before = readCheckout();
  const { code, out, err } = await world.run(line.split(" "));
  const after = readCheckout();
  const changed = Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path]).sort();
  checkText(world, "setup", [out, err, ...changed.map((path) => after[path])].join("\n"));
  if (code !== 0 && isCalm) report(`failed: ${err}`);
  if (changed.join() !== (code === 0 ? expected.join() : "")) report(`exited with ${code} and wrote [${changed}]`);
  const now = await describeHub(world);
  if (now !== hub) report(`changed the hub from ${hub} to ${now}`);
  return code === 0;
}

async function setSourceOwner({ convoy }: World, owner: string | null): Promise<void> {
  const body = { metadata: { annotations: { [OWNER_ANNOTATION]: owner } } };
  await convoy.client.patch(GIT_REPOSITORIES, { namespace, name: SOURCE }, { type: "merge", body });
}

export const SETUP: Record<string, Action> = {
  /** Runs each command twice, and pushes nothing. So the oracle also objects if one starts a rollout or ends a hold. */
  setup: {
    weight: 3,
    choose: (world) => world.hasRoot ? [] : undefined,
    async run(world) {
      if (!world.hasRoot) return;
      const { url } = world.platform.sources.specs.git as { url: string };
      const root = world.has("relay") || world.has("shaped") ? " --root root" : "";
      const commands = {
        [`bootstrap root --git ${url} --branch main --path hub --no-wait`]: [],
        "bootstrap root --no-plans": ["access", "root", "source"].map((name) => `hub/convoy-${name}.yaml`),
        [`create releaseset ${NEW_SET} --path ${NEW_SET} --cluster ${Object.keys(world.clusters)}${root}`]: [
          `hub/${NEW_SET}.yaml`,
        ],
      };
      using stack = new DisposableStack();
      enterCheckout(stack, url, world.buildRepository());
      // The source is older than the root, so the command asks for this handover.
      await setSourceOwner(world, `${namespace}/root`);
      for (const [line, files] of Object.entries(commands)) {
        if (!await checkCommand(world, line, files)) continue;
        if (await checkCommand(world, line, [])) world.count("setup commands repeated");
      }
      await setSourceOwner(world, null);
    },
  },
};
