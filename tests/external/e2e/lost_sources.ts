/** Rolls a set back after its Git server has stopped and Convoy has lost its artifacts. @module */
import assert from "node:assert/strict";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { type Installation, waitFor } from "./installation.ts";
import { type Tools, TOOLS_IMAGE } from "./tools.ts";

/** A Cluster for the one node, and the namespace of the application on it. */
const PRODUCTION = "e2e-outage";
/** The set has a Git server of its own, so that the other applications keep theirs. */
const PORT = 8418;

const buildServer = (version: string): string => `
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart}
spec:
  selector: {matchLabels: {app: cart}}
  template:
    metadata: {labels: {app: cart}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - {name: cart, image: ${TOOLS_IMAGE}, command: [sh, -ec, "echo ${version} >index.html; exec httpd -f"]}
`;

const buildObjects = (url: string): object[] =>
  [
    { kind: "Cluster", metadata: { name: PRODUCTION }, spec: { inCluster: true } },
    { kind: "GitRepository", metadata: { name: "cart" }, spec: { url, ref: { branch: "main" }, interval: "2s" } },
    {
      kind: "ReleaseSet",
      metadata: { name: "cart" },
      spec: {
        clusters: { names: [PRODUCTION] },
        template: { spec: { source: { git: { repository: "cart" } }, render: { targetNamespace: PRODUCTION } } },
        strategy: { steps: [{ name: "prod", clusters: { names: [PRODUCTION] }, soak: "1s" }] },
      },
    },
  ].map((object) => ({ apiVersion: API_VERSION, ...object }));

/** Adds steps to the test of an installation. @param replacePods adds a step that replaces every pod of Convoy */
export async function testLostSources(
  convoy: Installation,
  tools: Tools,
  replacePods: () => Promise<void>,
): Promise<void> {
  const { cluster } = tools;
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () =>
    void await cluster.kubectl(`delete namespace ${PRODUCTION} --ignore-not-found --wait=false`)
  );

  const run = (line: string) => runConvoy(cluster.node.kubeconfig, ...line.split(" "), "-n", convoy.namespace);
  async function succeed(line: string): Promise<void> {
    const { code, err } = await run(line);
    assert.equal(code, 0, err);
  }
  const commit = (version: string): Promise<string> =>
    tools.shell(
      `git init -q -b main /git/cart; cd /git/cart; cat >cart.yaml; git add .
      git -c user.name=test -c user.email=test@convoy.invalid commit -qm ${version}; git rev-parse HEAD`,
      buildServer(version),
    );
  async function waitUntilServed(version: string): Promise<void> {
    const address = await cluster.kubectl(`-n ${PRODUCTION} get service cart -o jsonpath={.spec.clusterIP}`);
    await waitFor(version, async () => await tools.shell(`timeout 5 wget -qO- http://${address}`) === version);
  }
  const findCommand = (line: string, pattern: RegExp): Promise<string> =>
    waitFor(`convoy ${line} to suggest ${pattern}`, async () => {
      const { out } = await run(line);
      assert.match(out, pattern);
      return pattern.exec(out)![1];
    });

  await convoy.step("a set deploys two versions, and then its Git server stops", async () => {
    await cluster.kubectl(`create namespace ${PRODUCTION}`);
    await cluster.kubectl(`-n ${PRODUCTION} create service clusterip cart --tcp=80`);
    const server = await tools.shell(`httpd -f -p ${PORT} -h /www </dev/null >/dev/null 2>&1 & echo $!`);
    const first = await commit("v1");
    const items = buildObjects(`http://${tools.address}:${PORT}/cgi-bin/git/cart`);
    await convoy.kubectl("create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    await succeed(`wait releaseset/cart --revision ${first}`);
    await succeed(`wait releaseset/cart --revision ${await commit("v2")}`);
    await waitUntilServed("v2");
    await tools.shell(`kill ${server}`);
  });

  await replacePods();

  await convoy.step("without Git and artifacts, the commands that convoy status suggests roll it back", async () => {
    const status = await findCommand("status", /Next: convoy (status releaseset\/cart)/);
    await succeed(`${await findCommand(status, /^ {2}convoy (rollback \S+ --step prod --revision \S+)/m)} --wait`);
    await waitUntilServed("v1");
    for (
      const name of ["releaseset/cart", `release/cart-${PRODUCTION}`, "gitrepository/cart", `cluster/${PRODUCTION}`]
    ) {
      await convoy.kubectl(`delete ${name} --timeout=2m`);
    }
    await convoy.kubectl("delete gitrepositories -l convoy.kumodo.io/release-set=cart");
  });
}
