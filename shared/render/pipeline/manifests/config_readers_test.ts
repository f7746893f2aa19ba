import assert from "node:assert/strict";
import type { Release } from "../../../api/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { listChangedReads, readConfigs } from "./config_readers.ts";

interface Input {
  pod: object;
  kind?: string;
  annotations?: object;
  /** Returns the object that supplies the key `a` with this value. */
  source?(value: string): object;
  spec?: object;
}

const metadata = { name: "config" };
const configMap = (a: string, fields = {}) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata,
  data: { a, b: "1" },
  ...fields,
});
const ENV = { containers: [{ envFrom: [{ configMapRef: metadata }] }] };
const mounts = (mount = {}) => ({ volumeMounts: [{ name: "files", ...mount }] });
const volumes = (source: object = { configMap: metadata }) => [{ name: "files", ...source }];
const mounted = (mount = {}, source?: object) => ({ containers: [mounts(mount)], volumes: volumes(source) });
const withItems = (a: string, b: string) => ({
  configMap: { ...metadata, items: [{ key: "a", path: a }, { key: "b", path: b }] },
});
const readsKey = (key: string) => ({ env: [{ valueFrom: { configMapKeyRef: { ...metadata, key } } }] });

/** Returns what a change of the key `a` does to the workload. */
function decide({ pod, kind = "Deployment", annotations = {}, source = configMap, spec = {} }: Input): string {
  const workload = {
    apiVersion: "apps/v1",
    kind,
    metadata: { name: "web", annotations },
    spec: { template: { spec: pod } },
  };
  const release = { metadata: { name: "web" }, spec: { render: {}, drift: {}, ...spec } } as Release;
  const [before, after] = ["1", "2"].map((value) =>
    readConfigs([workload, source(value)] as Unstructured[], release).get(`default/${kind}/web`)
  );
  return before && after ? listChangedReads(before, after).map(({ effect }) => effect).join() : "";
}

Deno.test("a workload restarts for the keys that it reads only at its start", () => {
  const init = (container = {}) => ({ initContainers: [{ ...mounts(), ...container }], volumes: volumes() });
  const projected = { projected: { sources: [{ secret: { name: "other" } }, withItems("x", "y")] } };
  // The columns are the name, the input, the default effect, and the effect with `restartOnConfigChange: true`.
  const cases: [string, Input, string, string?][] = [
    ["envFrom", { pod: ENV }, "Restart"],
    ["env", { pod: { containers: [readsKey("a")] } }, "Restart"],
    ["env of another key", { pod: { containers: [readsKey("b")] } }, ""],
    ["directory", { pod: mounted() }, "NotRequested", "Restart"],
    ["empty subPath", { pod: mounted({ subPath: "" }) }, "NotRequested", "Restart"],
    ["root as subPath", { pod: mounted({ subPath: "." }) }, "NotRequested", "Restart"],
    ["subPath", { pod: mounted({ subPath: "./a" }) }, "Restart"],
    ["subPath of another key", { pod: mounted({ subPath: "b" }) }, ""],
    ["subPath of an item", { pod: mounted({ subPath: "b" }, withItems("b", "a")) }, "Restart"],
    ["subPath of another item", { pod: mounted({ subPath: "a" }, withItems("b", "a")) }, ""],
    ["subPath of a folder", { pod: mounted({ subPath: "etc/" }, withItems("etc/x", "y")) }, "Restart"],
    ["subPath of another folder", { pod: mounted({ subPath: "etc" }, withItems("etcd/x", "etc/y")) }, ""],
    ["projected subPath", { pod: mounted({ subPath: "x" }, projected) }, "Restart"],
    ["projected subPath of another key", { pod: mounted({ subPath: "y" }, projected) }, ""],
    ["subPathExpr", { pod: mounted({ subPathExpr: "$(NAME)" }) }, "Restart"],
    ["subPathExpr of another key", { pod: mounted({ subPathExpr: "b" }) }, ""],
    ["volume without a mount", { pod: mounted({ name: "other" }) }, ""],
    ["init container", { pod: init() }, "Restart"],
    ["sidecar", { pod: init({ restartPolicy: "Always" }) }, "NotRequested", "Restart"],
    [
      "directory, and env of another key",
      {
        pod: { containers: [{ ...mounts(), ...readsKey("b") }], volumes: volumes() },
      },
      "NotRequested",
      "Restart",
    ],
    ["immutable directory", { pod: mounted(), source: (a) => configMap(a, { immutable: true }) }, "Restart"],
    ["directory with Reloader", { pod: mounted(), annotations: { "reloader.stakater.com/auto": "true" } }, "Restart"],
    ["Job", { pod: ENV, kind: "Job" }, ""],
  ];
  for (const [name, input, byDefault, ifWritten = byDefault] of cases) {
    const written = decide({ ...input, spec: { render: { restartOnConfigChange: true } } });
    assert.deepEqual([name, decide(input), written], [name, byDefault, ifWritten]);
  }
});

Deno.test("a converted application restarts only if it has the setting", () => {
  for (
    const spec of [{ convertedFrom: { tool: "Flux" }, render: {} }, { render: { argocd: { application: "web" } } }]
  ) {
    assert.equal(decide({ pod: ENV, spec }), "NotRequested");
    const render = { ...spec.render, restartOnConfigChange: true };
    assert.equal(decide({ pod: ENV, spec: { ...spec, render } }), "Restart");
  }
});

Deno.test("an ExternalSecret restarts its readers only if the operator follows its changes", () => {
  const cases: [object, string][] = [
    [{}, "Restart"],
    [{ refreshInterval: "10m0s" }, "Restart"],
    [{ refreshInterval: "0.5h" }, "Restart"],
    [{ refreshInterval: "0", refreshPolicy: "OnChange" }, "Restart"],
    ...["0", 0, "0s", "0h0m0s", "0.0ms"].map((
      refreshInterval,
    ): [object, string] => [{ refreshInterval }, "NotUpdated"]),
    [{ refreshInterval: "0m", refreshPolicy: "Periodic" }, "NotUpdated"],
    [{ refreshPolicy: "CreatedOnce" }, "NotUpdated"],
    [{ target: { immutable: true } }, "NotUpdated"],
    [{ target: { creationPolicy: "None" } }, "NotUpdated"],
  ];
  for (const [fields, expected] of cases) {
    const source = (key: string) => ({
      apiVersion: "external-secrets.io/v1",
      kind: "ExternalSecret",
      metadata,
      spec: { data: [{ secretKey: "a", remoteRef: { key } }], ...fields },
    });
    const pod = { containers: [{ envFrom: [{ secretRef: metadata }] }] };
    assert.deepEqual([fields, decide({ pod, source })], [fields, expected]);
  }
});
