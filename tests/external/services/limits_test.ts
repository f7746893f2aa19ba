/**
 * Gives a real `convoy run --role=all` process inputs that exceed its limits. The process has the heap that V8 chooses
 * in a container with 1 GiB of memory, and its peak resident size must stay below 1 GiB.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { openStorage } from "../../../apiserver/storage/mod.ts";
import { convoyCommand, V8_FLAGS } from "../../../cli/common/self.ts";
import { type Cluster, CLUSTERS, RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, kubeconfigFileTransport, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { COSTLY_EXPRESSIONS } from "../../support/base/costly_cel.ts";
import { eventually } from "../../support/base/mod.ts";
import { freePort } from "../../support/base/ports.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, System } from "../../harness/system.ts";

const MIB = 2 ** 20;
const TIMEOUT_MS = 90_000;
const COSTLY_RULE = COSTLY_EXPRESSIONS["list concatenation"];
/** These rules pass admission, because they are cheap on an empty object. */
const LATE_RULES =
  (["list concatenation", "bytes concatenation", "nested map macros", "equality of shared lists"] as const)
    .map((name) => `has(object.data) && ${COSTLY_EXPRESSIONS[name]}`);
const RULE_FAILURE = /"healthy" expression: .* cost limit of 2,000,000.*\(rule: spec\.healthRules\[0\]\)/;
const HEADER = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: big, namespace: default}\n";

/** The expected message of each Release or Cluster that must fail. */
const FAILURES = new Map<string, RegExp>([
  ...LATE_RULES.map((_, i) => [`rule-${i}`, RULE_FAILURE] as const),
  ["many-lines", /lines\.yaml.* limit of [\d,]+ (lines|keys|values)/],
  ["many-values", /values\.yaml.* limit of [\d,]+ (lines|keys|values)/],
  ["aliases", /aliases\.yaml.* limit of \d+ MiB/],
  ["large-response", /response from http:\/\/127\.0\.0\.1:.* limit of 16 MiB/],
  ["nested-kubeconfig", /kubeconfig in .*nested-kubeconfig.* limit of 32 levels/],
]);

class Convoy {
  readonly #child: Deno.ChildProcess;
  readonly #log: Promise<string>;
  #hasExited = false;

  constructor(dataDir: string, port: number) {
    const [program, ...args] = convoyCommand().map((arg) => arg === V8_FLAGS ? `${arg},--max-old-space-size=512` : arg);
    args.push("run", "--role=all", `--data-dir=${dataDir}`, `--listen=127.0.0.1:${port}`, "--metrics-listen=none");
    args.push("--allow-file-repositories", "--log-level=error");
    this.#child = new Deno.Command(program!, { args, stdout: "piped", stderr: "piped" }).spawn();
    this.#log = new Response(this.#child.stderr).text();
    this.#child.status.then(() => this.#hasExited = true);
  }

  async untilReady(): Promise<void> {
    for await (const _line of this.#child.stdout) return;
    assert.fail(`Convoy did not start: ${await this.#log}`);
  }

  /** Returns the peak resident size in MiB. Fails if the process has exited. */
  async readPeakMemory(): Promise<number> {
    if (this.#hasExited) assert.fail(`Convoy exited: ${(await this.#log).slice(-2000)}`);
    return Number(/VmHWM:\s*(\d+) kB/.exec(await Deno.readTextFile(`/proc/${this.#child.pid}/status`))![1]) / 1024;
  }

  async kill(): Promise<void> {
    if (!this.#hasExited) this.#child.kill("SIGKILL");
    await Promise.all([this.#child.status, this.#log]);
  }
}

/** Responds to every request with 900 MiB of JSON. */
function serveLargeResponses(): Deno.HttpServer<Deno.NetAddr> {
  const encoder = new TextEncoder();
  const chunk = encoder.encode("a".repeat(MIB));
  const chunks = [encoder.encode('{"gitVersion":"'), ...Array(900).fill(chunk), encoder.encode('"}')];
  return Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => new Response(ReadableStream.from(chunks), { headers: { "content-type": "application/json" } }),
  );
}

async function addInputs(system: System, largeServer: string): Promise<void> {
  const ruleReleases = ["stored-rule", ...LATE_RULES.map((_, i) => `rule-${i}`)];
  await system.repository.commit({
    ...Object.fromEntries(["good", ...ruleReleases].map((name) => [`${name}/a.yaml`, configMap(name, { a: "1" }, NS)])),
    "many-lines/lines.yaml": `${HEADER}items:\n${"- {a: 1}\n".repeat(3_000_000)}`,
    "many-values/values.yaml": `${HEADER}items:\n${"- {a: 1}\n".repeat(1_000_000)}`,
    "aliases/aliases.yaml": `${HEADER}data:\n  a: &a ${"a".repeat(500_000)}\n` +
      Array.from({ length: 900 }, (_, i) => `  a${i}: *a\n`).join(""),
  });
  await system.addCluster("c1", system.cluster().kubeconfig());
  await system.addCluster("nested-kubeconfig", "[".repeat(400_000));
  await system.addCluster(
    "large-response",
    JSON.stringify({
      "current-context": "c",
      contexts: [{ name: "c", context: { cluster: "c", user: "c" } }],
      clusters: [{ name: "c", cluster: { server: largeServer } }],
      users: [{ name: "c", user: {} }],
    }),
  );
  await system.addRepository();
  const withRule = (healthy: string) => ({ spec: { healthRules: [{ kind: "ConfigMap", healthy }] } });
  await assert.rejects(
    system.addRelease("stored-rule", withRule(COSTLY_RULE)),
    /spec\.healthRules\[0\]\.healthy: .* cost limit of 200,000/,
  );
  await system.addRelease("stored-rule", withRule("true"));
  for (const [i, rule] of LATE_RULES.entries()) await system.addRelease(`rule-${i}`, withRule(rule));
  for (const name of ["many-lines", "many-values", "aliases", "good"]) await system.addRelease(name);
}

/** Stores a rule as an earlier version could have, and removes the conditions that the next process must report again. */
async function editStore(dataDir: string): Promise<void> {
  const storage = await openStorage(`sqlite:${join(dataDir, "convoy.db")}`);
  for (const { key, value, revision } of (await storage.list("/")).items) {
    if (!/\/(releases|clusters)\//.test(key)) continue;
    const object = JSON.parse(value);
    if (object.metadata.name === "stored-rule") object.spec.healthRules[0].healthy = COSTLY_RULE;
    if (FAILURES.has(object.metadata.name)) delete object.status.conditions;
    await storage.update(key, JSON.stringify(object), revision);
  }
  await storage.close();
}

/** Waits for each failure, then rolls out two commits of another Release. */
async function verify(system: System, failures: ReadonlyMap<string, RegExp>): Promise<void> {
  for (const [name, expected] of failures) {
    await eventually(async () => {
      const resource = /response|kubeconfig/.test(name) ? CLUSTERS : RELEASES;
      const { status } = await system.client.get<Cluster>(resource, { namespace: NS, name });
      assert.match(
        (status?.conditions ?? []).filter((c) => c.status !== "True").map((c) => c.message).join("\n"),
        expected,
      );
      return true;
    }, { timeout: TIMEOUT_MS, every: 100, on: `the failure of ${name}` });
  }
  const target = await system.cluster().client();
  for (let i = 0; i < 2; i++) {
    const data = { a: crypto.randomUUID() };
    const commit = await system.repository.commit({ "good/a.yaml": configMap("good", data, NS) });
    await system.until("good", (r) => r.status?.source?.revision.endsWith(commit) ?? false, commit, TIMEOUT_MS);
    await system.untilRolledOut("good", TIMEOUT_MS);
    assert.deepEqual((await target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name: "good" })).data, data);
  }
}

Deno.test({
  name: "an input over a limit fails only its Release or Cluster, within 1 GiB, also after a restart",
  ignore: Deno.build.os !== "linux",
  async fn() {
    await using cleanup = new AsyncDisposableStack();
    const dir = await Deno.makeTempDir({ prefix: "convoy-limits-" });
    const dataDir = join(dir, "data");
    cleanup.defer(() => Deno.remove(dir, { recursive: true }));
    const sim = cleanup.adopt(await startSimClusters({ names: ["c1"] }), (sim) => sim.close());
    const largeServer = cleanup.use(serveLargeResponses());
    const repository = await TestRepository.create(dir);
    const port = await freePort();

    for (const isRestart of [false, true]) {
      if (isRestart) await editStore(dataDir);
      await using run = new AsyncDisposableStack();
      const convoy = run.adopt(new Convoy(dataDir, port), (convoy) => convoy.kill());
      await convoy.untilReady();
      const transport = run.adopt(await kubeconfigFileTransport(join(dataDir, "kubeconfig")), (t) => t.close());
      const system = new System(dir, createKubeClient(transport), {}, sim, repository, async () => {});
      try {
        if (!isRestart) await addInputs(system, `http://127.0.0.1:${largeServer.addr.port}`);
        await verify(system, isRestart ? new Map([...FAILURES, ["stored-rule", RULE_FAILURE]]) : FAILURES);
      } finally {
        // A crash explains any other failure, so it is reported instead.
        const peak = await convoy.readPeakMemory();
        assert.ok(peak < 1024, `the peak resident size is ${Math.round(peak)} MiB`);
      }
    }
  },
});
