/** Ownership changes that need the real kubectl, validation or controllers. Run by {@link ./apply_test.ts}. @module */
import assert from "node:assert/strict";
import { deployment, getContainer, getSpec, object, release, TestTarget } from "../../../support/cluster/apply.ts";
import { type JsonObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { kubectl as kubectlPath } from "../binaries.ts";

const FROM_FIELD = { name: "A", valueFrom: { fieldRef: { apiVersion: "v1", fieldPath: "metadata.name" } } };
const ENV = { env: [{ name: "A", value: "1" }] };

function web(container: object = {}, pod: object = {}): Unstructured {
  const manifest = deployment("img:1", { replicas: 0 }, container);
  Object.assign((getSpec(manifest).template as JsonObject).spec!, pod);
  return manifest;
}

const service = (spec: object) => object("v1", "Service", "web", { spec: { selector: { app: "web" }, ...spec } });
const budget = (spec: object) => object("policy/v1", "PodDisruptionBudget", "web", { spec });
const mounted = (source: object) =>
  web({ volumeMounts: [{ name: "v", mountPath: "/v" }] }, { volumes: [{ name: "v", ...source }] });

function clusterScoped(apiVersion: string, kind: string, content: object): Unstructured {
  return { apiVersion, kind, metadata: { name: deployment().metadata.namespace! }, ...content };
}

/** Each case returns the object that another manager created, the manifest, and the path that must be removed. */
const INCOMPATIBLE: Record<string, () => [Unstructured, Unstructured, string]> = {
  "value to valueFrom": () => [web({ ...ENV, tty: true }), web({ env: [FROM_FIELD] }), "/env[name=A]/value"],
  "valueFrom to value": () => [web({ env: [{ name: "B" }, FROM_FIELD] }), web(ENV), "/env[name=A]/valueFrom"],
  "probe handlers": () => [
    web({ livenessProbe: { httpGet: { port: 80 }, periodSeconds: 7 } }),
    web({ livenessProbe: { tcpSocket: { port: 80 } } }),
    "/livenessProbe/httpGet",
  ],
  "volume sources": () => [mounted({ emptyDir: {} }), mounted({ secret: { secretName: "s" } }), "[name=v]/emptyDir"],
  "a renumbered port": () => [
    web({ ports: [{ name: "http", containerPort: 80 }, { name: "debug", containerPort: 9 }] }),
    web({ ports: [{ name: "http", containerPort: 8080 }] }),
    "/ports[containerPort=80,protocol=TCP]",
  ],
  "a request above a limit": () => [
    web({ resources: { limits: { cpu: "1", memory: "1Gi" } } }),
    web({ resources: { requests: { cpu: "2" } } }),
    "/resources/limits/cpu",
  ],
  "disruption budgets": () => [budget({ minAvailable: 1 }), budget({ maxUnavailable: 1 }), "/spec/minAvailable"],
  "Service types": () => [
    service({ type: "LoadBalancer", ports: [{ port: 80 }], loadBalancerSourceRanges: ["192.0.2.0/24"] }),
    service({ type: "ClusterIP", ports: [{ port: 80 }] }),
    "/spec/loadBalancerSourceRanges",
  ],
};

/** Registers the field ownership tests. `kubeconfig` is not called until they run. */
export function testFieldOwners(kubeconfig: () => string): void {
  async function kubectl(command: string, input?: Unstructured): Promise<void> {
    const args = ["--kubeconfig", kubeconfig(), "-n", deployment().metadata.namespace!, ...command.split(" ")];
    const env = { KUBE_EDITOR: "sed -i s/img:1/img:9/" };
    const child = new Deno.Command(await kubectlPath(), { args, env, stdin: "piped", stdout: "null", stderr: "piped" })
      .spawn();
    await new Blob(input ? [stringifyJson(input)] : []).stream().pipeTo(child.stdin);
    const { code, stderr } = await child.output();
    assert.equal(code, 0, new TextDecoder().decode(stderr));
  }

  for (const commands of [["create"], ["create --save-config"], ["apply"], ["apply", "apply --server-side"]]) {
    Deno.test(`a takeover after kubectl ${commands.at(-1)} keeps the pods, and dropped fields are removed`, async () => {
      await using t = await TestTarget.start();
      const manifest = web({
        ...ENV,
        args: ["a"],
        ports: [{ containerPort: 80 }],
        livenessProbe: { httpGet: { port: 80 } },
      });
      for (const command of commands) await kubectl(`${command} -f -`, manifest);
      await kubectl("rollout restart deploy/web");
      const before = await t.live(manifest);
      assert.deepEqual((await t.converge(manifest)).spec, before.spec);
      for (const field of ["env", "args", "ports", "livenessProbe"]) delete getContainer(before)[field];
      assert.deepEqual((await t.converge(web())).spec, before.spec);
    });
  }

  Deno.test("an apply reverts each kubectl command that changes the manifest's fields", async () => {
    await using t = await TestTarget.start();
    const manifest = web({ env: [FROM_FIELD] });
    const hasRevision = (revision: string) =>
      eventually(
        async () => (await t.live(manifest)).metadata.annotations?.["deployment.kubernetes.io/revision"] === revision,
        { on: `revision ${revision}`, timeout: 20_000 },
      );
    await t.apply(web(ENV));
    await hasRevision("1");
    const { spec } = await t.converge(manifest);
    await hasRevision("2");
    for (
      const command of [
        "rollout undo deploy/web",
        "edit deploy/web",
        "set env deploy/web A=2",
        "set image deploy/web c=img:9",
        "scale deploy/web --replicas=1",
        'patch deploy/web -p {"spec":{"replicas":1}}',
        "replace -f -",
      ]
    ) {
      await kubectl(command, command.endsWith("-f -") ? web(ENV) : undefined);
      assert.notDeepEqual((await t.live(manifest)).spec, spec, command);
      assert.deepEqual((await t.converge(manifest)).spec, spec, command);
    }
    for (const command of ["label", "annotate", "set env"]) await kubectl(`${command} deploy/web added=1`);
    await kubectl("rollout restart deploy/web");
    assert.equal((await t.apply(manifest)).kind, "unchanged");
  });

  Deno.test("objects from kubectl expose, autoscale and create secret are taken over in place", async () => {
    await using t = await TestTarget.start();
    await t.apply(web());
    await kubectl("expose deploy/web --port=80");
    const { clusterIP } = getSpec(await t.live(service({})));
    const ports = [{ name: "http", port: 8080, targetPort: 80, protocol: "TCP" }];
    const exposed = getSpec(await t.converge(service({ ports })));
    assert.deepEqual([exposed.clusterIP, exposed.ports], [clusterIP, ports]);

    await kubectl("autoscale deploy/web --max=5");
    const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
    const target = { type: "Utilization", averageUtilization: 60 };
    const metrics = [{ type: "Resource", resource: { name: "memory", target } }];
    const autoscaler = (version: string, spec: object) =>
      object(`autoscaling/${version}`, "HorizontalPodAutoscaler", "web", {
        spec: { scaleTargetRef, maxReplicas: 3, ...spec },
      });
    await t.apply(autoscaler("v1", { targetCPUUtilizationPercentage: 50 }));
    assert.deepEqual(getSpec(await t.converge(autoscaler("v2", { metrics }))).metrics, metrics);

    await kubectl("create secret generic db --from-literal=user=app --from-literal=password=real");
    await t.converge(object("v1", "Secret", "db", { stringData: { user: "app" } }));
    assert.deepEqual((await t.converge(object("v1", "Secret", "db"))).data, { password: btoa("real") });
  });

  for (const [name, objects] of Object.entries(INCOMPATIBLE)) {
    Deno.test(`only the incompatible field of another manager is removed: ${name}`, async () => {
      await using t = await TestTarget.start();
      const [theirs, manifest, path] = objects();
      await t.client.create(t.resource(theirs), theirs, { fieldManager: "other" });
      const dry = (await t.dryRun(manifest))!;
      const outcome = await t.apply(manifest);
      assert.ok(outcome.kind === "changed");
      assert.deepEqual(outcome.removedFields?.map((removed) => removed.slice(-path.length)), [path]);
      assert.deepEqual((await t.converge(manifest)).spec, dry.result.spec);
    });
  }

  Deno.test("an invalid manifest, or a conflict with an ignored field, removes nothing", async () => {
    await using t = await TestTarget.start();
    const { spec } = await t.client.create(t.resource(web()), web({ ...ENV, tty: true }), { fieldManager: "other" });
    await assert.rejects(t.apply(web({ env: [FROM_FIELD], imagePullPolicy: "Sometimes" })), /Sometimes/);
    const ignore = [{ paths: ["/spec/template/spec/containers/*/env/*/value"] }];
    await assert.rejects(
      t.apply(web({ env: [FROM_FIELD] }), release({ drift: { mode: "Report", ignore } })),
      /valueFrom/,
    );
    assert.deepEqual((await t.converge(web())).spec, spec);
  });

  Deno.test("custom resources: exclusive fields, nulls, and a map that loses its last key", async () => {
    await using t = await TestTarget.start();
    const text = { type: "string" };
    await t.define("Choice", ["v1"], {
      type: "object",
      properties: {
        a: text,
        b: text,
        c: text,
        mode: { ...text, enum: ["x"] },
        map: { type: "object", additionalProperties: text },
      },
      "x-kubernetes-validations": [{ rule: "has(self.a) != has(self.b)" }],
    });
    const choice = (spec: object) => object("demo.example/v1", "Choice", "c", { spec });
    await t.apply(choice({ a: "1", mode: null, map: { "example.com/x": null, y: "1" } }));
    await t.edit(choice({}), { spec: { a: "2", c: "3" } });
    assert.deepEqual((await t.converge(choice({ b: "1", mode: null, map: {} }))).spec, { b: "1", c: "3", map: {} });
  });

  Deno.test("manifests that only server-side apply rejects give the same objects as kubectl create", async () => {
    await using t = await TestTarget.start();
    const hostAliases = [{ ip: "192.0.2.1", hostnames: ["a"] }, { ip: "192.0.2.1", hostnames: ["b"] }];
    const containers = [{ name: "c", image: "i", env: [...ENV.env, FROM_FIELD] }];
    for (
      const manifest of [
        web({ env: null, resources: { limits: null } }, {
          hostAliases,
          imagePullSecrets: [{ name: "a" }, { name: "a" }],
        }),
        web({}, { imagePullSecrets: [null] }),
        web({ ports: [{ containerPort: 80, protocol: null }] }, {
          imagePullSecrets: [{ name: null }],
          nodeSelector: null,
        }),
        object("batch/v1", "Job", "j", {
          spec: { suspend: true, template: { spec: { restartPolicy: "Never", containers } } },
        }),
      ]
    ) {
      const podOf = (o: Unstructured) => (getSpec(o).template as JsonObject).spec;
      const remove = () =>
        t.client.delete(t.resource(manifest), manifest.metadata, { propagationPolicy: "Background" });
      await kubectl("create --field-manager=helm -f -", manifest);
      const expected = await t.live(manifest);
      assert.deepEqual((await t.converge(manifest)).spec, expected.spec);
      await remove();
      await t.apply(manifest);
      assert.deepEqual(podOf(await t.converge(manifest)), podOf(expected));
      await remove();
    }
  });

  Deno.test("an empty map in the manifest remains when its adopted fields are removed", async () => {
    await using t = await TestTarget.start();
    const old = budget({ minAvailable: 1, selector: { matchLabels: { app: "web" } } });
    const set = {
      ...deployment("img:1", { replicas: 0, updateStrategy: { type: "RollingUpdate", rollingUpdate: {} } }),
      kind: "StatefulSet",
    };
    const create = (o: Unstructured) => t.client.create(t.resource(o), o, { fieldManager: "helm" });
    const { spec } = await create(set);
    assert.deepEqual((await t.converge(set)).spec, spec);
    await create(old);
    assert.deepEqual(getSpec(await t.converge(budget({ minAvailable: 1, selector: {} }))).selector, {});
  });

  Deno.test("an injected CA bundle survives a placeholder in the manifest", async () => {
    await using t = await TestTarget.start();
    const configuration = (clientConfig: object, timeoutSeconds = 1) =>
      clusterScoped("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", {
        // The webhook has no rules, so it is never called.
        webhooks: [{
          name: "check.demo.example",
          admissionReviewVersions: ["v1"],
          sideEffects: "None",
          timeoutSeconds,
          clientConfig: { service: { namespace: "none", name: "none" }, ...clientConfig },
        }],
      });
    const bundleOf = (o: Unstructured) => (o.webhooks as { clientConfig: JsonObject }[])[0]!.clientConfig.caBundle;
    const caBundle = btoa("-----BEGIN CERTIFICATE-----a");
    const own = btoa("-----BEGIN CERTIFICATE-----b");
    await t.apply(configuration({ caBundle: "Cg==" }));
    await t.edit(configuration({}), configuration({ caBundle }), "cainjector");
    for (const [i, placeholder] of [{ caBundle: "Cg==" }, { caBundle: "" }, { caBundle: null }, {}].entries()) {
      assert.equal(bundleOf(await t.converge(configuration(placeholder, i + 2))), caBundle);
    }
    assert.equal(bundleOf(await t.converge(configuration({ caBundle: own }))), own);
    await t.client.delete(t.resource(configuration({})), configuration({}).metadata);
  });

  Deno.test("a ClusterRole that becomes aggregated is never without rules", async () => {
    await using t = await TestTarget.start();
    const role = (content: object) => clusterScoped("rbac.authorization.k8s.io/v1", "ClusterRole", content);
    const rules = [{ apiGroups: [""], resources: ["pods"], verbs: ["get"] }];
    await t.apply(role({ rules }));
    const outcome = await t.apply(
      role({ rules: [], aggregationRule: { clusterRoleSelectors: [{ matchLabels: { a: "b" } }] } }),
    );
    assert.ok(outcome.kind === "changed");
    assert.deepEqual(outcome.object.rules, rules);
    await t.client.delete(t.resource(role({})), role({}).metadata);
  });

  Deno.test("a claim keeps the volume and class that were assigned to it", async () => {
    await using t = await TestTarget.start();
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    const claim = object("v1", "PersistentVolumeClaim", "d", {
      spec: { ...spec, volumeName: "", storageClassName: null },
    });
    await t.apply(claim);
    await t.edit(claim, { spec: { volumeName: "assigned", storageClassName: "standard" } });
    const before = await t.live(claim);
    assert.deepEqual((await t.converge(claim)).spec, before.spec);
  });

  for (const creator of ["convoy", "helm"]) {
    Deno.test(`a custom resource from ${creator} is updated after moving to a version with a new default`, async () => {
      await using t = await TestTarget.start();
      const group = `${deployment().metadata.namespace}.example`;
      const integer = { type: "integer" };
      const version = (name: string, storage: boolean, extra: object = {}) => {
        const spec = { type: "object", properties: { size: integer, old: integer, ...extra } };
        const properties = { spec, status: { type: "object", properties: { seen: integer } } };
        const schema = { openAPIV3Schema: { type: "object", properties } };
        return { name, served: true, storage, subresources: { status: {} }, schema };
      };
      const definition = (...versions: object[]) =>
        clusterScoped("apiextensions.k8s.io/v1", "CustomResourceDefinition", {
          metadata: { name: `things.${group}` },
          spec: { group, scope: "Namespaced", names: { kind: "Thing", plural: "things" }, versions },
        });
      const thing = (name: string, spec: object = {}) => object(`${group}/${name}`, "Thing", "t", { spec });
      const first = thing("v1beta1", { size: 1, old: 1 });
      const wait = { on: "the version is served", timeout: 20_000 };
      await t.apply(definition(version("v1beta1", true)));
      const created = await eventually(() => t.client.apply(t.resource(first), first, { fieldManager: creator }), wait);
      await t.edit(first, { status: { seen: 0 } }, "operator", "status");
      await t.apply(
        definition(version("v1beta1", false), version("v1", true, { mode: { type: "string", default: "a" } })),
      );
      await eventually(() => t.live(thing("v1")), wait);
      for (const size of [1, 2, 3]) {
        await t.edit(first, { status: { seen: size } }, "operator", "status");
        const { metadata, spec, status } = await t.converge(thing("v1", { size }));
        assert.deepEqual([metadata.uid, spec, status], [created.metadata.uid, { size, mode: "a" }, { seen: size }]);
      }
      assert.deepEqual(await t.managers(thing("v1")), ["convoy/Apply", "operator/Update"]);
      await t.client.delete(t.resource(definition()), definition().metadata);
    });
  }
}
