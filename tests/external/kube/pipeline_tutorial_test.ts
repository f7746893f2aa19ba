/** Runs the tutorial from an empty private repository, with a real Gitea and two real control planes. */
import assert from "node:assert/strict";
import { getItems } from "../../../shared/base/json_fields/mod.ts";
import { createKubeClient, ignoreNotFound, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { startGuide } from "../../guides/harness/guide.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import { Gitea, REPO } from "../../support/git_host/gitea.ts";
import { hasMicromamba } from "../../support/programs/conda.ts";
import { mergeKubeconfigs, ownControlPlane, provideCluster, realCluster } from "./suite.ts";

const PAGE = "docs/tutorial/pipeline.md";

const until = (read: () => Promise<unknown>, expected: unknown) =>
  eventually(async () => (assert.deepEqual(await read(), expected), true), { timeout: 180_000, every: 500 });

Deno.test(ownControlPlane.options("tutorial: a pipeline from Git (needs micromamba)", !hasMicromamba), async () => {
  await using stack = new AsyncDisposableStack();
  const files = { staging: stack.use(await realCluster()).kubeconfig, prod: await provideCluster(stack) };
  const transports = await Promise.all(Object.values(files).map((file) => kubeconfigFileTransport(file)));
  const clients = transports.map((transport) => stack.adopt(createKubeClient(transport), (client) => client.close()));
  await using gitea = await Gitea.start();
  // The page starts its own Convoy, so the harness's has no controllers and is not in any kubeconfig.
  await using guide = await startGuide(PAGE, { clusters: [], flags: { role: ["apiserver"] } });
  delete guide.env["CONVOY_KUBECONFIG"];
  await Deno.writeTextFile(guide.env["KUBECONFIG"]!, JSON.stringify(mergeKubeconfigs(files)));
  await guide.addProgram("kubectl", "false");
  const token = await gitea.createToken();
  guide.replace("your-token", token);
  guide.replace("git.example.com", `${gitea.url} --listen=127.0.0.1:0 --metrics-listen=none`);
  guide.background("convoy run");

  const readImages = () =>
    Promise.all(clients.map(async (client) => {
      const deployment = await ignoreNotFound(client.get(DEPLOYMENTS, { namespace: "web", name: "web" }));
      return getItems(deployment, "spec", "template", "spec", "containers")[0]?.image;
    }));
  const expectImages = (staging?: string, prod?: string) => async () =>
    assert.deepEqual(await readImages(), [staging, prod]);
  const untilStatuses = async (expected: object) => {
    const head = (await guide.sh("git rev-parse HEAD")).trim();
    await until(() => gitea.readStatuses(head), expected);
  };

  guide.before("convoy bootstrap", async () => {
    const insufficient = {
      "read:repository write:issue read:user": /may not set commit statuses/,
      "write:repository read:user": /may not comment/,
      "write:repository write:issue": /may not read its own user/,
    };
    for (const [scopes, expected] of Object.entries(insufficient)) {
      const narrow = await gitea.createToken(scopes.split(" "));
      assert.match(await guide.sh(`! CONVOY_GIT_TOKEN=${narrow} convoy bootstrap`), expected);
    }
    assert.equal(await guide.sh("git status --short"), "");
  });
  guide.before("Deploy web", expectImages());
  guide.after("Deploy web", () => until(readImages, ["nginx:1.27", undefined]));
  guide.before("approve web --wait", () => untilStatuses({ convoy: "pending" }));
  guide.before("approve web --wait", expectImages("nginx:1.27"));
  guide.after("approve web --wait", expectImages("nginx:1.27", "nginx:1.27"));
  guide.after("approve web --wait", () => untilStatuses({ convoy: "success" }));
  guide.before("Upgrade nginx", () => guide.sh("sed -i.old s/1.27/1.28/ apps/web/deployment.yaml"));
  guide.after("Upgrade nginx", () => gitea.open("upgrade"));
  guide.after("gitrepo/fleet", async () => {
    await untilStatuses({ "convoy/plan": "success" });
    await until(async () => (await gitea.readComments(1)).length, 1);
    const [comment] = await gitea.readComments(1);
    for (const part of [/^\+.*nginx:1\.28/m, /staging/, /prod/, /approval/i]) assert.match(comment!.body, part);
    await expectImages("nginx:1.27", "nginx:1.27")();
    await until(() => gitea.api("POST", `${REPO}/pulls/1/merge`, { Do: "merge" }), "");
  });
  guide.before("looks good", expectImages("nginx:1.28", "nginx:1.27"));
  guide.after("looks good", expectImages("nginx:1.28", "nginx:1.28"));
  await guide.run(gitea.remote);

  assert.match(await guide.sh("(cd apps/web && convoy bootstrap)"), /convoy-plans.yaml unchanged.*"fleet" rolled out/s);
  assert.match(await guide.sh("git ls-files"), /^apps\/web\/deployment.yaml\n(hub\/.*\n){5}$/);
  await guide.sh("git log --all --patch");
  for (const secret of [token, new URL(gitea.remote).password]) {
    assert.ok(!guide.output.includes(secret) && !guide.output.includes(btoa(secret)));
  }
});
