/** Tests how `convoy import flux` converts Alerts and Providers. */
import assert from "node:assert/strict";
import {
  CHARTS,
  flux,
  GIT,
  helmRelease,
  importFiles,
  kustomization,
  readSection,
} from "../../support/import/flux_repository.ts";

const ALL = [{ kind: "Kustomization", name: "*" }, { kind: "HelmRelease", name: "*" }];

async function importAlert(provider: object, alert: object = {}) {
  const result = await importFiles({
    "all.yaml": [
      GIT,
      CHARTS,
      kustomization("apps"),
      helmRelease("web", {}, { metadata: { labels: { team: "a" } } }),
      helmRelease("db"),
      helmRelease("far", {}, { metadata: { namespace: "other" } }),
      flux("notification", "Provider", "out", provider),
      flux("notification", "Alert", "team", { providerRef: { name: "out" }, eventSources: ALL, ...alert }),
    ],
  });
  return { ...result, specs: result.objects.filter(({ kind }) => kind === "Notification").map(({ spec }) => spec) };
}

Deno.test("import flux: an Alert becomes a Notification, whose Secret has the address as url", async () => {
  const result = await importAlert({ type: "slack", secretRef: { name: "hook" } }, {
    eventSeverity: "error",
    eventSources: [{ kind: "HelmRelease", name: "*", matchLabels: { team: "a" } }, { kind: "Bucket", name: "b" }],
    exclusionList: ["waiting.*"],
  });
  assert.deepEqual(result.specs, [
    { type: "Slack", secretRef: { name: "flux-system-hook-url" }, releases: { names: ["web-chart"] } },
  ], result.err);
  assert.match(result.err, /Secret flux-system-hook-url is needed: .*data: \{url: \.data\.address\}/);
  assert.match(
    readSection(result, "Can change which alerts"),
    /eventSources[^]*exclusionList|exclusionList[^]*eventSources/,
  );
});

Deno.test("import flux: an inline webhook address is never printed", async () => {
  const { specs, out, err } = await importAlert({ type: "msteams", address: "https://a.logic.azure.com/hunter2" });
  assert.deepEqual(specs[0].releases.names, ["apps", "db-chart", "web-chart"]);
  assert.deepEqual(specs[0].events, ["Failed", "Degraded", "Unreachable", "Drifted", "Succeeded"]);
  assert.match(err, /is needed: create it with the Provider's address in the key url/);
  assert.doesNotMatch(out + err, /hunter2/);
});

Deno.test("import flux: a Git host's Provider becomes a commit status for the Releases of its repository", async () => {
  const { specs, err, releases } = await importAlert({ type: "gitea", address: GIT.spec.url.replace("apps", "a/b") });
  assert.deepEqual(specs, [], err);
  assert.ok(releases.apps);
  const url = "https://git.example.com/team/apps";
  const result = await importFiles({
    "all.yaml": [
      { ...GIT, spec: { url: "ssh://git@git.example.com/team/apps.git" } },
      kustomization("apps"),
      flux("notification", "Provider", "out", { type: "github", address: url, secretRef: { name: "api" } }),
      flux("notification", "Alert", "status", { providerRef: { name: "out" }, eventSources: ALL, suspend: true }),
    ],
  });
  assert.deepEqual(result.objects.find(({ kind }) => kind === "Notification")?.spec, {
    type: "GitHub",
    secretRef: { name: "flux-system-api-token" },
    releases: { names: ["apps"] },
    commitStatus: {
      source: { name: result.releases.apps.source.git.repository },
      repository: "team/apps",
      apiURL: "https://git.example.com/api/v3",
    },
    suspend: true,
  }, result.err);
  assert.match(result.err, /git\.example\.com.*--notification-hosts/);
  assert.match(readSection(result, "Can change what"), /branch protection/);
});

for (const provider of [{ type: "discord" }, { type: "slack", address: "https://slack.com/api/chat.postMessage" }]) {
  Deno.test(`import flux: reports the alerts of a ${provider.type} Provider that no Notification can send`, async () => {
    const result = await importAlert({ ...provider, secretRef: { name: "hook" } });
    assert.deepEqual(result.specs, []);
    assert.match(result.err, /Alert flux-system\/team: out of scope/);
    assert.match(readSection(result, "Can change which alerts"), /Convoy (has no|cannot)/);
  });
}

Deno.test("import flux: a generic Provider becomes a Webhook with a new signing key", async () => {
  const result = await importAlert({ type: "generic-hmac", secretRef: { name: "hook" } });
  assert.equal(result.specs[0].type, "Webhook");
  assert.match(result.err, /url: \.data\.address, signingKey: .*openssl rand/);
  assert.match(readSection(result, "Can change which alerts"), /adapt the receiver/);
});
