import assert from "node:assert/strict";
import { join } from "node:path";
import config from "../../../deno.json" with { type: "json" };
import { findFiles, ROOT } from "../../../scripts/repository.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { condaBin, hasMicromamba } from "../../support/programs/conda.ts";
import { startProgram } from "./artifacts.ts";

interface Job {
  needs?: string | string[];
  strategy?: { matrix: { command?: string[]; include?: Record<string, string>[] } };
  steps?: { run?: string; with?: Record<string, string> }[];
}

const SETUP = ".github/actions/setup/action.yaml";

const read = (file: string): string => Deno.readTextFileSync(join(ROOT, file));

function readJobs(workflow: string): Record<string, Job> {
  const value: unknown = parseDocuments(read(`.github/workflows/${workflow}.yaml`))[0]!.value;
  return (value as { jobs: Record<string, Job> }).jobs;
}

function listCommands({ strategy, steps = [] }: Job): string {
  return [...strategy?.matrix.command ?? [], ...steps.flatMap(({ run }) => run ?? [])].join("\n");
}

Deno.test("actionlint accepts the workflows", { ignore: !hasMicromamba }, async () => {
  const bin = await condaBin("actionlint");
  const command = [join(bin, "actionlint"), ...findFiles(/\.yaml$/, ".github/workflows/")];
  assert.deepEqual(await startProgram(command, ROOT, { PATH: bin }).exited, { code: 0, stdout: "", stderr: "" });
});

Deno.test("the workflows pin their actions and Deno, and run tasks that exist", () => {
  const text = findFiles(/\.yaml$/, ".github/").map(read).join("");
  for (const action of text.match(/(?<=uses: )\S+/g)!) assert.match(action, /^\.\/|@[0-9a-f]{40}$/);
  for (const version of text.match(/(?<=deno-version: )\S+/g)!) assert.equal(version, Deno.version.deno);
  for (const task of text.match(/(?<=deno task )[\w:]+/g)!) assert.ok(task in config.tasks, task);
});

Deno.test("the workflows run every suite, and every task that .ci/run calls", () => {
  const commands = ["test", "e2e", "nightly"].flatMap((name) => Object.values(readJobs(name))).map(listCommands).join(
    "\n",
  );
  const called = new Set(commands.match(/(?<=deno task )[\w:]+/g));
  assert.match(listCommands(readJobs("nightly").suites!), /^\.ci\/run --full$/m);
  if (/^ +run_external switch$/m.test(read(".ci/run"))) called.add("test:switch");
  if (called.has("ok")) called.add("test");
  // The task needs a repository as its input. A test of test:kube replays a small one.
  if (called.has("test:kube")) called.add("test:history");
  if (/test:kind(?!.*--suite)/.test(commands)) called.add("test:e2e");
  const words: string[] = read(".ci/run").replace(/^\s*#.*/gm, "").match(/(?<=task (-\S+ )?)[\w:]+|[\w:]+(?= --)/g)!;
  const required = Object.keys(config.tasks).filter((task) => /^test\b/.test(task) || words.includes(task));
  assert.ok(required.includes("generate"), "the tasks of .ci/run are recognized");
  // Only these tasks are not run in CI. The `test:history` tasks replay the commits of a large repository and need its
  // clone, and the soak test needs an idle machine.
  assert.deepEqual(required.filter((task) => !called.has(task)), [
    "test:switch:soak",
    "test:history:flux",
    "test:history:local",
  ]);
  assert.match(commands, /CONVOY_KUBERNETES=newest deno task test:kube$/m);
  assert.match(commands, /CONVOY_KUBERNETES=oldest deno task test:kube$/m);
  assert.match(commands, /kind@v0\.33\.0$[^]*test:kind(?!.*--image)/m, "kind runs its default Kubernetes");
});

Deno.test(".ci/run and the workflows install packages only through .ci/install", () => {
  for (const file of [".ci/run", SETUP]) assert.match(read(file), /^(?!\s*(#|description:)).*\.ci\/install/m, file);
  for (const file of [".ci/run", ...findFiles(/\.yaml$/, ".github/")]) {
    assert.doesNotMatch(read(file), /\bapt(-get)? .*install/, file);
  }
});

Deno.test("the suites build their Go programs in the folder that is cached", () => {
  const { run } = readJobs("suite");
  assert.ok(run!.steps!.some((step) => step.with?.cache));
  assert.match(listCommands(run!), /sudo --preserve-env=CONVOY_CACHE,CONVOY_QUICK_BUILD /);
  assert.match(read(SETUP), /CONVOY_CACHE=(\S+) [^]*CONVOY_QUICK_BUILD=1[^]*actions\/cache@[^]*path: \1\/\*-quick/);
});

Deno.test("a release publishes the images and the binaries that were tested", () => {
  const release = readJobs("release");
  const { image, kind } = readJobs("e2e");
  assert.doesNotMatch(read(".github/workflows/release.yaml"), /docker (buildx )?build |task image/);
  assert.deepEqual([release.publish!.needs, release.image!.needs], ["image", ["test", "e2e", "binary", "files"]]);
  assert.deepEqual(
    listCommands(release.image!).match(/(?<=--preserve-digests oci-archive:image-)\w+/g),
    image!.strategy!.matrix.include!.map(({ arch }) => arch),
  );
  assert.match(listCommands(image!), /dest=(image-\$ARCH\.tar)[^]*oci-archive:\1[^]*docker run .* demo --once/);
  assert.match(
    listCommands(kind!),
    /image-amd64\.tar docker-archive:([^:]+):.*\nCONVOY_IMAGE_ARCHIVE=\1 deno task test:kind/,
  );
  assert.match(
    listCommands(release.binary!),
    /^deno task build --compile\nCONVOY_BINARY=dist\/convoy deno task test:dist \S+\/bundle_test\.ts\n(?![^]*deno )[^]*tar -czf/,
  );
});
