import assert from "node:assert/strict";
import { UsageError } from "../common/output.ts";
import { completeRunOptions, type RunFlags } from "./run_options.ts";

const flags = (overrides: Partial<RunFlags> = {}): RunFlags => ({
  role: ["all"],
  listen: "127.0.0.1:0",
  issue: [],
  dataDir: "/d",
  metricsListen: "127.0.0.1:0",
  simclusters: "0",
  workersPerCluster: "2",
  resync: "600",
  logFormat: "text",
  logLevel: "info",
  ...overrides,
});

Deno.test("completeRunOptions() accepts repeated and comma-separated roles, and excludes simcluster from all", () => {
  assert.deepEqual(completeRunOptions(flags({ role: ["release,cluster", "apiserver"] })).roles, [
    "apiserver",
    "cluster",
    "release",
  ]);
  const all = completeRunOptions(flags()).roles;
  assert.equal(all.includes("health"), true);
  assert.equal(all.includes("simcluster"), false);
});

Deno.test("completeRunOptions() expands role groups", () => {
  const { roles } = completeRunOptions(flags({ role: ["observer,apiserver", "drift"] }));
  assert.deepEqual(roles, ["apiserver", "drift", "health", "inspect"]);
});

Deno.test("completeRunOptions() stores data in the data directory by default", () => {
  assert.equal(completeRunOptions(flags()).apiServer.storage, "sqlite:/d/convoy.db");
  assert.equal(completeRunOptions(flags({ storage: "memory" })).apiServer.storage, "memory");
});

Deno.test("completeRunOptions() names the invalid flag", () => {
  const cases: [Partial<RunFlags>, RegExp][] = [
    [{ role: [] }, /--role takes all, controller-manager, observer, apiserver/],
    [{ role: ["relase"] }, /"relase": --role takes/],
    [{ storage: "postgres:x" }, /--storage takes memory, sqlite:FILE or etcd/],
    [{ eventTtl: "1h" }, /--event-ttl/],
    [{ etcdUser: "u" }, /--etcd-user without --storage etcd:/],
    [{ storage: "etcd:h:2379" }, /it must be etcd:https:\/\/HOST:PORT/],
    [{ storage: "etcd:http://h:2379", etcdCafile: "c" }, /--etcd-cafile with http:\/\/ endpoints/],
    [{ storage: "etcd:https://g,http://h", etcdServerName: "h" }, /--etcd-server-name with http:\/\/ endpoints/],
    [{ storage: "etcd:https://h:2379", etcdCertfile: "c" }, /--etcd-certfile without --etcd-keyfile/],
    [{ storage: "etcd:https://h:2379", etcdPrefix: "x/" }, /--etcd-prefix takes a path such as \/convoy/],
    [{ listen: "8080" }, /--listen takes HOST:PORT/],
    [{ listen: "h:99999" }, /--listen takes HOST:PORT/],
    [{ workers: "0" }, /--workers takes an integer from 1/],
    [{ issue: ["root=/x"] }, /--issue takes IDENTITY=FILE/],
    [{ role: ["drift"] }, /pass --kubeconfig/],
    [{ role: ["drift"], kubeconfig: "/k", storage: "memory" }, /--storage without the apiserver role/],
    [{ kubeconfig: "/k" }, /--kubeconfig with the apiserver role/],
    [{ credentialPlugins: "/no/file" }, /"\/no\/file" \(--credential-plugins\): No such file/],
    [{ credentialPlugins: "/f", allowExecPlugins: true }, /--allow-exec-plugins with --credential-plugins/],
    [{ logFormat: "xml" }, /--log-format takes text, json/],
  ];
  for (const [overrides, message] of cases) {
    assert.throws(
      () => completeRunOptions(flags(overrides)),
      (e) => e instanceof UsageError && message.test(e.message),
    );
  }
});

Deno.test("completeRunOptions() reads IPv6 addresses", () => {
  assert.equal(completeRunOptions(flags({ listen: "[::1]:6443" })).apiServer.listen, "[::1]:6443");
});
