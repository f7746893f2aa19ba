/**
 * Runs the commands of docs/guides/plan-locally.md. The scripts of the guide's CI jobs run in checkouts that imitate
 * those of GitHub Actions and GitLab CI.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { parseYaml } from "../../shared/base/yaml/mod.ts";
import { argoApplication, deployment, REMOTE_URL } from "../harness/fixtures/local_plans.ts";
import { codeBlocks, readSection } from "../support/docs/markdown.ts";
import { condaBin, hasMicromamba } from "../support/programs/conda.ts";
import { type Guide, startGuide, startGuideFromText } from "./harness/guide.ts";
import { quote } from "./harness/shell.ts";

const PAGE = "docs/guides/plan-locally.md";
const WORKFLOW = ".github/workflows/plan.yaml";

/** For each branch: its Deployment manifest, the expected exit code of the CI jobs, and a pattern for the report. */
const CHANGES: Record<string, [string, number, RegExp]> = {
  valid: [deployment("web", "web:2.0"), 0, /web:1\.4.*2\.0/],
  broken: ["a: [", 1, /Rejected/],
};

async function commitApplication({ system: { repository } }: Guide): Promise<void> {
  await repository.commit({
    "root.yaml": argoApplication("web", "web").replace(REMOTE_URL, repository.url),
    "web/deployment.yaml": deployment("web", "web:1.4"),
  });
}

Deno.test("guide: plan a change without a server", async (t) => {
  await using guide = await startGuide(PAGE, { clusters: [], flags: { role: ["apiserver"] } });
  const { home, system: { repository } } = guide;
  await commitApplication(guide);
  for (const name of ["KUBECONFIG", "CONVOY_KUBECONFIG"]) guide.env[name] = join(home, "missing");
  await guide.addProgram("npm", "true");
  await guide.addProgram("gh", "sh", "-c", 'echo "$GH_TOKEN $*" > "$HOME/comment"; cat "$7" >> "$HOME/comment"', "gh");
  guide.expectExit(["convoy plan --local", 1], 1);
  await guide.run();

  const base = await repository.head();
  for (const [branch, [text]] of Object.entries(CHANGES)) {
    await repository.commitToBranch(branch, { "web/deployment.yaml": text });
    await guide.sh(
      `(cd ${
        quote(repository.folder)
      }; git checkout -q -b ${branch}-merge; git merge -q --no-ff -m merge ${branch}; git checkout -q main)`,
    );
  }
  const read = async (file: string) => parseYaml(await Deno.readTextFile(join(guide.cwd, file))).value as unknown;
  const checkOut = (ref: string, depth: number): Promise<string> =>
    guide.sh(
      `cd ~; rm -rf job temp comment; mkdir temp; git init -q job; cd job; git remote add origin ${repository.url}
      git fetch -q --depth=${depth} origin ${ref}; git checkout -q FETCH_HEAD`,
    );
  const runScript = async (variables: string, script: string): Promise<number> =>
    Number(
      /exit (\d+)\n$/.exec(
        await guide.sh(`${variables} bash -eo pipefail -c ${quote(script)} && echo exit 0 || echo exit $?`),
      )![1],
    );

  await t.step({
    name: "actionlint accepts the workflow",
    ignore: !hasMicromamba,
    fn: async () => void await guide.sh(`${quote(join(await condaBin("actionlint"), "actionlint"))} ${WORKFLOW}`),
  });

  await t.step("GitHub Actions", async () => {
    type Step = { run?: string; with?: { "fetch-depth": number } };
    const [install, checkout, plan, comment] =
      (await read(WORKFLOW) as { jobs: { plan: { steps: Step[] } } }).jobs.plan.steps;
    const variables = "RUNNER_TEMP=~/temp GITHUB_STEP_SUMMARY=~/temp/summary GITHUB_REPOSITORY=team/apps";
    assert.equal(await runScript(variables, install!.run!), 0);
    for (const [branch, [, code, report]] of Object.entries(CHANGES)) {
      await checkOut(`${branch}-merge`, checkout!.with!["fetch-depth"]);
      assert.equal(await runScript(variables, plan!.run!), code);
      assert.equal(await runScript(`${variables} GH_TOKEN=token NUMBER=7`, comment!.run!), 0);
      const summary = await Deno.readTextFile(join(home, "temp/summary"));
      assert.match(summary, report);
      const posted = await Deno.readTextFile(join(home, "comment"));
      assert.ok(posted.startsWith("token pr comment 7 --repo team/apps") && posted.endsWith(summary), posted);
    }
  });

  await t.step("GitLab CI", async () => {
    const notes: unknown[] = [];
    await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
      const body = new URLSearchParams(await request.text()).get("body");
      notes.push([new URL(request.url).pathname, request.headers.get("private-token"), body]);
      return new Response("{}", { status: 201 });
    });
    const script = (await read(".gitlab-ci.yml") as { plan: { script: string[] } }).plan.script.join("\n");
    const variables = `CI_API_V4_URL=http://127.0.0.1:${server.addr.port} CI_MERGE_REQUEST_PROJECT_ID=1 ` +
      `CI_MERGE_REQUEST_IID=7 CI_MERGE_REQUEST_DIFF_BASE_SHA=${base} PLAN_TOKEN=token TMPDIR=~/temp`;
    for (const [branch, project] of [["valid", 1], ["broken", 1], ["valid", 2]] as const) {
      const [, code, report] = CHANGES[branch]!;
      await checkOut(branch, 1);
      assert.equal(await runScript(`${variables} CI_MERGE_REQUEST_SOURCE_PROJECT_ID=${project}`, script), code);
      const artifact = await Deno.readTextFile(join(home, "job/plan.md"));
      assert.match(artifact, report);
      const expected = project === 1 ? [["/projects/1/merge_requests/7/notes", "token", artifact]] : [];
      assert.deepEqual(notes.splice(0), expected);
    }
  });
});

Deno.test("README: a plan needs only a clone", async () => {
  const commands = codeBlocks(readSection("README.md", "Plan a change"), "sh").at(-1)!;
  const options = { clusters: [], flags: { role: ["apiserver"] } };
  await using guide = await startGuideFromText("README.md", `\`\`\`sh\n${commands}\`\`\`\n`, options);
  await commitApplication(guide);
  for (const name of ["KUBECONFIG", "CONVOY_KUBECONFIG"]) delete guide.env[name];
  guide.before("convoy plan", () => guide.sh("rm ~/.kube/config; sed -i s/web:1.4/web:1.5/ web/deployment.yaml"));
  guide.expectExit("convoy plan", 1);
  await guide.run();
  assert.match(guide.output, /web:1\.4 -> web:1\.5/);
});
