/** Undoes a bad version and a bad database setting of a two-step set with PostgreSQL and a migration hook. @module */
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { startSystem } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import type { PodCluster } from "../../support/node/pod_cluster.ts";

const IMAGE = "localhost/postgres:test";
/** Both are Clusters for the one node, and the namespaces of the application on it. */
const CLUSTERS = ["e2e-db-staging", "e2e-db-prod"];
const PSQL = "psql -h $DB_SERVICE_HOST -U postgres -v ON_ERROR_STOP=1 -tA";

/** Like many migration tools, the hook refuses a schema that is newer than its own. */
const buildTemplates = (bin: string): string => `
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      volumes: [{name: data, hostPath: {path: "/var/lib/convoy-e2e-${crypto.randomUUID()}/{{ .Release.Namespace }}"}}]
      containers:
      - name: db
        image: ${IMAGE}
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, timeoutSeconds: 10}
        command: [sh, -ec]
        args:
        - |
          printf 'root:x:0:0::/:/bin/sh\\npostgres:x:70:70::/:/bin/sh\\n' >/etc/passwd
          chown 70 /data
          [ -e /data/PG_VERSION ] || su postgres -c '${bin}/initdb --no-sync /data'
          echo 'host all all all trust' >/data/pg_hba.conf
          exec su postgres -c 'exec ${bin}/postgres -D /data -k /data -h 0.0.0.0 -c shared_buffers={{ .Values.buffers }}'
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: web
        image: ${IMAGE}
        readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1, timeoutSeconds: 10}
        command: [sh, -ec, "echo {{ .Values.version }} >/version; exec {{ .Values.server }} -f"]
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: "post-install,pre-upgrade", convoy.kumodo.io/hook-timeout: 3m}}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: migrate
        image: ${IMAGE}
        env: [{name: PGCONNECT_TIMEOUT, value: "2"}]
        command: [sh, -ec]
        args:
        - |
          for attempt in 1 2 3 4 5 6 7 8; do ${PSQL} -c 'create table if not exists versions (v int)' && break; sleep 1; done
          [ "$(${PSQL} -c 'select count(*) from versions where v > {{ .Values.version }}')" = 0 ]
          ${PSQL} -c 'insert into versions values ({{ .Values.version }})'
`;

/** Returns the directory of the programs. */
async function loadImage(cluster: PodCluster): Promise<string> {
  const [home] = globSync("/usr/lib/postgresql/*/bin/postgres").map((path) => path.replace("/bin/postgres", ""));
  assert.ok(home, "Cannot find PostgreSQL in /usr/lib/postgresql: install the package postgresql");
  const programs = Object.fromEntries(["postgres", "initdb", "psql"].map((name) => [name, `${home}/bin/${name}`]));
  const files = [
    ...Object.values(programs),
    ...globSync(`${home}/lib/{plpgsql,dict_snowball}.so`),
    home.replace("/lib/", "/share/"),
  ];
  await cluster.loadBusyboxImage(IMAGE, programs, files);
  return `${home}/bin`;
}

export async function testDatabaseIncidents(t: Deno.TestContext, { cluster }: { cluster: PodCluster }): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () =>
    void await cluster.kubectl(`delete namespace ${CLUSTERS.join(" ")} --ignore-not-found --wait=false`)
  );
  const chart = {
    "Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}",
    "templates/all.yaml": buildTemplates(await loadImage(cluster)),
  };
  await using system = await startSystem();
  const push = (version: number, mistake = {}): Promise<string> =>
    system.repository.commit({
      ...chart,
      "values.yaml": JSON.stringify({ version, buffers: "16MB", server: "httpd", ...mistake }),
    });
  const convoy = async (line: string): Promise<string> => {
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    if (code !== 0) assert.fail(`convoy ${line}: ${err}\n${await cluster.diagnostics(CLUSTERS[0]!)}`);
    return out;
  };
  const untilStatus = (pattern: RegExp): Promise<string> =>
    eventually(async () => {
      const status = await convoy("status releaseset/shop");
      assert.match(status, pattern);
      return pattern.exec(status)!.at(-1);
    }, { timeout: 240_000, every: 1_000 });
  /** Runs the command once the status suggests it. */
  const follow = async (program: "convoy" | "kubectl", verb: string, fix = ""): Promise<void> => {
    const line = (await untilStatus(new RegExp(`^  ${program} (${verb} .*)`, "m"))).replace("FIX", fix);
    await (program === "convoy" ? convoy(line) : cluster.kubectl(line));
  };
  /** Waits until the application reads its version and the rows that the migrations have written. */
  const expectServed = (namespace: string, expected: string): Promise<unknown> =>
    eventually(async () => {
      const script = `echo $(cat /version): $(PGCONNECT_TIMEOUT=2 ${PSQL} -c 'select v from versions order by v')`;
      assert.equal(
        await cluster.kubectl(["-n", namespace, "exec", "deployment/web", "--", "sh", "-c", script]),
        expected,
      );
      return true;
    }, { timeout: 120_000, every: 1_000 });
  const RETURNED = /^State: +Pinned: Step 1 was rolled back by [^,]+, and is pinned to [^,]+$/m;

  for (const name of CLUSTERS) await system.addCluster(name, await Deno.readTextFile(cluster.node.kubeconfig));
  await push(1);
  await system.addRepository();
  const spec = {
    source: { git: { repository: "apps" } },
    render: { targetNamespace: "${{ cluster.name }}" },
    createNamespace: {},
  };
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "shop", namespace: "default" },
    spec: {
      clusters: { names: CLUSTERS },
      variables: {},
      template: { spec: { ...spec, timeout: "30s" } },
      strategy: { steps: CLUSTERS.map((name) => ({ clusters: { names: [name] }, soak: "2s" })) },
    },
  });
  await untilStatus(/^State: +Succeeded/m);

  await t.step("a bad version is rolled back on the schema that it has migrated", async () => {
    await push(2, { server: "false" });
    await follow("convoy", "rollback");
    await untilStatus(RETURNED);
    await expectServed(CLUSTERS[0]!, "1: 1 2");
  });

  await t.step("a bad database setting is rolled back while the database is down", async () => {
    await follow("convoy", "unpin", await push(3, { buffers: "16XB" }));
    await follow("convoy", "rollback");
    await follow("kubectl", "delete pod");
    await untilStatus(RETURNED);
    await expectServed(CLUSTERS[0]!, "1: 1 2 3");
  });

  await t.step("the fix reaches a production that was suspended meanwhile", async () => {
    await convoy(`suspend shop-${CLUSTERS[1]} --wait`);
    await follow("convoy", "unpin", await push(4));
    await expectServed(CLUSTERS[0]!, "4: 1 2 3 4");
    await convoy(`resume shop-${CLUSTERS[1]}`);
    await expectServed(CLUSTERS[1]!, "4: 1 4");
    await untilStatus(/^State: +Succeeded/m);
  });
}
