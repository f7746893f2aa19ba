import assert from "node:assert/strict";
import { checkSourceUrl, getClusterAccess, type Grant, grantSpec, type Release, releaseSpec } from "../mod.ts";

const grant = (name: string, spec: object): Grant => ({
  apiVersion: "",
  kind: "Grant",
  metadata: { namespace: "platform", name },
  spec: grantSpec.parse({ namespaces: ["team-*"], clusters: { selector: {} }, targetNamespaces: ["*"], ...spec }),
});
const release = (namespace: string, spec: object = {}): Release => ({
  apiVersion: "",
  kind: "Release",
  metadata: { namespace, name: "web" },
  spec: releaseSpec.parse({
    cluster: { namespace: "platform", name: "c" },
    source: { git: { repository: "r" } },
    ...spec,
  }),
});

Deno.test("a Release gets the first Grant by name that allows its target namespace and ServiceAccount", () => {
  const grants = [
    grant("c", { serviceAccounts: [{ namespace: "x", name: "ops" }] }),
    grant("b", { targetNamespaces: ["shop", "cart"] }),
    grant("a", { targetNamespaces: ["shop"] }),
  ];
  const select = (spec: object) => getClusterAccess(() => grants, release("team-a", spec)).grant?.metadata.name;
  assert.equal(select({}), "a");
  assert.equal(select({ render: { targetNamespace: "cart" } }), "b");
  assert.equal(select({ serviceAccountName: "ops" }), "c");
  assert.equal(select({ serviceAccountName: "root" }), undefined);
});

Deno.test("a namespace pattern matches by prefix, and never limits the Grant's own namespace", () => {
  const access = (namespaces: string[], namespace: string) =>
    Object.keys(getClusterAccess(() => [grant("a", { namespaces })], release(namespace)));
  assert.deepEqual(access(["team-*"], "team-a"), ["grant"]);
  assert.deepEqual(access(["team-*", "other"], "other-team-a"), ["denied"]);
  assert.deepEqual(access(["*"], "platform"), []);
  assert.deepEqual(access(["platform"], "platform"), ["grant"]);
});

Deno.test("sourceURLs allows only URLs that stay below a prefix", () => {
  const sourceURLs = [
    "https://git.test/shop/*",
    "git@git.test:one/app.git",
    "https://charts.test/web",
    "oci://r.test/a",
  ];
  const chart = (name: string) => ({ source: { chart: { registry: "r", name } } });
  const cases: [url: string, allowed: boolean, spec?: object][] = [
    ["https://git.test/shop/web.git", true],
    ["git@git.test:one/app", true],
    ["https://charts.test/", true, chart("web")],
    ["oci://r.test/a", true, chart("any")],
    ["https://charts.test", false, chart("other")],
    ["oci://r.test/a", false, chart("x/../../b")],
    ["git@git.test:one/app2", false],
    ["https://git.test/shopping/web", false],
    ["https://git.test/shop/../admin/web", false],
    ["https://git.test/shop/%2E%2e/admin/web", false],
    ["https://git.test/shop/..\\admin", false],
    ["https://git.test/shop/.\t./admin", false],
    ["https://other.test/https://git.test/shop/web", false],
  ];
  for (const [url, allowed, spec] of cases) {
    assert.equal(checkSourceUrl(grant("a", { sourceURLs }), release("team-a", spec), url) === undefined, allowed, url);
  }
});
