/** Renders the chart with the values of the shared web UI. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parsePolicy } from "../../../apiserver/auth/audit/policy.ts";
import { parseRequest } from "../../../apiserver/generic/mod.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { pinnedProgram } from "../kube/binaries.ts";

// deno-lint-ignore no-explicit-any
type Rendered = Record<string, any>;

const url = "https://convoy.example.com";
const oidc = { issuerUrl: "https://login.example.com", clientId: "convoy" };

/** Returns the objects by "KIND NAME". @throws Error with Helm's message */
async function render(values: object): Promise<Rendered> {
  const args = ["template", "convoy", join(ROOT, "deploy/chart"), "--namespace=ops", "--values=-"];
  const { status, stdout, stderr } = spawnSync(await pinnedProgram("helm"), [...args, "--kubeconfig=/dev/null"], {
    input: JSON.stringify(values),
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(stderr);
  const objects = parseDocuments(stdout).flatMap(({ value }) => value ? [value as Rendered] : []);
  return Object.fromEntries(objects.map((object) => [`${object.kind} ${object.metadata.name}`, object]));
}

const podOf = (objects: Rendered): Rendered => objects["StatefulSet convoy-apiserver"].spec.template;
const argsOf = (objects: Rendered): string[] => podOf(objects).spec.containers[0].args;

function findVolume(objects: Rendered, mountPath: string): Rendered {
  const { containers, volumes } = podOf(objects).spec;
  const { name } = containers[0].volumeMounts.find((mount: Rendered) => mount.mountPath === mountPath);
  return volumes.find((volume: Rendered) => volume.name === name);
}

Deno.test("chart: only ui.url opens the UI's port, in both modes", async () => {
  const role = "convoy:ops:apiserver:ui";
  const modes = {
    standalone: [],
    aggregated: [`ClusterRole ${role}`, `ClusterRoleBinding ${role}`, "ConfigMap convoy-ui"],
  };
  for (const [mode, added] of Object.entries(modes)) {
    const before = await render({ mode });
    assert.doesNotMatch(JSON.stringify(before), /7080|--ui-|--oidc-|--audit-|convoy-ui/);
    assert.deepEqual(await render({ mode, ui: null }), before, "the values of an older chart have no ui section");
    const after = await render({ mode, ui: { url } });
    assert.deepEqual(Object.keys(after).filter((key) => !before[key]).sort(), [...added, "Service convoy-ui"]);
    assert.ok(argsOf(after).includes("--ui-listen=0.0.0.0:7080"));
    assert.deepEqual(after["Service convoy-ui"].spec, {
      type: "ClusterIP",
      selector: podOf(after).metadata.labels,
      ports: [{ name: "http", port: 80, targetPort: 7080 }],
    });
  }
});

Deno.test("chart: the Ingress and the HTTPRoute lead to the UI's Service, and the client secret is mounted", async () => {
  const parentRefs = [{ name: "public", namespace: "gateways" }];
  const objects = await render({
    ui: {
      url: `${url}:8443/`,
      oidc: { ...oidc, existingSecret: "client", requiredClaims: { hd: "example.com" } },
      ingress: { enabled: true, className: "traefik", tlsSecret: "tls" },
      httpRoute: { enabled: true, parentRefs },
    },
  });
  const host = "convoy.example.com";
  const backend = { service: { name: "convoy-ui", port: { number: 80 } } };
  assert.deepEqual(objects["Ingress convoy-ui"].spec, {
    ingressClassName: "traefik",
    tls: [{ hosts: [host], secretName: "tls" }],
    rules: [{ host, http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }],
  });
  assert.deepEqual(objects["HTTPRoute convoy-ui"].spec, {
    parentRefs,
    hostnames: [host],
    rules: [{ backendRefs: [{ name: "convoy-ui", port: 80 }] }],
  });
  assert.deepEqual(argsOf(objects).filter((arg) => arg.startsWith("--oidc-")), [
    "--oidc-issuer-url=https://login.example.com",
    "--oidc-client-id=convoy",
    "--oidc-username-claim=email",
    "--oidc-username-prefix=oidc:",
    "--oidc-groups-claim=groups",
    "--oidc-groups-prefix=oidc:",
    "--oidc-extra-scope=offline_access",
    "--oidc-required-claim=hd=example.com",
    "--oidc-client-secret-file=/etc/convoy/oidc/client-secret",
  ]);
  assert.deepEqual(findVolume(objects, "/etc/convoy/oidc").secret, { secretName: "client" });
});

Deno.test("chart: in aggregated mode, Convoy audits the UI's requests, which the host does not see", async () => {
  const auditArgs = (objects: Rendered): string[] => argsOf(objects).filter((arg) => arg.startsWith("--audit-"));
  const objects = await render({ ui: { url } });
  assert.deepEqual(auditArgs(objects), ["--audit-log-path=-", "--audit-policy-file=/etc/convoy/ui-audit/policy.yaml"]);
  const { name } = findVolume(objects, "/etc/convoy/ui-audit").configMap;
  const policy = parsePolicy(objects[`ConfigMap ${name}`].data["policy.yaml"], "policy.yaml");
  const sync = parseRequest("POST", "/apis/convoy.kumodo.io/v1alpha1/namespaces/a/releases/web/sync")!;
  const users = ["oidc:ann", "system:serviceaccount:ops:ci", "system:serviceaccount:ops:convoy-observer"];
  const levels = users.map((name) => policy.decide({ name, groups: [] }, sync).level);
  assert.deepEqual(levels, ["Metadata", "Metadata", "None"]);

  const extraArgs = ["--audit-log-path=/var/lib/convoy/audit.log"];
  assert.deepEqual(auditArgs(await render({ ui: { url }, apiserver: { extraArgs } })), extraArgs);
});

Deno.test("chart: ui values that cannot work are rejected", async () => {
  const cases: [object, RegExp][] = [
    [{ oidc }, /require ui.url/],
    [{ ingress: { enabled: true } }, /require ui.url/],
    [{ url: "http://convoy.example.com" }, /must be https:\/\/HOST/],
    [{ url: `${url}/convoy` }, /without a path/],
    [{ url: "http://localhost:8080", ingress: { enabled: true } }, /require https:\/\/ and a DNS name/],
    [{ url, oidc: { clientId: "convoy" } }, /must be set together/],
    [{ url, oidc: { existingSecret: "client" } }, /require ui.oidc.issuerUrl/],
    [{ url, httpRoute: { enabled: true } }, /requires ui.httpRoute.parentRefs/],
  ];
  for (const [ui, message] of cases) await assert.rejects(render({ ui }), message);
});
