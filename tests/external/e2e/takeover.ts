/** Observes and takes over running workloads that have the metadata of Flux and Argo CD. @module */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, type KubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { createAs, TOOLS } from "../../support/cluster/other_tools.ts";
import { waitFor } from "./installation.ts";
import { type Tools, TOOLS_IMAGE } from "./tools.ts";

function deployment(namespace: string, name: string) {
  const containers = [{ name: "web", image: TOOLS_IMAGE, command: ["httpd", "-f"] }];
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { namespace, name },
    spec: {
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: { terminationGracePeriodSeconds: 0, containers } },
    },
  };
}

/** @param client A client of Convoy's API. */
export async function testTakeover(tools: Tools, namespace: string, client: KubeClient): Promise<void> {
  const target = `${namespace}-takeover`;
  const key = { namespace, name: "takeover" };
  const kubectl = (args: string) => tools.cluster.kubectl(`-n ${target} ${args}`);
  const apply = (resource: typeof RELEASES, spec: object) => {
    const object = { apiVersion: API_VERSION, kind: resource.kind, metadata: key, spec };
    return client.apply(resource, object, { fieldManager: "e2e" });
  };
  const untilTrue = (...types: string[]) =>
    waitFor(`${types} of the takeover`, async () => {
      const { status } = await client.get<Release>(RELEASES, key);
      return types.every((type) => status?.conditions?.some((c) => c.type === type && c.status === "True"));
    });
  const identities = () =>
    kubectl(
      "get deployments,replicasets,pods -o jsonpath={.items[*].metadata.uid}{..containerStatuses[*].containerID}",
    );

  await using stack = new AsyncDisposableStack();
  await kubectl(`create namespace ${target}`);
  stack.defer(async () => void await kubectl(`delete namespace ${target} --wait=false`));
  const node = stack.adopt(
    createKubeClient(await kubeconfigFileTransport(tools.cluster.node.kubeconfig)),
    (node) => node.close(),
  );
  for (const [name, tool] of Object.entries(TOOLS)) await createAs(tool, node, deployment(target, name));
  await tools.shell(
    `git init -q -b main /git/${target}; cd /git/${target}; cat >all.yaml; git add .
    git -c user.name=test -c user.email=test@convoy.invalid commit -qm all`,
    Object.keys(TOOLS).map((name) => JSON.stringify(deployment(target, name))).join("\n---\n"),
  );
  await apply(GIT_REPOSITORIES, { url: `http://${tools.address}/cgi-bin/git/${target}`, ref: { branch: "main" } });
  const spec = { cluster: { name: "local" }, source: { git: { repository: key.name } } };
  await apply(RELEASES, { ...spec, observeOnly: true });
  await untilTrue("InSync", "Healthy");
  const before = await identities();
  assert.equal(before.match(/containerd:\/\//g)?.length, Object.keys(TOOLS).length);

  await apply(RELEASES, spec);
  await untilTrue("Applied", "InSync", "Healthy", "RolloutSucceeded");
  assert.equal(await identities(), before);
  assert.doesNotMatch(await kubectl("get deployments -o jsonpath={.items[*].metadata}"), /fluxcd\.io|argoproj\.io/);
}
