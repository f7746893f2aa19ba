/** Tests Convoy's API server with a kubectl built from k8s.io/kubectl v0.36, and with the kubectl on PATH, if any. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { hasMicromamba } from "../../support/programs/conda.ts";
import { pinnedProgram } from "../kube/binaries.ts";
import { canRun, type Outcome, run, startTarget, type Target } from "./target.ts";

let target: Target;
Deno.test.beforeAll(async () => void (target = await startTarget()));
Deno.test.afterAll(() => target.stop());

/** Runs kubectl in a dedicated namespace. */
class Kubectl {
  constructor(readonly program: string, readonly ns: string) {}

  exec(line: string, input?: unknown, env: Record<string, string> = {}): Promise<Outcome> {
    const text = input === undefined || typeof input === "string" ? input : JSON.stringify(input);
    const all = {
      KUBECONFIG: target.kubeconfig,
      HOME: target.dir,
      KUBECACHEDIR: join(target.dir, `cache-${this.ns}`),
      ...env,
    };
    return run(this.program, [...line.split(" "), "-n", this.ns], all, text);
  }

  async expectSuccess(line: string, input?: unknown, env: Record<string, string> = {}): Promise<string> {
    const { code, out, err } = await this.exec(line, input, env);
    assert.equal(code, 0, `kubectl ${line}: ${err}${out}`);
    return out;
  }

  async expectFailure(line: string, expectedError: RegExp, input?: unknown): Promise<void> {
    const { code, err } = await this.exec(line, input);
    assert.notEqual(code, 0, `kubectl ${line} should fail`);
    assert.match(err, expectedError);
  }
}

const release = (name: string, spec: Record<string, unknown> = {}) => ({
  apiVersion: "convoy.kumodo.io/v1alpha1",
  kind: "Release",
  metadata: { name, labels: { app: name } },
  spec: { cluster: { name: "north" }, source: { git: { repository: "shop", path: "web" } }, ...spec },
});
const configMap = (name: string, data: Record<string, string>) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name },
  data,
});

const CHECKS: Record<string, (kubectl: Kubectl) => Promise<void>> = {
  async "create -f, and get in each output format"(kubectl) {
    assert.match(
      await kubectl.expectSuccess("create -f -", release("one")),
      /release\.convoy\.kumodo\.io\/one created/,
    );
    await kubectl.expectSuccess("create -f -", release("two"));
    await kubectl.expectFailure("create -f -", /AlreadyExists|already exists/, release("two"));
    assert.match(await kubectl.expectSuccess("get releases"), /^NAME +CLUSTER +STATE +APPLIED[^\n]*\none +north/);
    assert.match(await kubectl.expectSuccess("get releases -o wide"), /^NAME +CLUSTER/);
    assert.match(await kubectl.expectSuccess("get release one -o yaml"), /^kind: Release$/m);
    assert.equal(JSON.parse(await kubectl.expectSuccess("get releases -o json")).items.length, 2);
    assert.equal(await kubectl.expectSuccess("get release one -o jsonpath={.spec.cluster.name}"), "north");
    assert.equal(await kubectl.expectSuccess("get release one -o go-template={{.metadata.name}}"), "one");
    assert.match(await kubectl.expectSuccess("get releases -o custom-columns=N:.metadata.name"), /^N\none\ntwo\n$/);
    assert.equal(await kubectl.expectSuccess("get releases -l app=one -o name"), "release.convoy.kumodo.io/one\n");
    assert.equal(
      await kubectl.expectSuccess("get releases --field-selector metadata.name!=one -o name"),
      "release.convoy.kumodo.io/two\n",
    );
    assert.equal(
      await kubectl.expectSuccess("get releases --sort-by=.metadata.name --chunk-size=1 -o name"),
      "release.convoy.kumodo.io/one\nrelease.convoy.kumodo.io/two\n",
    );
    assert.equal(
      JSON.parse(
        await kubectl.expectSuccess(`get --raw /apis/convoy.kumodo.io/v1alpha1/namespaces/${kubectl.ns}/releases/one`),
      )
        .kind,
      "Release",
    );
  },
  async "describe and explain"(kubectl) {
    await kubectl.expectSuccess("create -f -", release("described"));
    assert.match(await kubectl.expectSuccess("describe release described"), /Repository: +shop/);
    assert.match(await kubectl.expectSuccess("explain release.spec.source.git.path"), /FIELD: path <string>/);
    assert.match(
      await kubectl.expectSuccess("explain secret.data"),
      /FIELD: data <map\[string\]string>\s+DESCRIPTION:\s+Data contains/,
    );
    assert.match(await kubectl.expectSuccess("explain release --recursive"), /^ +git\t<Object>$/m);
  },
  async "every verb reports an unknown kind or version by name"(kubectl) {
    const kind = { ...release("odd"), kind: "HelmRepository" };
    const version = { ...release("odd"), apiVersion: "convoy.kumodo.io/v1" };
    for (const verb of ["create", "apply", "apply --server-side", "diff"]) {
      await kubectl.expectFailure(
        `${verb} -f -`,
        /no matches for kind "HelmRepository" in version "convoy.kumodo.io\/v1alpha1"/,
        kind,
      );
      await kubectl.expectFailure(
        `${verb} -f -`,
        /no matches for kind "Release" in version "convoy.kumodo.io\/v1"/,
        version,
      );
    }
  },
  async "events from both API groups appear in get, events and describe"(kubectl) {
    await kubectl.expectSuccess("create -f -", release("subject"));
    const uid = await kubectl.expectSuccess("get release subject -o jsonpath={.metadata.uid}");
    const subject = {
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "Release",
      name: "subject",
      namespace: kubectl.ns,
      uid,
    };
    const now = new Date().toISOString().slice(0, 19);
    await kubectl.expectSuccess("create -f -", {
      apiVersion: "v1",
      kind: "Event",
      metadata: { name: "subject.1" },
      involvedObject: subject,
      reason: "Old",
      message: "in the old form",
      type: "Normal",
      firstTimestamp: `${now}Z`,
      lastTimestamp: `${now}Z`,
      count: 1,
    });
    await kubectl.expectSuccess("create -f -", {
      apiVersion: "events.k8s.io/v1",
      kind: "Event",
      metadata: { name: "subject.2" },
      regarding: subject,
      reason: "New",
      note: "in the new form",
      action: "Test",
      type: "Warning",
      eventTime: `${now}.000000Z`,
      reportingController: "x.io/c",
      reportingInstance: "i",
    });
    for (const line of ["events", "events --for release/subject", "get events", "get events.events.k8s.io"]) {
      const out = await kubectl.expectSuccess(line);
      assert.match(out, /Normal +Old +release\/subject +in the old form/i, line);
      assert.match(out, /Warning +New +release\/subject +in the new form/i, line);
    }
    assert.doesNotMatch(await kubectl.expectSuccess("events --types=Warning"), /in the old form/);
    const described = await kubectl.expectSuccess("describe release subject");
    assert.match(described, /Events:\n(.*\n)+ +Normal +Old .*in the old form/);
    assert.match(described, /Events:\n(.*\n)+ +Warning +New .*in the new form/);
  },
  async "a read-only kubeconfig can read but not write"(kubectl) {
    // The reference server has no read-only kubeconfig.
    if (target.view === undefined) return;
    const view = { KUBECONFIG: target.view };
    await kubectl.expectSuccess("create -f -", release("viewed"));
    assert.match(await kubectl.expectSuccess("get releases", undefined, view), /^viewed/m);
    assert.match(await kubectl.expectSuccess("auth can-i get releases.convoy.kumodo.io", undefined, view), /^yes/);
    for (const line of ["delete release viewed", "get secrets", "annotate release viewed a=b"]) {
      const { code, err } = await kubectl.exec(line, undefined, view);
      assert.notEqual(code, 0, line);
      assert.match(err, /Forbidden|forbidden/, line);
    }
  },
  async "scale fails for a kind without a scale subresource"(kubectl) {
    await kubectl.expectSuccess("create -f -", release("scaled"));
    await kubectl.expectFailure(
      "scale release scaled --replicas=2",
      /could not find the requested resource|NotFound|not found/,
    );
  },
  async "apply, diff and edit"(kubectl) {
    const web = configMap("web", { a: "1" });
    assert.match(await kubectl.expectSuccess("apply -f -", web), /web created/);
    assert.match(await kubectl.expectSuccess("apply -f -", web), /web unchanged/);
    const changed = await kubectl.exec("diff -f -", configMap("web", { a: "2" }));
    assert.equal(changed.code, 1, changed.err);
    assert.match(changed.out, /^- {2}a: "1"\n\+ {2}a: "2"$/m);
    assert.match(await kubectl.expectSuccess("apply -f -", configMap("web", { a: "2" })), /web configured/);
    assert.equal((await kubectl.exec("diff -f -", configMap("web", { a: "2" }))).code, 0);
    const editor = join(target.dir, "editor.sh");
    await Deno.writeTextFile(editor, `#!/bin/sh\nsed -i 's/a: "2"/a: "3"/' "$1"\n`, { mode: 0o755 });
    assert.match(
      await kubectl.expectSuccess("edit configmap web", undefined, { EDITOR: editor, KUBE_EDITOR: editor }),
      /edited/,
    );
    assert.equal(await kubectl.expectSuccess("get configmap web -o jsonpath={.data.a}"), "3");
  },
  async "apply --server-side: conflict and force"(kubectl) {
    const by = (manager: string) => `apply --server-side --field-manager=${manager} -f -`;
    await kubectl.expectSuccess(by("one"), release("ssa", { interval: "1m" }));
    await kubectl.expectFailure(by("two"), /conflict with "one": \.spec\.interval/, release("ssa", { interval: "2m" }));
    await kubectl.expectSuccess(`${by("two")} --force-conflicts`, release("ssa", { interval: "2m" }));
    assert.equal(await kubectl.expectSuccess("get release ssa -o jsonpath={.spec.interval}"), "2m");
  },
  async "patch: merge, json, strategic"(kubectl) {
    await kubectl.expectSuccess("create -f -", configMap("patched", { a: "1" }));
    await kubectl.expectSuccess(`patch configmap patched --type=merge -p {"data":{"b":"2"}}`);
    await kubectl.expectSuccess(`patch configmap patched --type=json -p [{"op":"remove","path":"/data/a"}]`);
    await kubectl.expectSuccess(`patch configmap patched --type=strategic -p {"data":{"c":"3"}}`);
    assert.deepEqual(JSON.parse(await kubectl.expectSuccess("get configmap patched -o json")).data, { b: "2", c: "3" });
  },
  async "replace, label, annotate"(kubectl) {
    await kubectl.expectSuccess("create -f -", configMap("marked", { a: "1" }));
    await kubectl.expectSuccess("replace -f -", configMap("marked", { z: "1" }));
    await kubectl.expectSuccess("label configmap marked tier=web");
    await kubectl.expectFailure("label configmap marked tier=db", /already has a value/);
    await kubectl.expectSuccess("annotate configmap marked note=x");
    const { data, metadata } = JSON.parse(await kubectl.expectSuccess("get configmap marked -o json"));
    assert.deepEqual([data, metadata.labels.tier, metadata.annotations.note], [{ z: "1" }, "web", "x"]);
  },
  async "wait for a condition, a jsonpath, a deletion"(kubectl) {
    await kubectl.expectSuccess("create -f -", release("waited"));
    await kubectl.expectSuccess(
      `patch release waited --subresource=status --type=merge -p ` +
        `{"status":{"conditions":[{"type":"Applied","status":"True","reason":"Applied","message":"","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`,
    );
    assert.match(
      await kubectl.expectSuccess("wait --for=condition=Applied --timeout=60s release/waited"),
      /condition met/,
    );
    assert.match(
      await kubectl.expectSuccess("wait --for=jsonpath={.spec.cluster.name}=north --timeout=60s release/waited"),
      /condition met/,
    );
    const deleted = kubectl.expectSuccess("wait --for=delete --timeout=60s release/waited");
    await kubectl.expectSuccess("delete release waited --wait=false");
    await deleted;
    await kubectl.expectFailure("wait --for=condition=Applied --timeout=1s release/waited", /not found/);
  },
  async "delete by label, with each cascade mode and of a missing object"(kubectl) {
    for (const name of ["d1", "d2", "d3"]) await kubectl.expectSuccess("create -f -", release(name));
    assert.match(await kubectl.expectSuccess("delete release -l app=d1"), /"d1" deleted/);
    await kubectl.expectSuccess("delete release d2 --cascade=orphan");
    await kubectl.expectSuccess("delete release d3 --cascade=foreground");
    assert.equal(await kubectl.expectSuccess("get releases -o name"), "");
    await kubectl.expectFailure("delete release d3", /not found/);
    await kubectl.expectSuccess("delete release d3 --ignore-not-found");
  },
  async "dry run and strict validation"(kubectl) {
    assert.match(
      await kubectl.expectSuccess("create --dry-run=server -f -", release("dry")),
      /created \(server dry run\)/,
    );
    await kubectl.expectFailure("get release dry", /not found/);
    await kubectl.expectFailure(
      "create --validate=strict -f -",
      /unknown field "spec\.nope"/,
      release("dry", { nope: 1 }),
    );
  },
  async "warnings with non-ASCII text are readable over HTTP/2 and HTTP/1.1"(kubectl) {
    for (const env of [{}, { DISABLE_HTTP2: "1" }]) {
      const { err } = await kubectl.exec(
        "create --dry-run=server --validate=warn -f -",
        release("warned", { "größe": 1 }),
        env,
      );
      assert.match(err, /Warning: unknown field "spec\.größe"/);
    }
  },
  async "auth can-i, can-i --list, whoami"(kubectl) {
    assert.equal(await kubectl.expectSuccess("auth can-i create releases.convoy.kumodo.io"), "yes\n");
    assert.match(await kubectl.expectSuccess("auth can-i --list"), /\*\.\* +\[\] +\[\] +\[\*\]/);
    assert.match(await kubectl.expectSuccess("auth whoami"), /system:masters/);
    assert.equal((await kubectl.exec("auth can-i delete secrets --as=nobody")).out.trim(), "no");
    await kubectl.expectFailure("get secrets --as=nobody", /User "nobody" cannot list resource "secrets"/);
  },
  async "get -w shows changes in order"(kubectl) {
    await kubectl.expectSuccess("create -f -", configMap("seen", { a: "1" }));
    const watching = new Deno.Command(kubectl.program, {
      args: ["get", "configmap", "seen", "-n", kubectl.ns, "-w", "-o", "jsonpath={.data.a};"],
      env: { KUBECONFIG: target.kubeconfig, HOME: target.dir },
      stdout: "piped",
      stderr: "null",
    }).spawn();
    let seen = "";
    let patched = 1;
    for await (const chunk of watching.stdout.pipeThrough(new TextDecoderStream())) {
      seen += chunk;
      // Make the next change only after kubectl has printed the previous one.
      if (seen.endsWith(`${patched};`) && patched < 3) {
        await kubectl.expectSuccess(`patch configmap seen --type=merge -p {"data":{"a":"${++patched}"}}`);
      } else if (seen.endsWith("3;")) watching.kill("SIGTERM");
    }
    await watching.status;
    assert.equal(seen, "1;2;3;");
  },
  async "api-resources and api-versions"(kubectl) {
    const { out } = await kubectl.exec("api-resources");
    assert.match(out, /^releases +rel +convoy\.kumodo\.io\/v1alpha1 +true +Release$/m);
    const versions = (await kubectl.expectSuccess("api-versions")).split("\n");
    for (
      const group of ["convoy.kumodo.io/v1alpha1", "events.k8s.io", "authorization.k8s.io", "authentication.k8s.io"]
    ) {
      assert.ok(versions.includes(group.includes("/") ? group : `${group}/v1`), group);
    }
    assert.match(out, /^selfsubjectaccessreviews +authorization\.k8s\.io\/v1 +false/m);
    assert.match(out, /^selfsubjectreviews +authentication\.k8s\.io\/v1 +false/m);
    assert.match(out, /^events +ev +events\.k8s\.io\/v1 +true +Event$/m);
  },
};

const onPath = await canRun("kubectl", "version", "--client");
const variants = [
  {
    name: "pinned kubectl",
    available: hasMicromamba,
    missing: "no micromamba on PATH",
    program: () => pinnedProgram("kubectl"),
  },
  { name: "kubectl on PATH", available: onPath, missing: "not installed", program: async () => "kubectl" },
];
for (const [i, { name, available, missing, program }] of variants.entries()) {
  for (const [j, [check, body]] of Object.entries(CHECKS).entries()) {
    Deno.test({
      name: `${name}: ${check}${available ? "" : ` (skipped: ${missing})`}`,
      ignore: !available,
      async fn() {
        const kubectl = new Kubectl(await program(), `k${i}-${j}`);
        await kubectl.expectSuccess(`create namespace ${kubectl.ns}`);
        await body(kubectl);
      },
    });
  }
}
