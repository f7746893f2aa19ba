/** Tests variable substitution from ConfigMaps, Secrets and the Release spec, on a simulated cluster. */
import assert from "node:assert/strict";
import { RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { KubeObject, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { condition, CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const PASSWORD = "Correct-Horse-42";
const FILES = {
  "web/a.yaml": `apiVersion: apps/v1
kind: Deployment
metadata:
  name: web-\${REGION}
spec:
  replicas: \${REPLICAS}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: c, image: "web:\${VERSION:=v1}", env: [{name: URL, value: "db://app:\${PASSWORD}@db"}]}
`,
  "web/b.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: script, annotations: {convoy.kumodo.io/substitute: Disabled}}
data: {run: "for x in \${list}; do :; done"}
`,
};

const sync = (system: System, name: string) =>
  system.client.raw({
    method: "POST",
    path: `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/${name}/sync`,
    body: {},
  });

Deno.test("missing variables are reported, changed variables start a rollout, and Secret values are redacted", async () => {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  const variables = (data: Record<string, string>) =>
    system.apply(CONFIG_MAPS, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "cluster", namespace: NS },
      data,
    });
  await system.repository.commit(FILES);
  await system.addRepository();
  await variables({ REGION: "from-map", REPLICAS: "1" });
  await system.addRelease("web", {
    spec: {
      render: {
        substitute: {
          variables: { REGION: "eu" },
          variablesFrom: [
            { kind: "ConfigMap", name: "cluster" },
            { kind: "Secret", name: "db", key: "password", variable: "PASSWORD" },
            { kind: "Secret", name: "none", optional: true },
          ],
        },
      },
    },
  });
  const waitForFailure = async (message: RegExp) => {
    const matches = (r: Parameters<typeof condition>[0]) =>
      hasCondition(r, "Applied", "False", "RenderFailed") && message.test(condition(r, "Applied")!.message);
    await system.until("web", matches, String(message));
  };
  await waitForFailure(/Secret default\/db not found: create it/);
  const secret = (stringData: object) =>
    system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { name: "db", namespace: NS }, stringData });
  await secret({ other: "x" });
  await sync(system, "web");
  await waitForFailure(/Secret default\/db has no key "password".*spec\.render\.substitute\.variablesFrom/);
  await secret({ password: PASSWORD });
  await variables({ REGION: "from-map" });
  await sync(system, "web");
  await waitForFailure(
    /web\/a\.yaml:1: Deployment "web-\$\{REGION\}": spec\.replicas needs the variable REPLICAS, which is not set/,
  );

  await variables({ REPLICAS: "1" });
  await sync(system, "web");
  const first = await system.untilRolledOut("web");
  const deployment = () => target.get<Unstructured>(DEPLOYMENTS, { namespace: "default", name: "web-eu" });
  type Spec = { replicas: number; template: { spec: { containers: { image: string; env: { value: string }[] }[] } } };
  const spec = (await deployment()).spec as unknown as Spec;
  assert.equal(spec.replicas, 1);
  assert.equal(spec.template.spec.containers[0]!.image, "web:v1");
  assert.equal(spec.template.spec.containers[0]!.env[0]!.value, `db://app:${PASSWORD}@db`);
  const script = await target.get<Unstructured>(CONFIG_MAPS, { namespace: "default", name: "script" });
  assert.deepEqual(script.data, { run: "for x in ${list}; do :; done" });

  await variables({ REPLICAS: "2" });
  await sync(system, "web");
  await eventually(async () => ((await deployment()).spec as unknown as Spec).replicas === 2, {
    timeout: 20_000,
    on: "the new value on the target",
  });
  assert.notEqual((await system.untilRolledOut("web")).status!.renderRef, first.status!.renderRef);

  // The target's validation error quotes the rejected value, which must be redacted.
  await system.repository.commit({
    "web/c.yaml":
      "apiVersion: v1\nkind: Service\nmetadata: {name: bad}\nspec: {type: '${PASSWORD}', ports: [{port: 80}]}\n",
  });
  const rejected = await system.until(
    "web",
    (r) => hasCondition(r, "Applied", "False", "ApplyFailed"),
    "the Service to be rejected",
  );
  assert.match(condition(rejected, "Applied")!.message, /Service .*\[redacted\]/);
  const events = await system.client.raw<{ items: KubeObject[] }>({
    method: "GET",
    path: `/api/v1/namespaces/${NS}/events`,
  });
  const reported = JSON.stringify([rejected, events, await system.inventory("web")]);
  assert.equal(reported.includes(PASSWORD), false, "the Secret's value must not be reported");
  target.close();
});
