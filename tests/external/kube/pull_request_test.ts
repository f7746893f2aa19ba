/** Follows a pull request from opening to closing, with a real Gitea and a real control plane. */
import assert from "node:assert/strict";
import { API_VERSION, NAMESPACES, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { Gitea, REPO } from "../../support/git_host/gitea.ts";
import { hasMicromamba } from "../../support/programs/conda.ts";
import { CONFIG_MAPS, NS, startSystem, targetResource } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const MARKUP = "``` </details> <img src=x> [link](https://example.com) @team #1 **bold**";
const ADMISSION = "admissionregistration.k8s.io";
const RBAC = "rbac.authorization.k8s.io";

const until = <T>(on: string, condition: () => T | Promise<T>) =>
  eventually(condition, { timeout: 90_000, every: 250, on });
const settings = (data: object) => ({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "shop" }, data });
const files = (data: object) => ({ "shop/settings.yaml": JSON.stringify(settings(data)) });

/** Adds the permissions of environments, and a policy that rejects the key `debug` in production. */
async function prepareCluster(client: KubeClient): Promise<void> {
  const name = "shop";
  const add = (group: string, plural: string, kind: string, fields: object) => {
    const object = { apiVersion: `${group}/v1`, kind, metadata: { name }, ...fields };
    return client.apply(targetResource(group, "v1", plural, kind, false), object, { fieldManager: "test" });
  };
  await add(RBAC, "clusterroles", "ClusterRole", {
    rules: [{ apiGroups: [""], resources: ["namespaces", "configmaps"], verbs: ["*"] }, {
      apiGroups: ["*"],
      resources: ["*"],
      verbs: ["list"],
    }],
  });
  await add(RBAC, "clusterrolebindings", "ClusterRoleBinding", {
    roleRef: { apiGroup: RBAC, kind: "ClusterRole", name },
    subjects: [{ kind: "ServiceAccount", namespace: "shop-pr-1", name: "preview" }],
  });
  await add(ADMISSION, "validatingadmissionpolicies", "ValidatingAdmissionPolicy", {
    spec: {
      matchConstraints: {
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": NS } },
        resourceRules: [{
          apiGroups: [""],
          apiVersions: ["v1"],
          operations: ["CREATE", "UPDATE"],
          resources: ["configmaps"],
          resourceNames: [name],
        }],
      },
      validations: [{
        expression: "!has(object.data.debug)",
        messageExpression: "'no debugging in production: ' + object.data.debug",
      }],
    },
  });
  await add(ADMISSION, "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", {
    spec: { policyName: name, validationActions: ["Deny"] },
  });
  const probe = { ...settings({ debug: "on" }), metadata: { namespace: NS, name } };
  await until(
    "the policy",
    () =>
      client.create(CONFIG_MAPS, probe, { dryRun: true }).then(
        () => false,
        ({ message }) => /no debugging/.test(message),
      ),
  );
}

Deno.test("a pull request gets a comment and an environment until it closes (needs micromamba)", {
  ignore: !hasMicromamba,
}, async () => {
  await using real = await realCluster();
  await using gitea = await Gitea.start();
  await using system = await startSystem({ clusters: [], flags: { notificationHosts: gitea.proxyUrl } });
  const readData = async (namespace: string) =>
    (await real.client.get<KubeObject & { data: object }>(CONFIG_MAPS, { namespace, name: "shop" })).data;
  const untilStatuses = (sha: string, expected: object) =>
    until("the statuses", async () => {
      assert.deepEqual(await gitea.readStatuses(sha), expected);
      return true;
    });
  const untilComment = (sha: string) =>
    until(
      "the comment",
      async () => (await gitea.readComments(1)).find(({ body }) => body.includes(`only to commit \`${sha}`)),
    );

  await prepareCluster(real.client);
  await system.addCluster("c1", real.kubeconfigText);
  const main = await system.repository.commit(files({ color: "red" }));
  await gitea.push(system, "main");
  // With this interval, only webhooks cause a listing.
  await gitea.connect(system, "1h");
  await system.addRelease("shop");
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { namespace: NS, name: "shop" },
    spec: {
      clusters: { selector: {} },
      items: { pullRequests: { repository: "apps", labels: ["preview"] } },
      onUnmatch: "Delete",
      template: {
        spec: {
          serviceAccountName: "preview",
          source: { git: { repository: "apps", path: "shop" } },
          render: { targetNamespace: "shop-pr-${{ item.number }}", overrideNamespace: true },
          createNamespace: { deletionPolicy: "Delete" },
        },
      },
    },
  });
  await untilStatuses(main, { convoy: "success" });

  gitea.intercept = async ({ method, url }, respond) => {
    const response = await respond();
    const isLost = method === "POST" && url.endsWith("/comments");
    return isLost ? new Response("", { status: 504 }) : response;
  };
  const data = { debug: MARKUP, notes: `a\n\`\`\`\n${MARKUP}\n` };
  const first = await system.repository.commitToBranch("change", files(data));
  await gitea.push(system, "change");
  await gitea.open("change");
  const { id, body } = await untilComment(first);
  assert.match(body, /ValidatingAdmissionPolicy 'shop'.*no debugging in production/);
  await untilStatuses(first, { "convoy/plan": "failure", "convoy/preview": "success" });
  assert.deepEqual(await readData("shop-pr-1"), data);

  const render = (Text: string) => gitea.api<string>("POST", `${REPO}/markdown`, { Text, Mode: "comment" });
  const interpreted = /<img|<a |<strong>bold/;
  assert.match(await render(`x ${MARKUP}`), interpreted);
  // Gitea links the hashes of commits.
  const html = (await render(body)).replace(/<a href="[^"]*\/commit\/\w+"/g, "");
  assert.doesNotMatch(html, interpreted);
  assert.equal(html.match(/&lt;img src=x&gt;/g)?.length, body.match(/<img src=x>/g)!.length);

  const second = await system.repository.commitToBranch("change", files({ color: "blue" }));
  await gitea.push(system, "change");
  const updated = await untilComment(second);
  assert.match(updated.body, /^\+ +color: blue$/m);
  assert.doesNotMatch(updated.body, /no debugging/);
  await untilStatuses(second, { "convoy/plan": "success", "convoy/preview": "success" });
  assert.deepEqual((await gitea.readComments(1)).map((comment) => comment.id), [id]);
  assert.deepEqual(await readData("shop-pr-1"), { color: "blue" });
  assert.deepEqual(await gitea.readStatuses(main), { convoy: "success" });

  await gitea.api("PATCH", `${REPO}/pulls/1`, { state: "closed" });
  await until(
    "the namespace's deletion",
    async () => !await ignoreNotFound(real.client.get(NAMESPACES, { name: "shop-pr-1" })),
  );
  await until("the Release's deletion", async () => !await ignoreNotFound(system.release("shop-1-c1")));
  assert.deepEqual(await readData(NS), { color: "red" });
});
