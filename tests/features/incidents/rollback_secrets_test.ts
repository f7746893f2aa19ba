/** A rollback writes no Secret value that never ran, and leaves those that the chart reads from the cluster. */
import assert from "node:assert/strict";
import { RELEASES, type Render, RENDERS, SECRETS } from "../../../shared/api/mod.ts";
import { type Application, CHART, testBoth } from "./rollback_contents.ts";

function secret(name: string, data: string, hook?: string): string {
  const annotations = hook ? `, annotations: {helm.sh/hook: "${hook}"}` : "";
  return `\n---\napiVersion: v1\nkind: Secret\nmetadata: {name: ${name}${annotations}}\nstringData: {${data}}\n`;
}

function lookUp(name: string): string {
  return `{{ $${name} := dig "data" "password" "" (lookup "v1" "Secret" .Release.Namespace "${name}") | b64dec | default (randAlphaNum 16) }}`;
}

const RANDOM = "password: x{{ randAlphaNum 16 }}";
const LOOKED_UP = lookUp("db") +
  secret("db", `password: "{{ $db }}", url: "db://app:{{ $db }}@host-{{ .Values.version }}"`);
const SECRET_CHART = {
  ...CHART,
  "web/templates/secrets.yaml": [
    LOOKED_UP,
    lookUp("hook") + secret("hook", `password: "{{ $hook }}"`, "pre-install,pre-upgrade"),
    secret("installed", RANDOM, "pre-install"),
    secret("regenerated", RANDOM),
    secret("supplied", "password: from-values-{{ .Values.version }}"),
    `{{ if not (lookup "v1" "Secret" .Release.Namespace "once") }}${secret("once", RANDOM)}{{ end }}`,
  ].join("\n"),
};

async function readPasswords(app: Application, ...names: string[]): Promise<(string | undefined)[]> {
  return await Promise.all(names.map(async (name) => (await app.readSecret(name))?.["password"]));
}

testBoth(
  "a rollback leaves rotated passwords and an install's key, and restores the others",
  SECRET_CHART,
  async (app) => {
    await app.create("web", { render: { helm: { keepGenerated: false } } });
    await app.expect("1");
    const [key] = await readPasswords(app, "installed");
    const [first] = await readPasswords(app, "regenerated");
    await app.deploy("2");
    const [second] = await readPasswords(app, "regenerated");
    for (const name of ["db", "hook", "once"]) await app.edit("Secret", name, { password: `rotated-${name}` });
    await app.deploy("3");

    const preview = await app.run(`rollback ${app.target} --dry-run`);
    const restored = [];
    for (const version of ["2", "1"]) {
      await app.rollBack(version);
      assert.deepEqual(await readPasswords(app, "installed", "db", "hook", "once", "supplied"), [
        key,
        "rotated-db",
        "rotated-hook",
        "rotated-once",
        `from-values-${version}`,
      ]);
      assert.equal((await app.readSecret("db"))!["url"], `db://app:rotated-db@host-${version}`);
      restored.push(...await readPasswords(app, "regenerated"));
    }
    // A set that renders its old revision again generates a third password.
    if (!app.isSet) assert.deepEqual(restored, [second, first]);
    assert.match(preview, /go back to earlier values, which may be revoked by now: db, regenerated, supplied$/m);
    assert.match(preview, /stay as they are on the cluster: db \(password\), hook \(password\), once \(password\)$/m);
    assert.match(preview, /^ +password: .*\n- +url: /m);
    assert.doesNotMatch(preview, /Secret.default.once/);
  },
);

testBoth("upgrades and a rollback leave an install's key and a rotated password", SECRET_CHART, async (app) => {
  await app.create("web");
  await app.expect("1");
  const generated = await readPasswords(app, "installed", "regenerated");
  await app.deploy("2");
  await app.edit("Secret", "db", { password: "rotated" });
  await app.deploy("3");
  await app.rollBack("2");
  assert.deepEqual(await readPasswords(app, "installed", "regenerated", "db"), [...generated, "rotated"]);
});

testBoth("an automatic rollback leaves a rotated password, which is no drift afterwards", {
  ...CHART,
  "web/templates/secrets.yaml": LOOKED_UP + secret("supplied", "password: from-values"),
}, async (app) => {
  const { fleet } = app;
  await app.create("web", {}, true);
  await app.expect("1");
  await app.edit("Secret", "db", { password: "rotated" });
  await fleet.commit({ "web/values.yaml": "version: broken" });
  await fleet.expect({ web: "broken -" });
  await fleet.expect({ web: "1 -" }, 15);
  const expected = { password: "rotated", url: "db://app:rotated@host-1" };
  assert.deepEqual(await app.readSecret("db"), expected);
  assert.match(await fleet.describe(RELEASES, app.release, "InSync"), /^InSync/);
});

testBoth("drift correction after a rollback restores everything but a rotated password", {
  ...CHART,
  "web/templates/secrets.yaml": LOOKED_UP + secret("supplied", "password: from-values"),
}, async (app) => {
  await app.create("web", { drift: { mode: "Correct" } });
  await app.expect("1");
  await app.deploy("2");
  await app.rollBack("1");
  await app.edit("Secret", "db", { password: "rotated", url: "db://app:rotated@elsewhere" });
  await app.edit("Secret", "supplied", { password: "edited" });
  await app.fleet.run(30);
  assert.deepEqual(await app.readSecret("db"), { password: "rotated", url: "db://app:rotated@host-1" });
  assert.deepEqual(await readPasswords(app, "supplied"), ["from-values"]);
  assert.match(await app.fleet.describe(RELEASES, app.release, "InSync"), /^InSync/);
  await app.run(`sync ${app.release} --no-fetch --wait`);
  assert.deepEqual(await readPasswords(app, "db"), ["rotated"]);
});

testBoth("a rollback leaves the generated values that Convoy keeps", {
  ...CHART,
  "web/templates/secrets.yaml": secret(
    "db",
    'password: "{{ randAlphaNum 16 }}", config: "a={{ randAlphaNum 16 }} v={{ .Values.version }} b={{ randAlphaNum 12 }}"',
  ),
}, async (app) => {
  await app.create("web");
  await app.expect("1");
  const { config } = (await app.readSecret("db"))!;
  await app.edit("Secret", "db", { password: "rotated" });
  await app.deploy("2");
  await app.rollBack("1");
  assert.deepEqual(await app.readSecret("db"), { password: "rotated", config });
});

testBoth("a rollback to a Render of an earlier version of Convoy leaves a rotated password", {
  ...CHART,
  "web/templates/secrets.yaml": LOOKED_UP,
}, async (app) => {
  const { convoy } = app.fleet;
  await app.create("web");
  await app.expect("1");
  await app.edit("Secret", "db", { password: "rotated" });
  await app.deploy("2");
  for (const { metadata } of (await convoy.client.list<Render>(RENDERS, { namespace: "default" })).items) {
    const body = { metadata: { annotations: { "convoy.kumodo.io/cluster-values": null } } };
    await convoy.client.patch(RENDERS, metadata, { type: "merge", body });
  }
  convoy.killProcess("manager");
  convoy.startProcess("manager");
  // The newest Render then supplies the password.
  if (!app.isSet) await app.cluster.delete(SECRETS, { namespace: "default", name: "db" });
  await app.rollBack("1");
  assert.deepEqual(await app.readSecret("db"), { password: "rotated", url: "db://app:rotated@host-1" });
});
