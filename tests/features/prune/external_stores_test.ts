/**
 * Convoy does not prune a workload's generated Secret if the workload uses a database or an object store outside the
 * cluster.
 */
import assert from "node:assert/strict";
import { EVENTS, NAMESPACES, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { type Application, CHART, testRelease } from "../incidents/rollback_contents.ts";
import { LOOKED_UP, readPassword } from "../render/database_chart.ts";

const namespace = "default";

const env = (name: string, value: string) => ({ env: [{ name, value }] });
const fromSecret = (name: string, secret: string, key: string) => ({
  env: [{ name, valueFrom: { secretKeyRef: { name: secret, key, optional: true } } }],
});

/**
 * Maps each workload's name to its container settings. `file` is the content of a mounted configuration file. Each
 * workload also gets a generated Secret with the same name.
 */
const CLIENTS = {
  url: env("STORE", "postgresql+psycopg2://app:hunter2@pg.corp.example/app"),
  named: env("DB_POSTGRESDB_HOST", "10.1.2.3"),
  port: env("BACKEND", "pg.corp.example:5432"),
  flag: { args: ["--db-host", "pg.corp.example"] },
  ini: { file: "[server]\nhost = localhost\n[database]\ntype = postgres\nhost = pg.corp.example" },
  yaml: { file: "database:\n  pool: {size: 3}\n  connection:\n    host: 'pg.corp.example'" },
  json: { file: JSON.stringify({ log: { level: 1 }, db: { pool: { size: 3 }, host: "pg.corp.example" } }) },
  dsn: env("ConnectionStrings__Default", "Server=tcp:shop.corp.example,1433;Database=shop"),
  bucket: env("S3_BUCKET", "uploads"),
  alias: env("DB_HOST", "alias"),
  pooled: env("DB_HOST", "web-pgbouncer.default"),
  sidecar: { image: "gcr.io/cloud-sql-connectors/cloud-sql-proxy:2" },
  unknown: fromSecret("DATABASE_URL", "deleted-by-its-operator", "url"),
  agent: { annotations: { "vault.hashicorp.com/agent-inject": "true" } },
  reference: env("DATABASE_URL", "vault:secret/data/app#url"),
  driver: { volumes: [{ name: "store", csi: { driver: "secrets-store.csi.k8s.io" } }] },
};
const OTHERS = {
  session: env("API_URL", "https://api.corp.example:8443/db"),
  cached: { env: [{ name: "REDIS_DB_HOST", value: "cache.corp.example" }, { name: "DB_HOST", value: "" }] },
  local: env("DATABASE_URL", "postgres://app:p.w@sql.default.svc.cluster.local:5432/app"),
  short: env("DB_HOST", "sql.default:5432"),
  agentless: { annotations: { "vault.hashicorp.com/agent-inject": "false" } },
  embedded: env("DATABASE_URL", "sqlite:///tmp/app.db"),
  commented: { file: "[database]\n; host = pg.corp.example:5432\npath = app.db\n[smtp]\nhost = mail.corp.example" },
  closed: { file: JSON.stringify({ db: { pool: { size: 3 } }, host: "www.corp.example" }) },
  listening: { file: "database:\n  host: sql\nserver:\n  host: www.corp.example\n  listen: 0.0.0.0:5432" },
};

function workload([name, settings]: [string, { file?: string; volumes?: object[]; [field: string]: unknown }]): string {
  const { file = "", volumes = [], annotations, ...container } = settings;
  const labels = { app: name };
  const spec = {
    containers: [{ name: "app", image: "app:1", envFrom: [{ secretRef: { name } }], ...container }],
    volumes: [{ name: "config", configMap: { name } }, ...volumes],
  };
  return `
apiVersion: v1
kind: Secret
metadata: {name: ${name}}
stringData:
  password: "{{ randAlphaNum 24 }}"
  {{ if not .Values.noKey }}key: "{{ randAlphaNum 24 }}"{{ end }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}}, data: {config: ${JSON.stringify(file)} } }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}}
spec:
  replicas: 0
  selector: {matchLabels: {app: ${name}}}
  template: ${JSON.stringify({ metadata: { labels, annotations }, spec })}
`;
}

function chart(containers: Record<string, object>): Record<string, string> {
  const workloads = Object.entries(containers).map(([name, container]) => workload([name, { ...container }]));
  return {
    ...CHART,
    "web/templates/clients.yaml": `{{ if not .Values.noClients }}${workloads.join("---")}{{ end }}`,
    "web/templates/alias.yaml":
      "{apiVersion: v1, kind: Service, metadata: {name: alias}, spec: {type: ExternalName, externalName: pg.corp.example}}",
  };
}

async function remove({ fleet }: Application): Promise<void> {
  await fleet.convoy.client.delete(RELEASES, { namespace, name: "web" });
  await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^$/);
}

async function listSecrets({ cluster }: Application, inNamespace = namespace): Promise<Record<string, unknown>> {
  const { items } = await cluster.list(SECRETS, { namespace: inNamespace });
  return Object.fromEntries(items.map((secret) => [secret.metadata.name, Reflect.get(secret, "data")]));
}

testRelease("only the keys of an external store's clients survive an uninstall", {
  ...chart({ ...CLIENTS, ...OTHERS }),
}, async (app) => {
  const install = (spec = {}) => app.create("web", spec).then(() => app.expect("1"));
  await install();
  const before = await listSecrets(app);
  const kept = Object.fromEntries(Object.keys(CLIENTS).map((name) => [name, before[name]]));
  await remove(app);
  assert.deepEqual(await listSecrets(app), kept);
  await app.fleet.run(10);
  const events = JSON.stringify(await app.fleet.convoy.client.list(EVENTS, { namespace }));
  assert.match(events, /Did not delete Secret[^"]*: a database or object store outside the cluster may need/);
  assert.doesNotMatch(events, /hunter2|corp\.example/);

  await install({ render: { commonAnnotations: { "convoy.kumodo.io/delete-data": "Enabled" } } });
  assert.partialDeepStrictEqual(await listSecrets(app), kept);
  await remove(app);
  assert.deepEqual(await listSecrets(app), {});
});

testRelease("a key that commits have removed outlives its Release", chart({ url: CLIENTS.url }), async (app) => {
  await app.create("web").then(() => app.expect("1"));
  const secrets = await listSecrets(app);
  await app.deploy("2", { "web/values.yaml": "version: '2'\nnoKey: true" });
  await app.deploy("3", { "web/values.yaml": "version: '3'\nnoClients: true" });
  await remove(app);
  await app.create("web").then(() => app.deploy("4"));
  assert.deepEqual(await listSecrets(app), secrets);

  await app.deploy("5", { "web/values.yaml": "version: '5'\nnoKey: true" });
  await app.deploy("6", { "web/values.yaml": "version: '6'\nnoClients: true" });
  assert.ok(await readPassword(app, "url"));
  const body = { metadata: { annotations: { "convoy.kumodo.io/delete-data": "Enabled" } } };
  await app.cluster.patch(SECRETS, { namespace, name: "url" }, { type: "merge", body });
  await app.fleet.run(310);
  assert.deepEqual(await listSecrets(app), {});
});

testRelease("a looked-up key stays although its Secret also has a certificate", {
  ...CHART,
  "web/templates/clients.yaml": [
    workload(["db", CLIENTS.url]).replace("randAlphaNum 24", () => LOOKED_UP),
    workload(["webhook", CLIENTS.url]).replace('"{{ randAlphaNum 24 }}"', "from-git"),
  ].join("---").replaceAll("randAlphaNum 24", '(genCA "web" 365).Cert | b64enc'),
}, async (app) => {
  await app.create("web").then(() => app.expect("1"));
  const { db } = await listSecrets(app);
  await remove(app);
  assert.deepEqual(await listSecrets(app), { db });
});

testRelease("a Namespace stays with such a key, unless its data may be deleted", {
  ...chart({ url: CLIENTS.url }),
  "web/templates/namespace.yaml":
    "{apiVersion: v1, kind: Namespace, metadata: {name: shop, annotations: {{ toJson (.Values.annotations | default dict) }} } }",
}, async (app) => {
  const install = (values = {}) =>
    app.create("web", { render: { targetNamespace: "shop", helm: { values } } }).then(() => app.run("wait web"));
  await install();
  const secrets = await listSecrets(app, "shop");
  await remove(app);
  await install({ annotations: { "convoy.kumodo.io/delete-data": "Enabled" } });
  assert.deepEqual(await listSecrets(app, "shop"), secrets);
  await remove(app);
  await assert.rejects(app.cluster.get(NAMESPACES, { name: "shop" }), /not found/);
});
