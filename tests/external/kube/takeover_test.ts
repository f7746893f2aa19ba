/** Observing and taking over the objects of Flux, Argo CD and Helm on a real control plane, and the way back to Helm. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { NAMESPACES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { parseDocuments, parseYaml } from "../../../shared/base/yaml/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { createAs, resourceOf, type Tool, TOOLS } from "../../support/cluster/other_tools.ts";
import { run } from "../../support/node/run.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, hasCondition, NS, startSystem, targetResource } from "../../harness/system.ts";
import { pinnedProgram } from "./binaries.ts";
import { realCluster } from "./suite.ts";

const RBAC = "rbac.authorization.k8s.io";
const EXTRA_ENV = "/spec/template/spec/containers[name=web]/env";

const manifests = (namespace: string, env = "") =>
  `apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: ${namespace}}
spec:
  replicas: 0
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      serviceAccountName: default
      hostNetwork: false
      volumes: [{name: config, configMap: {name: web}}]
      containers:
      - name: web
        image: web:1
        ports: [{containerPort: 80}]
        resources: {requests: {cpu: 0.5}}
        readinessProbe: {httpGet: {port: 80}}
        ${env}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: ${namespace}}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Secret
metadata: {name: web, namespace: ${namespace}}
stringData: {password: unchanged}
`;
const parse = (text: string) => parseDocuments(text).map(({ value }) => value as unknown as Unstructured);
const inSync = (status: string) => (release: Release) =>
  hasCondition(release, "InSync", status) && hasCondition(release, "Healthy", "True");

Deno.test("takeover on a real control plane", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  await system.addCluster("c1", real.kubeconfigText);
  let commits: Promise<unknown> = system.repository.commit({ "README.md": "" }).then(() => system.addRepository());
  const push = (files: Record<string, string>) => commits = commits.then(() => system.repository.commit(files));

  async function createNamespace(prefix: string): Promise<string> {
    const name = `${prefix}-${crypto.randomUUID().slice(0, 8)}`;
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
    return name;
  }

  const readAll = (namespace: string) =>
    Promise.all(parse(manifests(namespace)).map((o) => client.get<Unstructured>(resourceOf(o), o.metadata)));
  const identities = async (namespace: string) =>
    (await readAll(namespace)).map(({ metadata, spec, data }) => [metadata.uid, spec, data]);

  /** Adds a Cluster with the namespace's name, whose credentials can only read that namespace. */
  async function addReadOnlyCluster(name: string): Promise<void> {
    const metadata = { namespace: name, name };
    const apiVersion = `${RBAC}/v1`;
    const path = `/api/v1/namespaces/${name}/serviceaccounts`;
    await client.raw({ method: "POST", path, body: { metadata } });
    const rules = [{ apiGroups: ["*"], resources: ["*"], verbs: ["get", "list", "watch"] }];
    await client.create<Unstructured>(targetResource(RBAC, "v1", "roles", "Role"), {
      apiVersion,
      kind: "Role",
      metadata,
      rules,
    });
    await client.create<Unstructured>(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
      apiVersion,
      kind: "RoleBinding",
      metadata,
      roleRef: { apiGroup: RBAC, kind: "Role", name },
      subjects: [{ kind: "ServiceAccount", ...metadata }],
    });
    const { status: { token } } = await client.raw<{ status: { token: string } }>(
      { method: "POST", path: `${path}/${name}/token`, body: { spec: {} } },
    );
    const config = parseYaml(real.kubeconfigText).value as { users: [{ user: unknown }] };
    config.users[0].user = { token };
    await system.addCluster(name, JSON.stringify(config));
  }

  async function testTool(title: string, tool: Tool): Promise<void> {
    const name = await createNamespace(title);
    const reader = `${name}-reader`;
    const env = "env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]";
    for (const object of parse(manifests(name, env))) await createAs(tool, client, object);
    await addReadOnlyCluster(name);
    await push({ [`${name}/app.yaml`]: manifests(name) });
    await system.addRelease(name, { spec: { observeOnly: true } });
    await system.addRelease(reader, { cluster: name, path: name, spec: { observeOnly: true } });
    for (const release of [name, reader]) {
      await system.until(release, inSync("False"), "the field that a takeover would remove");
      const { inventory = [] } = await system.inventory(release);
      assert.deepEqual(inventory.flatMap(({ drift }) => drift?.fields ?? []), [EXTRA_ENV], release);
    }

    await push({ [`${name}/app.yaml`]: manifests(name, env) });
    assert.doesNotMatch(condition(await system.until(name, inSync("True"), "a match"), "InSync")!.message, /Estimated/);
    assert.match(condition(await system.until(reader, inSync("True"), "a match"), "InSync")!.message, /Estimated/);
    for (const release of [name, reader]) {
      assert.deepEqual(await runConvoy(system.ready.kubeconfig!, "diff", release), { code: 0, out: "", err: "" });
    }
    const before = await identities(name);
    assert.doesNotMatch(JSON.stringify(await readAll(name)), /convoy/);

    await system.addRelease(name);
    await system.untilRolledOut(name);
    assert.deepEqual(await identities(name), before);
    // The other tool prunes by this metadata.
    const metadata = (await readAll(name)).map(({ metadata }) => metadata);
    assert.doesNotMatch(JSON.stringify(metadata), /fluxcd|argoproj|-controller"|helm\.sh|kubernetes.io\/instance/);
  }

  async function testHelm(): Promise<void> {
    const name = await createNamespace("helm");
    const program = await pinnedProgram("helm");
    const helm = (...args: string[]) => run(program, ["--kubeconfig", real.kubeconfig, "-n", name, ...args]);
    const chart = join(system.repository.folder, name);
    const render = { targetNamespace: name };
    const template = manifests(name, "env: [{name: V, value: {{ .Values.v | quote }}}]");
    await push({
      [`${name}/Chart.yaml`]: "{apiVersion: v2, name: app, version: 1.0.0}",
      [`${name}/values.yaml`]: "v: 1",
      [`${name}/templates/all.yaml`]: template,
    });
    await helm("install", name, chart);
    const installed = await identities(name);
    await system.addRelease(name, { spec: { render, observeOnly: true } });
    await system.until(name, inSync("True"), "a match");
    await system.addRelease(name, { spec: { render } });
    assert.equal((await system.untilRolledOut(name)).status?.history?.[0]?.action, "Upgrade");
    assert.deepEqual(await identities(name), installed);

    await push({ [`${name}/values.yaml`]: "v: 2" });
    await system.until(name, (r) => r.status?.history?.[1]?.result === "Succeeded", "the upgrade");
    const upgraded = await identities(name);
    await system.addRelease(name, { spec: { render, observeOnly: true } });
    await system.until(name, (r) => hasCondition(r, "Applied", "Unknown", "ObserveOnly"), "the observation");
    await helm("upgrade", "--install", name, chart, "--take-ownership", "--force-conflicts");
    assert.deepEqual(await identities(name), upgraded);
    await helm("upgrade", name, chart, "--set", "v=3", "--force-conflicts");
    await system.until(name, inSync("False"), "Helm's upgrade");
    const returned = await identities(name);
    await system.client.delete(RELEASES, { namespace: NS, name });
    await eventually(async () => !await ignoreNotFound(system.release(name)), { on: "deletion", timeout: 60_000 });
    assert.deepEqual(await identities(name), returned);
  }

  /** helm-controller stores Helm's record in the namespace of the HelmRelease, which its labels name. */
  async function testHelmRecord(): Promise<void> {
    const name = await createNamespace("record");
    const storage = await createNamespace("storage");
    const program = await pinnedProgram("helm");
    const chart = join(system.repository.folder, name);
    const helm = (...args: string[]) => run(program, ["--kubeconfig", real.kubeconfig, "-n", storage, ...args]);
    await push({
      [`${name}/Chart.yaml`]: "{apiVersion: v2, name: app, version: 1.0.0}",
      [`${name}/templates/all.yaml`]: manifests(name),
    });
    for (const verb of ["install", "upgrade"]) await helm(verb, name, chart);
    const labels = { "helm.toolkit.fluxcd.io/name": name, "helm.toolkit.fluxcd.io/namespace": storage };
    for (const object of parse(manifests(name))) {
      const patch = { type: "merge", body: { metadata: { labels } } } as const;
      await client.patch(resourceOf(object), object.metadata, patch, { fieldManager: "helm-controller" });
    }
    const before = await identities(name);
    const render = { targetNamespace: name };
    await system.addRelease(name, { spec: { render, observeOnly: true } });
    await system.until(name, inSync("True"), "a match");
    await system.addRelease(name, { spec: { render } });
    const { status } = await system.untilRolledOut(name);
    assert.deepEqual([status?.history?.[0]?.action, status?.renders?.[0]?.rollout], ["Upgrade", 3]);
    assert.deepEqual(await identities(name), before);
    assert.match(await helm("status", name), /STATUS: deployed/);
  }

  /** Flux converts each manifest to its Go type, which adds empty maps. Older versions also add a null timestamp. */
  async function testEmptyMaps(): Promise<void> {
    const name = await createNamespace("empty");
    const job = (job: string, metadata = "", resources = "") =>
      `apiVersion: batch/v1
kind: Job
metadata: {name: ${job}, namespace: ${name}}
spec:
  template:
    ${metadata}
    spec: {restartPolicy: Never, containers: [{name: run, image: job:1, ${resources}}]}
`;
    const applied = [
      job("new", "metadata: {}", "resources: {}"),
      job("old", "metadata: {creationTimestamp: null}", "resources: {}"),
    ].flatMap(parse);
    for (const object of applied) await createAs(TOOLS["flux-kustomize"], client, object);
    const readJobs = async () =>
      (await Promise.all(applied.map((o) => client.get<Unstructured>(resourceOf(o), o.metadata))))
        .map(({ metadata, spec }) => [metadata.uid, spec]);
    const before = await readJobs();
    await addReadOnlyCluster(name);
    await push({ [`${name}/jobs.yaml`]: `${job("new")}---\n${job("old")}` });
    await system.addRelease(name, { spec: { observeOnly: true } });
    await system.addRelease(`${name}-reader`, { cluster: name, path: name, spec: { observeOnly: true } });
    for (const release of [name, `${name}-reader`]) await system.until(release, inSync("True"), "a match");
    await system.addRelease(name);
    await system.untilRolledOut(name);
    assert.deepEqual(await readJobs(), before);
  }

  const step = (name: string, fn: () => Promise<void>) =>
    t.step({ name, fn, sanitizeOps: false, sanitizeResources: false, sanitizeExit: false });
  await Promise.all([
    ...Object.entries(TOOLS).map(([name, tool]) =>
      step(`${name}: the comparison predicts the takeover, also with read-only credentials`, () => testTool(name, tool))
    ),
    step("a takeover continues the revisions of helm-controller, and leaves its record", testHelmRecord),
    step("a Job in which Flux owns empty maps matches, and the takeover keeps it", testEmptyMaps),
    step("a Helm release is observed, taken over and returned to Helm", testHelm),
  ]);
});
