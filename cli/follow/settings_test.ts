import assert from "node:assert/strict";
import { SWITCH_RECORD } from "../../shared/api/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { getField, getObject } from "../../shared/base/json_fields/mod.ts";
import { getObjectKey } from "../../shared/convert/objects.ts";
import { argocd } from "./argocd.ts";
import type { FollowedTool } from "./entry.ts";
import { flux } from "./flux.ts";
import { REDACTED_FIELDS } from "./redact.ts";
import { EntryPoints } from "./settings.ts";
import { isStoppedChild, withoutStop } from "./without_stop.ts";

const URL = "https://git.example.com/team/apps.git";
const OTHER = "https://git.example.com/team/platform.git";
const TRACKING = "argocd.argoproj.io/tracking-id";

function find(tool: FollowedTool, objects: JsonObject[], path?: string, denied: string[] = []): EntryPoints {
  const unreadable = new Map(denied.map((subject) => [subject, "forbidden"]));
  return new EntryPoints({ tool, cluster: { name: "prod" }, urls: [URL], path }, { objects, unreadable });
}

function collect(...args: Parameters<typeof find>): JsonObject[] {
  const { objects } = find(...args).buildSettings(URL, "main", true);
  assert.doesNotMatch(JSON.stringify(objects), /dummy-|ZHVtbXk|managedFields|"status"|"uid"/);
  return objects as JsonObject[];
}

function listNames(...args: Parameters<typeof find>): string {
  return collect(...args).map(getObjectKey).join(", ").replace(/argocd\/|flux-system\//g, "");
}

function build(
  apiVersion: string,
  kind: string,
  key: string,
  fields: JsonObject,
  metadata: JsonObject = {},
): JsonObject {
  const [namespace, name] = key.split("/") as [string, string];
  return { apiVersion, kind, metadata: { namespace, name, uid: "1", managedFields: [], ...metadata }, ...fields };
}

function argo(
  kind: string,
  name: string,
  spec: JsonObject,
  applies: string[] = [],
  metadata: JsonObject = {},
): JsonObject {
  const resources = applies.map((id) => id.split("/"))
    .map(([kind, name]) => ({ group: "argoproj.io", kind: kind!, namespace: "argocd", name: name! }));
  return build("argoproj.io/v1alpha1", kind, `argocd/${name}`, { spec, status: { resources } }, metadata);
}

function app(name: string, source: JsonObject = {}, applies: string[] = [], metadata: JsonObject = {}): JsonObject {
  return argo("Application", name, { source: { repoURL: URL, path: name, ...source } }, applies, metadata);
}

function secret(key: string, entries: Record<string, string>, metadata: JsonObject = {}): JsonObject {
  const data = Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, btoa(value)]));
  return build("v1", "Secret", key, { data }, metadata);
}

function repositorySecret(
  name: string,
  type: string,
  entries: Record<string, string>,
  annotations: JsonObject = {},
): JsonObject {
  return secret(`argocd/${name}`, entries, { labels: { "argocd.argoproj.io/secret-type": type }, annotations });
}

function ownedBy(name: string | undefined, controller: string = "kustomize"): JsonObject {
  const prefix = `${controller}.toolkit.fluxcd.io`;
  return name ? { labels: { [`${prefix}/name`]: name, [`${prefix}/namespace`]: "flux-system" } } : {};
}

function kustomization(
  name: string,
  owner?: string,
  spec: JsonObject = {},
  source: string = "flux-system",
): JsonObject {
  const fields = {
    spec: { path: `./${name}`, sourceRef: { kind: "GitRepository", name: source }, ...spec },
    status: {},
  };
  return build("kustomize.toolkit.fluxcd.io/v1", "Kustomization", `flux-system/${name}`, fields, ownedBy(owner));
}

function source(name: string, owner?: string, spec: JsonObject = {}, kind: string = "GitRepository"): JsonObject {
  const fields = { spec: { url: URL, ref: { branch: "main" }, ...spec } };
  return build("source.toolkit.fluxcd.io/v1", kind, `flux-system/${name}`, fields, ownedBy(owner));
}

Deno.test("the entry points are the objects of the repository that no other one of it leads to", () => {
  const generated = { ownerReferences: [{ kind: "ApplicationSet", name: "set" }] };
  const set = argo("ApplicationSet", "set", { template: { spec: { source: { repoURL: "{{url}}" } } } });
  const own = [kustomization("flux-system", "flux-system"), source("flux-system", "flux-system")];
  const chart = { spec: { chart: { spec: { sourceRef: { kind: "HelmRepository", name: "charts" } } } } };
  const helm = build("helm.toolkit.fluxcd.io/v2", "HelmRelease", "flux-system/cni", chart);
  const cases: [FollowedTool, JsonObject[], string, string?][] = [
    [argocd, [app("root", {}, ["Application/web"]), app("web"), app("else", { repoURL: OTHER })], "Application root"],
    [argocd, [app("root", {}, ["Application/root", "Application/web"]), app("web")], "Application root"],
    [argocd, [app("root"), app("web", {}, [], { annotations: { [TRACKING]: "root:x" } })], "Application root"],
    [argocd, [app("web", {}, [], { annotations: { [TRACKING]: "gone:x" } })], "Application web"],
    [argocd, [app("a", { repoURL: "git@git.example.com:team/apps" }), app("b")], "Application a, Application b"],
    [argocd, [app("a", { repoURL: "git@git.example.com/team/apps" })], "Application a"],
    [argocd, [app("platform", { repoURL: OTHER }, ["Application/web"]), app("web")], "Application web"],
    [argocd, [set, app("web", {}, ["ApplicationSet/set"], generated)], "ApplicationSet set"],
    [
      argocd,
      [app("root", {}, ["AppProject/team"]), argo("AppProject", "team", {}), argo("AppProject", "default", {})],
      "Application root, AppProject default",
    ],
    [argocd, [app("a"), app("b", { path: "./b/" })], "Application b", "b"],
    [argocd, [app("b", { repoURL: "http://gitea.svc:3000/mirror/apps" })], "Application b", "b"],
    [argocd, [app("b", { repoURL: OTHER })], "Application root", "b"],
    [argocd, [], "Application root", "apps"],
    [
      flux,
      [
        ...own,
        kustomization("apps", "flux-system"),
        source("other", "apps"),
        source("cni", undefined, {}, "HelmChart"),
      ],
      "Kustomization flux-system, GitRepository flux-system",
    ],
    [
      flux,
      [kustomization("a"), source("flux-system"), helm],
      "Kustomization a, HelmRelease cni, GitRepository flux-system",
    ],
    [flux, [kustomization("a"), source("flux-system"), helm], "Kustomization a, GitRepository flux-system", "a"],
    [
      flux,
      [
        own[0]!,
        source("flux-system", "flux-system", { url: OTHER }),
        kustomization("team", "flux-system", {}, "team"),
        source("team", "flux-system"),
      ],
      "Kustomization team, GitRepository team",
    ],
    [flux, [source("flux-system")], "Kustomization flux-system, GitRepository flux-system", "clusters/prod"],
  ];
  for (const [tool, objects, expected, path] of cases) assert.equal(listNames(tool, objects, path), expected);
});

Deno.test("a stopped object that has left Git with its parent is no entry point", () => {
  const stop = (object: JsonObject, record: JsonObject = {}): JsonObject => {
    const metadata = getObject(object, "metadata");
    const text = JSON.stringify({ releases: ["default/old"], restore: {}, ...record });
    return {
      ...object,
      metadata: { ...metadata, annotations: { ...getObject(metadata, "annotations"), [SWITCH_RECORD]: text } },
    };
  };
  const chart = (name: string, owner?: string): JsonObject =>
    build("helm.toolkit.fluxcd.io/v2", "HelmRelease", `flux-system/${name}`, { spec: {} }, ownedBy(owner));
  const own = [kustomization("flux-system", "flux-system"), source("flux-system", "flux-system")];
  const orphan = (name: string): JsonObject => app(name, {}, [], { annotations: { [TRACKING]: "gone:x" } });
  const cases: [FollowedTool, JsonObject[], string[]][] = [
    [flux, [...own, stop(chart("left", "gone")), stop(kustomization("left", "gone")), chart("below", "left")], []],
    [flux, [...own, stop(chart("manual")), chart("running", "gone")], ["manual", "running"]],
    [flux, [...own, stop(chart("entry", "gone"), { isEntryPoint: true })], ["entry"]],
    [argocd, [app("root"), stop(orphan("left")), stop(orphan("entry"), { isEntryPoint: true })], ["root", "entry"]],
  ];
  for (const [tool, live, expected] of cases) {
    const stopped = new Set(live.filter(isStoppedChild).map(getObjectKey));
    const request = { tool, cluster: { name: "prod" }, urls: [URL], path: undefined };
    const entries = new EntryPoints(request, { objects: live.map(withoutStop), unreadable: new Map(), stopped });
    const names = entries.buildSettings(URL, "main", true).objects.map((one) => getField(one, "metadata", "name"));
    assert.deepEqual(names.filter((name) => name !== "flux-system"), expected);
    assert.equal(/were removed from Git: .*\/left/.test(entries.describe()), JSON.stringify(live).includes("left"));
  }
});

Deno.test("without an entry point, the error lists what was found and names the fix", () => {
  const elsewhere = app("platform", { repoURL: OTHER.replace("//", "//ada:dummy-password@") });
  assert.throws(
    () => find(argocd, [elsewhere]),
    /argocd\/platform: https:\/\/git.example.com\/team\/platform.git, path platform\n.*--git.*--path/,
  );
  assert.throws(() => find(flux, []), /no object of Flux .* Correct --from/);
  assert.throws(() => find(argocd, [], undefined, ["Application"]), /forbidden.*--target-context.*--path/);
});

Deno.test("the branch is that of the entry point", () => {
  const list = (revisions: string[], requested?: string): string[] =>
    find(argocd, revisions.map((targetRevision, i) => app(`a${i}`, { targetRevision }))).listBranches(
      requested,
      "next",
    );
  assert.deepEqual(list(["", "refs/heads/live", "live"]), ["live", "HEAD"]);
  assert.deepEqual(list(["live", "live", "next"]), ["next", "live"]);
  assert.deepEqual(list(["a".repeat(40), "1.*", "refs/tags/v1"]), []);
  assert.deepEqual(list(["live", "next"], "live"), ["live"]);
  assert.throws(() => list(["live"], "next"), /the entry point follows live/);
  assert.deepEqual(
    find(flux, [kustomization("a"), source("flux-system", undefined, { ref: {} })]).listBranches(undefined, "x"),
    ["master"],
  );
});

Deno.test("Argo CD's values and settings are kept, and its credentials are not", () => {
  const helm = {
    values: "# kept\nenv: prod\n",
    valuesObject: {
      db: { password: "dummy-1", existingSecret: "db", url: "postgres://a:dummy-2@db" },
      token: "${TOKEN}",
    },
    parameters: [{ name: "github.token", value: "dummy-3" }, { name: "tag", value: "1" }],
  };
  const applied = { annotations: { "kubectl.kubernetes.io/last-applied-configuration": "dummy-4" } };
  const login = { url: URL.replace("//", "//a:dummy-5@"), type: "git", username: "dummy-6", password: "dummy-7" };
  const data = { "kustomize.buildOptions": "--enable-helm", "oidc.config": "clientSecret: dummy-8" };
  const objects = [
    app("root", { helm, repoURL: login.url }, [], applied),
    app("text", { helm: { values: "a: 1\napiKey: dummy-9\nextra: [{kind: Secret, stringData: {a: dummy-10}}]" } }),
    repositorySecret("apps", "repository", login, { copy: '{"x":"dummy-7"}', team: "a" }),
    repositorySecret("edge", "cluster", { name: "edge", server: "https://edge", config: '{"bearerToken":"dummy-11"}' }),
    build("v1", "ConfigMap", "argocd/argocd-cm", { data }),
    build("v1", "ConfigMap", "second/argocd-cm", { data }),
  ];
  const [root, text, repository, cluster, settings, ...rest] = collect(argocd, objects);
  assert.deepEqual(getField(root, "spec", "source"), {
    repoURL: URL,
    path: "root",
    helm: {
      values: helm.values,
      valuesObject: { db: { password: "<redacted>", existingSecret: "db", url: "<redacted>" }, token: "${TOKEN}" },
      parameters: [{ name: "github.token", value: "<redacted>" }, { name: "tag", value: "1" }],
    },
  });
  assert.match(String(getField(root, "metadata", "annotations", REDACTED_FIELDS)), /valuesObject\.db\.password, /);
  assert.match(String(getField(text, "spec", "source", "helm", "values")), /^a: 1$/m);
  assert.deepEqual(repository!["stringData"], { url: URL, type: "git", username: "set", password: "set" });
  assert.equal(getField(repository, "metadata", "annotations", "team"), "a");
  assert.deepEqual(cluster!["stringData"], { name: "edge", server: "https://edge", config: "set" });
  assert.deepEqual([settings!["data"], rest], [{ "kustomize.buildOptions": "--enable-helm" }, []]);
  assert.deepEqual(find(argocd, objects).buildSettings(URL, "main", true).urls, [URL]);
});

Deno.test("an inline value that looks generated is not stored, whatever its name", () => {
  const hidden = {
    license: "eu01xxQ7vK2mZp9TbR4sLw8NdY3c",
    slack: "https://hooks.example.com/services/T0A1B2C3D/B9Z8Y7X6W/q7Vk2mZp9TbR4sLw8NdY3cXa",
    dsn: "9f86d081884c7d659a2feaa0c55ad015",
    cookieSecret: "q7Vk+2mZ/p9TbR4s==",
    dbPass: "correct horse",
    signingKey: "Tr0ub4dor&3",
    salt: "3f2b8c1e-7d4a-4b9e-a1c6-5e8f0d2b7a94",
  };
  const kept = {
    existingSecret: "db-credentials",
    secretKey: "tls.key",
    key: "node-role.kubernetes.io/control-plane",
    passwordKey: "DB_PASSWORD",
    tag: "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b",
    image: "web@sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
    role: "arn:aws:iam::123456789012:role/AWSLoadBalancerControllerIAMRole2024",
    zone: "Z04567893OWQ7K2MZP9TB",
    subnet: "subnet-0a1b2c3d4e5f67890",
    host: "https://A1B2C3D4E5F60718293A4B5C6D7E8F90.gr7.eu-west-1.eks.amazonaws.com",
    tenant: "3f2b8c1e-7d4a-4b9e-a1c6-5e8f0d2b7a94",
    caBundle: "-----BEGIN CERTIFICATE-----\nMIIBq7Vk2mZp9TbR4sLw8NdY3cXa\n-----END CERTIFICATE-----",
    sshPublicKey: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIq7Vk2mZp9TbR4sLw8NdY3cXa",
  };
  const [root] = collect(argocd, [app("root", { helm: { valuesObject: { hidden, kept } } })]);
  assert.deepEqual(getField(root, "spec", "source", "helm", "valuesObject"), {
    hidden: Object.fromEntries(Object.keys(hidden).map((name) => [name, "<redacted>"])),
    kept,
  });
});

Deno.test("Flux's variables and flags are kept, and the values of its Secrets are not", () => {
  const substituteFrom = [["Secret", "vars"], ["ConfigMap", "by-hand"], ["ConfigMap", "in-git"]].map((
    [kind, name],
  ) => ({ kind: kind!, name: name! }));
  const postBuild = { substitute: { HOST: "www.dummy-domain", ZONE: "eu" }, substituteFrom };
  const containers = [{ name: "manager", image: "kustomize-controller:v1", args: ["--no-remote-bases=true"] }];
  const pod = { spec: { containers: [{ ...containers[0]!, env: [{ name: "A", value: "dummy-env" }] }] } };
  const objects = [
    kustomization("flux-system", "flux-system", { path: "./clusters/prod", postBuild }),
    source("flux-system", "flux-system"),
    build("apps/v1", "Deployment", "flux-system/kustomize-controller", { spec: { replicas: 1, template: pod } }),
    build("v1", "ConfigMap", "flux-system/by-hand", { data: { REGION: "eu" } }),
    build("v1", "ConfigMap", "flux-system/in-git", { data: { OLD: "1" } }, ownedBy("flux-system")),
  ];
  const variables = secret("flux-system/vars", { DOMAIN: "dummy-domain\n", CLUSTER: "prod" });
  const [root, , controller, keys, byHand, ...rest] = collect(flux, [...objects, variables]);
  assert.equal(getField(root, "spec", "path"), "./clusters/prod");
  assert.deepEqual(getField(root, "spec", "postBuild"), {
    substitute: { HOST: "<redacted>", ZONE: "eu" },
    substituteFrom,
  });
  assert.deepEqual(controller!["spec"], { template: { spec: { containers } } });
  assert.deepEqual([keys!["stringData"], byHand!["data"], rest], [
    { DOMAIN: "set", CLUSTER: "set" },
    { REGION: "eu" },
    [],
  ]);

  const [blind, repository] = collect(flux, objects, undefined, ["Secret flux-system/vars"]);
  assert.deepEqual([getField(blind, "spec", "path"), getField(repository, "spec", "url")], ["./clusters/prod", URL]);
});

Deno.test("the login of the repository is the one that the tool uses", () => {
  const template = repositorySecret("team", "repo-creds", { url: "https://git.example.com/team", password: "a" });
  const own = repositorySecret("own", "repository", { url: URL, githubAppPrivateKey: "a" });
  const other = repositorySecret("other", "repository", { url: OTHER, password: "a" });
  const findName = (...objects: JsonObject[]): string | undefined =>
    find(argocd, [app("root"), ...objects]).findLogin()?.origin.name;
  assert.deepEqual([findName(other), findName(other, template), findName(template, own)], [undefined, "team", "own"]);
  const objects = [kustomization("a"), source("flux-system", undefined, { secretRef: { name: "key" } })];
  assert.deepEqual(find(flux, objects).findLogin(), { url: URL, origin: { namespace: "flux-system", name: "key" } });
});
