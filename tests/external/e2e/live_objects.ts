/** Reads real Pods, logs and drift through the hub, with the chart's shared UI and the CLI. @module */
import assert from "node:assert/strict";
import { runCommandLine } from "../../../cli/program.ts";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { checkAccessibility, type Page, startBrowser, type UiBrowser } from "../../support/ui/browser.ts";
import { type Installation, waitFor } from "./installation.ts";
import { CONFIDENTIAL, HUB_NAMESPACES, PRIVATE, SHARED, Teams, type User } from "./teams.ts";
import type { Tools } from "./tools.ts";

/**
 * Adds steps to the test of an installation in aggregated mode.
 * @param uiUrl the chart's `ui.url`, with a free port on the loopback interface
 * @param meanwhile other steps, during which a followed log stays idle for longer than kube-apiserver's request timeout
 */
export async function testLiveObjects(
  convoy: Installation,
  tools: Tools,
  uiUrl: string,
  meanwhile: () => Promise<void>,
): Promise<void> {
  const { cluster } = tools;
  await using teams = new Teams(convoy, tools);
  let shop: User;
  let follower: ReturnType<typeof follow>;
  const run = (line: string): Promise<CommandResult> => runConvoy(shop.kubeconfig, ...line.split(" "));
  const waitForRelease = (name: string, condition: string): Promise<string> => {
    const namespace = name.startsWith("shop") ? HUB_NAMESPACES.shop : convoy.namespace;
    return cluster.kubectl(`-n ${namespace} wait release/${name} --for=${condition} --timeout=2m`);
  };
  const waitForOutput = (line: string, expected: RegExp): Promise<CommandResult> =>
    waitFor(`convoy ${line}`, async () => {
      const result = await run(line);
      assert.match(result.out, expected, JSON.stringify(result));
      return result;
    });

  await convoy.step("a team under a Grant reads Pods and logs without access to the target", async () => {
    await teams.deploy();
    shop = await teams.createUser("ann", HUB_NAMESPACES.shop, "edit");
    await waitForOutput("tree shop-worker", /ReplicaSet shop-worker-.*\n.*Pod shop-worker-\S+ +Running +1 restart/);
    assert.equal((await run("logs shop-worker --previous")).out, "first run");
    follower = follow(shop, "shop-worker");
    await waitFor("the followed log", () => follower.out.includes("second run"));

    await waitForRelease("shop-db", 'jsonpath={.status.conditions[?(@.type=="Applied")].reason}=HookFailed');
    for (const line of ["logs shop-db", "logs shop-db --follow"]) {
      const { code, out, err } = await run(line);
      assert.deepEqual([code, out], [0, "ERROR: column total exists"], err);
      assert.match(err, /^Job e2e-shared\/migrate: /);
    }
    await waitForOutput("logs shop-api --tail 1", /^FATAL: shop-api cannot connect to db:5432$/);
  });

  await convoy.step("the team's diff has the values of a drifted field", async () => {
    for (const name of ["shop-settings", "admin-settings"]) await waitForRelease(name, "condition=InSync");
    assert.deepEqual(await run("diff shop-settings"), { code: 0, out: "", err: "" });
    await cluster.kubectl(
      `-n ${SHARED} patch configmap shop-settings admin-settings --type=merge -p {"data":{"timeout":"900s"}}`,
    );
    const { code, out, err } = await run("diff shop-settings");
    assert.deepEqual([code, err], [1, ""]);
    assert.match(out, /^- +timeout: 30s\n\+ +timeout: 900s$/m);
  });

  await meanwhile();

  await convoy.step("the shared UI leads to a crash's log line and to drifted values in two clicks", async () => {
    await using _forward = await convoy.forward("convoy-ui", `${new URL(uiUrl).port}:80`);
    await using browser = await startBrowser();
    const admin = await teams.createUser("root", convoy.namespace, "admin");
    for (const [owner, user] of [["admin", admin], ["shop", shop]] as const) {
      await waitForRelease(`${owner}-settings`, "condition=InSync=False");
      await checkTwoClicks(await signIn(browser, uiUrl, user), owner);
    }
    // The host does not see the requests to the UI's port, so Convoy audits them.
    await waitFor("the audit event for the log", async () => {
      const lines = (await convoy.kubectl("logs convoy-apiserver-0")).split("\n");
      return lines.filter((line) => line.includes('"audit.k8s.io/v1"')).map((line) => JSON.parse(line))
        .some(({ user, objectRef, userAgent }) =>
          user.username === `system:serviceaccount:${HUB_NAMESPACES.shop}:ann` && /Chrome/.test(userAgent) &&
          objectRef?.name === "shop-api" && objectRef.subresource === "log"
        );
    });
  });

  await convoy.step("no request of the team shows another team's Pods, logs or objects", async () => {
    await using _forward = await convoy.forward("convoy-ui", `${new URL(uiUrl).port}:80`);
    const billing = await teams.createUser("bob", HUB_NAMESPACES.billing, "edit");
    assert.equal((await runConvoy(billing.kubeconfig, "logs", "billing-shared")).out, CONFIDENTIAL);
    await checkIsolation(tools, uiUrl, shop);
    const viewer = await teams.createUser("vic", HUB_NAMESPACES.billing, "view");
    const { code, out, err } = await runConvoy(viewer.kubeconfig, "logs", "billing-shared");
    assert.deepEqual([code, out], [1, ""]);
    assert.match(err, /releases\/objects/);
  });

  await convoy.step("a followed log continues after a silence, and fails when the Grant is revoked", async () => {
    await teams.openGate();
    await waitFor("the new line", () => follower.out.length > 1 || follower.code !== undefined);
    assert.deepEqual([follower.out, follower.code], [["second run", "the gate is open"], undefined], `${follower.err}`);
    await convoy.kubectl("delete grant shop");
    await waitFor("the end of the command", () => follower.code !== undefined);
    assert.equal(follower.code, 1);
    assert.match(follower.err.join("\n"), /Cannot read the log of pod\/shop-worker-.*Grant/);
  });
}

/** Starts `convoy logs --follow`. The result changes while the command runs. */
function follow({ kubeconfig }: User, name: string): { out: string[]; err: string[]; code?: number } {
  const result: ReturnType<typeof follow> = { out: [], err: [] };
  runCommandLine(["logs", name, "--follow", "--kubeconfig", kubeconfig], {
    print: (text) => void result.out.push(text),
    printError: (text) => void result.err.push(text),
    version: { convoy: "0", deno: "0", platform: "p" },
  }).then((code) => result.code = code);
  return result;
}

async function signIn(browser: UiBrowser, uiUrl: string, { token }: User): Promise<Page> {
  const page = await browser.newPage();
  await page.goto(`${uiUrl}/ui/`);
  await page.getByLabel("Token").fill(token);
  await page.keyboard.press("Enter");
  return page;
}

async function checkTwoClicks(page: Page, owner: "admin" | "shop"): Promise<void> {
  /** Starts at the Fleet page, and clicks a Release and then a link. */
  async function clickTwice(release: string, link: RegExp): Promise<void> {
    await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Fleet" }).click();
    await page.getByRole("region", { name: "Applications by clusters" })
      .getByRole("link", { name: new RegExp(`^${owner}-${release}:`) }).click();
    await page.getByRole("region", { name: "Needs attention" }).getByRole("link", { name: link }).click();
  }

  await clickTwice("api", /^View log/);
  await page.getByRole("log").getByText(`FATAL: ${owner}-api cannot connect to db:5432`).first().waitFor();
  await checkAccessibility(page, `real-${owner}-log`);

  await clickTwice("settings", /^View diff/);
  await page.getByRole("region", { name: "Object details" }).getByRole("table").filter({
    hasText: "/data/timeout- 30s+ 900s",
  })
    .waitFor();

  if (owner === "shop") {
    await clickTwice("db", /^View log/);
    await page.getByRole("log").getByText("ERROR: column total exists").waitFor();
    await checkAccessibility(page, "real-hook-log");
    await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Fleet" }).click();
    await page.getByRole("list", { name: "Needs attention" }).getByText("Hook failed").waitFor();
    await checkAccessibility(page, "real-fleet");
  }
  await page.close();
}

/** Sends the requests of the team shop to the host's API server and to the UI's port. */
async function checkIsolation({ cluster }: Tools, uiUrl: string, user: User): Promise<void> {
  using cleanup = new DisposableStack();
  const host = cleanup.adopt(await kubeconfigFileTransport(user.kubeconfig), (transport) => transport.close());
  const send = (path: string) =>
    Promise.all([
      host.request({ method: "GET", path }),
      fetch(uiUrl + path, { headers: { authorization: `Bearer ${user.token}` } }),
    ].map(async (pending) => {
      const response = await pending;
      return { status: response.status, text: await response.text() };
    }));
  const getPath = (team: keyof typeof HUB_NAMESPACES, name: string): string =>
    `/apis/${API_VERSION}/namespaces/${HUB_NAMESPACES[team]}/releases/${name}`;
  const own = ["shop-api", "shop-copy", "shop-observer", "shop-outside"].map((name) => getPath("shop", name));

  // The same kinds of request succeed for the team's own objects.
  const [worker] = await cluster.pods(SHARED, "app=shop-worker");
  const allowed = {
    [`${getPath("shop", "shop-worker")}/log?namespace=${SHARED}&pod=${worker!.metadata.name}`]: /second run/,
    [`${getPath("shop", "shop-settings")}/objects?group=&kind=ConfigMap&namespace=${SHARED}&name=shop-settings`]:
      /900s/,
    [`${getPath("shop", "shop-settings")}/diff?values=true&to=live`]: /900s/,
  };
  for (const [path, expected] of Object.entries(allowed)) {
    for (const { text } of await send(path)) assert.match(text, expected, path);
  }

  for (const [namespace, name] of [[SHARED, "billing-shared"], [PRIVATE, "billing-private"]] as const) {
    const { name: pod, uid } = (await cluster.pods(namespace, "app=ledger"))[0]!.metadata;
    const reads = [
      `log?namespace=${namespace}&pod=${pod}`,
      `objects?group=&kind=Pod&namespace=${namespace}&name=${pod}`,
      `objects?group=&kind=ConfigMap&namespace=${namespace}&name=ledger`,
      `objects?group=apps&kind=Deployment&namespace=${namespace}&name=ledger`,
      "objects",
      "objects?labelSelector=app%3Dledger",
      "diff?values=true&from=latest&to=live",
      "diff?values=true&from=next&to=live",
      "diff?values=true&from=live&to=latest",
      "diff?values=true&from=live&to=next",
    ];
    const forbidden = [
      ...reads.map((read) => `${getPath("billing", name)}/${read}`),
      `/api/v1/namespaces/${namespace}/pods`,
      `/api/v1/namespaces/${namespace}/pods/${pod}/log`,
    ];
    for (const path of forbidden) {
      for (const { status } of await send(path)) assert([403, 404].includes(status), `${path}: ${status}`);
    }
    for (const path of own.flatMap((release) => reads.map((read) => `${release}/${read}`))) {
      for (const { status, text } of await send(path)) {
        assert(status < 500 && !text.includes(CONFIDENTIAL) && !text.includes(uid), `${path}: ${status} ${text}`);
      }
    }
  }
}
