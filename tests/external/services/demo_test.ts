/** Runs the demo as a separate process with real git and kubectl, and kills it during a rollout. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { allConditionsTrue } from "../../../cli/demo/live_table.ts";
import { BRANCH } from "../../../cli/demo/branch.ts";
import { AUTHOR, git } from "../../../cli/demo/objects.ts";
import { type Plan, PLANS, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { kubectl } from "../kube/binaries.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

async function startDemo(dir: string, ...extraArgs: string[]): Promise<Deno.ChildProcess> {
  const [program, ...args] = await bundledConvoy();
  return new Deno.Command(program!, {
    args: [...args, "demo", "--data-dir", dir, "--timeout", "300", ...extraArgs],
    stdout: "piped",
    stderr: "inherit",
  }).spawn();
}

/** Reads the version of the promoted application on north, south and west. */
function readVersions(dir: string): Promise<string[]> {
  return Promise.all(["north", "south", "west"].map(async (cluster) => {
    const client = createKubeClient(await kubeconfigFileTransport(join(dir, `${cluster}.kubeconfig`)));
    const live = await client.get(DEPLOYMENTS, { namespace: "shop", name: "checkout" }).finally(() => client.close());
    return /"image":"[^"]*checkout:([^"]*)"/.exec(JSON.stringify(live))![1]!;
  }));
}

/** Reads the demo's output up to its last instruction. */
async function readInstructions(demo: Deno.ChildProcess): Promise<string> {
  let output = "";
  const reader = demo.stdout.getReader();
  while (!/\/ui\/releasesets\/payments\/checkout#token=/.test(output)) {
    const { value } = await reader.read();
    output += new TextDecoder().decode(value);
    assert.ok(value && !output.includes("Cannot prepare"), output);
  }
  return output;
}

/** Runs the plan that the demo offers, and compares it with the README and with the result of the merge. */
async function planAndMerge(output: string, dir: string): Promise<void> {
  const readme = await Deno.readTextFile(new URL("../../../README.md", import.meta.url));
  const [, command = "", shown = ""] = /^\$ convoy (plan .*)\n([^`]+)/m.exec(readme) ??
    assert.fail("no plan in the README");
  assert.ok(output.includes(`${command}\n`), output);
  const { code, out, err } = await runConvoy(join(dir, "kubeconfig"), ...command.split(" "));
  assert.equal(code, 1, out + err);
  for (const part of shown.split("…")) assert.ok(out.includes(part.trim()), `${part}\nis not in\n${out}`);
  assert.match(out, /web:1\.4\.2 -> .*1\.5\.0/);

  const [, name = ""] = /\/ui\/plans\/default\/(.*)#token=/.exec(output) ?? assert.fail(output);
  const hub = createKubeClient(await kubeconfigFileTransport(join(dir, "kubeconfig")));
  await eventually(
    async () => (await hub.get<Plan>(PLANS, { namespace: "default", name })).status?.result === "Changed",
    { timeout: 60_000, on: "the Plan that the demo links to" },
  ).finally(() => hub.close());

  const client = createKubeClient(await kubeconfigFileTransport(join(dir, "south.kubeconfig")));
  const list = async (api: string, plural: string): Promise<string> =>
    JSON.stringify(await client.raw({ method: "GET", path: `${api}/namespaces/shop/${plural}` }));
  try {
    assert.match(await list("/apis/batch/v1", "cronjobs"), /"name":"report"/);
    await git(join(dir, "repository"), ...AUTHOR, "merge", "--no-edit", BRANCH);
    await eventually(
      async () =>
        !(await list("/apis/batch/v1", "cronjobs")).includes('"name":"report"') &&
        (await list("/apis/apps/v1", "deployments")).includes("web:1.5.0"),
      { timeout: 60_000, on: "the merged branch" },
    );
    assert.match(await list("/api/v1", "persistentvolumeclaims"), /"name":"reports"/);
  } finally {
    client.close();
  }
}

/** Runs the commands that the demo prints for the promotion. */
async function approvePromotion(output: string, dir: string): Promise<void> {
  async function runPrinted(verb: string): Promise<string> {
    const [printed] = new RegExp(`${verb} releaseset/.*`).exec(output) ?? assert.fail(output);
    const { code, out, err } = await runConvoy(join(dir, "kubeconfig"), ...printed.split(" "));
    // A diff exits with 1 if there are differences.
    assert.ok(code === 0 || (verb === "diff" && code === 1), out + err);
    return out;
  }
  assert.deepEqual(await readVersions(dir), ["1.1.0", "1.0.0", "1.0.0"]);
  assert.match(await runPrinted("status"), /WaitingForApproval/);
  await eventually(async () => /^\+.*checkout:1\.1\.0/m.test(await runPrinted("diff")), { on: "the preview" });
  await runPrinted("approve");
  await eventually(async () => (await readVersions(dir)).every((version) => version === "1.1.0"), {
    timeout: 60_000,
    on: "the approved version in production",
  });
}

Deno.test("the demo resumes after SIGKILL, promotes a version on approval, plans a branch, and exits with 0 under --once", async () => {
  const dir = await Deno.makeTempDir({ prefix: "convoy-demo-" });
  try {
    const killed = await startDemo(dir);
    const kubeconfig = join(dir, "kubeconfig");
    // Wait until at least one Release is applied and the rollout is still incomplete.
    await eventually(async () => {
      const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
      try {
        const { items } = await client.list<Release>(RELEASES, { namespace: "default" });
        return items.some((r) => r.status?.conditions?.some((c) => c.type === "Applied" && c.status === "True")) &&
          !items.every(allConditionsTrue);
      } finally {
        client.close();
      }
    }, { timeout: 300_000, every: 100, on: "a rollout in progress" });
    killed.kill("SIGKILL");
    await killed.status;
    assert.equal((await (await startDemo(dir, "--once")).status).code, 0);

    const running = await startDemo(dir);
    try {
      const program = await kubectl();
      const runKubectl = async (...args: string[]) => {
        const output = await new Deno.Command(program, { args: ["--kubeconfig", kubeconfig, ...args] }).output();
        return { code: output.code, text: new TextDecoder().decode(output.stdout) };
      };
      await eventually(
        async () =>
          (await runKubectl("wait", "release/north-web", "--for=condition=RolloutSucceeded", "--timeout=5s")).code ===
            0,
        {
          timeout: 300_000,
          every: 500,
          on: "kubectl wait",
        },
      );
      const text = await eventually(async () => {
        const { text } = await runKubectl("get", "releases");
        return /^north-web +north +\S+ +True +False /m.test(text) &&
          /^west-search +west +\S+( +\w+){3} +False /m.test(text) &&
          text;
      }, { timeout: 300_000, every: 500, on: "the drift and the failed rollout" }) as string;
      assert.match(text, /^NAME +CLUSTER +STATE +APPLIED +INSYNC +HEALTHY +ROLLOUT +AGE/);
      assert.equal(text.trim().split("\n").length, 14);
      assert.match((await runKubectl("describe", "release", "north-web")).text, /RolloutSucceeded/);
      assert.match((await runKubectl("explain", "release.spec.clusterWave")).text, /lower\s+clusterWave/);
      const instructions = await readInstructions(running);
      await approvePromotion(instructions, dir);
      await planAndMerge(instructions, dir);
    } finally {
      running.kill("SIGTERM");
      assert.equal((await running.status).code, 0, "SIGTERM ends the demo cleanly");
    }

    const { code, stdout } = await (await startDemo(dir, "--once")).output();
    const lines = new TextDecoder().decode(stdout).split("\n");
    assert.equal(code, 0, "the two problems do not keep the next run from becoming ready");
    assert.ok(lines.length < 20 && lines.every((line) => line.length <= 80), lines.join("\n"));
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});
