/** Renders the chart's values for ports, the host network, OpenShift, namespace limits and shared variables. */
import assert from "node:assert/strict";
import { NamespaceLimits } from "../../../shared/role/mod.ts";
import { listPodTemplates, type Manifest, readValuesExamples, renderChart } from "../../support/chart/render.ts";

const ui = { url: "https://convoy.example.com" };
const renderPods = async (values: object, ...flags: string[]): Promise<Manifest[]> =>
  listPodTemplates(await renderChart(values, ...flags));
const listPorts = ({ spec }: Manifest): string[] =>
  spec.containers[0].ports.map(({ name, containerPort }: Manifest) => `${name}=${containerPort}`);

Deno.test("the port values reach the flags, the container ports and the Services", async () => {
  const objects = await renderChart({
    ui,
    apiserver: { ports: { https: 10250, ui: 9001, metrics: 9002 } },
    controllerManager: { ports: { metrics: 9003 } },
    observer: { ports: { inspect: 9004, metrics: 9005 } },
  });
  const pods = listPodTemplates(objects);
  assert.deepEqual(pods.map(listPorts), [
    ["metrics=9002", "https=10250"],
    ["metrics=9003"],
    ["metrics=9005", "inspect=9004"],
  ]);
  const containers = pods.map(({ spec }) => spec.containers[0]);
  assert.deepEqual(containers.map(({ args }) => args.filter((arg: string) => arg.includes("listen="))), [
    ["--metrics-listen=0.0.0.0:9002", "--listen=0.0.0.0:10250", "--ui-listen=0.0.0.0:9001"],
    ["--metrics-listen=0.0.0.0:9003"],
    ["--metrics-listen=0.0.0.0:9005"],
  ]);
  assert.deepEqual(containers[2].env.at(-1), { name: "CONVOY_INSPECT_LISTEN", value: "0.0.0.0:9004" });
  const services = objects.filter(({ kind }) => kind === "Service");
  assert.deepEqual(services.map(({ spec }) => spec.ports[0].targetPort), ["https", 9001]);
});

Deno.test("the container ports follow a listen flag in extraArgs", async () => {
  const [pod] = await renderPods({ apiserver: { extraArgs: ["--listen=[::]:10250", "--metrics-listen", ":9090"] } });
  assert.deepEqual(listPorts(pod), ["metrics=9090", "https=10250"]);
});

Deno.test("only the API server joins the host network, with cluster DNS and all its ports declared", async () => {
  const pods = await renderPods({ ui, apiserver: { hostNetwork: true } });
  assert.deepEqual(pods.map(({ spec }) => [spec.hostNetwork, spec.dnsPolicy]), [
    [true, "ClusterFirstWithHostNet"],
    [undefined, undefined],
    [undefined, undefined],
  ]);
  assert.deepEqual(listPorts(pods[0]), ["metrics=8080", "https=7443", "ui=7080"]);
  const [pod] = await renderPods({ apiserver: { hostNetwork: true, dnsPolicy: "Default" } });
  assert.equal(pod.spec.dnsPolicy, "Default");
});

Deno.test("on OpenShift, the pods have only the IDs that the user chose", async () => {
  const expectIds = async (values: object, ids: (number | undefined)[]) => {
    for (const { spec } of await renderPods(values, "--api-versions=security.openshift.io/v1")) {
      const { runAsUser, runAsGroup, fsGroup, runAsNonRoot } = spec.securityContext;
      assert.deepEqual([runAsUser, runAsGroup, fsGroup, runAsNonRoot], [...ids, true]);
    }
  };
  await expectIds({}, [undefined, undefined, undefined]);
  await expectIds({ podSecurityContext: { runAsUser: 1000680000 } }, [1000680000, undefined, undefined]);
  await expectIds({ keepIdsOnOpenShift: true }, [65532, 65532, 65532]);
});

Deno.test("chart: the values of an older release, which lack the newer keys, render like the defaults", async () => {
  const older = {
    ui,
    extraEnv: null,
    namespaceLimits: null,
    keepIdsOnOpenShift: null,
    apiserver: { ports: null, hostNetwork: null, dnsPolicy: null },
    controllerManager: { ports: null },
    observer: { ports: null },
  };
  assert.deepEqual(await renderChart(older), await renderChart({ ui }));
});

Deno.test("chart: every process reads namespaceLimits, and restarts when they change", async () => {
  const example = readValuesExamples("docs/operations/installation.md").find((values) => values.namespaceLimits);
  const sourceHosts = ["git.example.com:8443", "10.0.0.0/8", "fd00::/8", "[fd00::1]:443", "bücher.example", "*:443"];
  const namespaceLimits = [
    ...example.namespaceLimits,
    { namespaces: ["123"], maxReleases: 0, maxSources: 1_000_000, sourceHosts: [] },
    { namespaces: ["*"], sourceHosts },
  ];
  const objects = await renderChart({ namespaceLimits });
  const before = await renderPods(example);
  for (const [i, { metadata, spec }] of listPodTemplates(objects).entries()) {
    const [{ args, volumeMounts }] = spec.containers;
    const path = args.find((arg: string) => arg.startsWith("--namespace-limits=")).split("=")[1];
    const mount = volumeMounts.find(({ mountPath }: Manifest) => path.startsWith(`${mountPath}/`));
    const { configMap } = spec.volumes.find(({ name }: Manifest) => name === mount.name);
    const { data } = objects.find(({ kind, metadata }) => kind === "ConfigMap" && metadata.name === configMap.name);
    const limits = NamespaceLimits.parse(data[path.slice(mount.mountPath.length + 1)]);
    assert.equal(limits.getQuota("team-a", "maxReleases"), 200);
    assert.deepEqual([limits.getQuota("123", "maxReleases"), limits.getQuota("123", "maxSources")], [0, 1_000_000]);
    assert.throws(() => limits.getHostPolicy("123")!.checkHost("git.example.com"), /git\.example\.com/);
    assert.notDeepEqual(metadata.annotations, before[i].metadata.annotations);
  }
});

Deno.test("chart: extraEnv reaches every process, and a process's own variable replaces it", async () => {
  const shared = [{ name: "A", value: "1" }, { name: "B", valueFrom: { secretKeyRef: { name: "s", key: "k" } } }];
  const own = { name: "A", value: "2" };
  const pods = await renderPods({ extraEnv: shared, observer: { extraEnv: [own] } });
  assert.deepEqual(
    pods.map(({ spec }) => spec.containers[0].env.filter(({ name }: Manifest) => name.length === 1)),
    [shared, shared, [shared[1], own]],
  );
});

Deno.test("chart: ports and limits that cannot work are rejected by name", async () => {
  const cases: [object, RegExp][] = [
    [{ apiserver: { ports: { https: 8080 } } }, /apiserver.ports.https and apiserver.ports.metrics are both 8080/],
    [{ observer: { ports: { metrics: 7444 } } }, /observer.ports.inspect and observer.ports.metrics are both 7444/],
    [{ apiserver: { hostNetwork: true, ports: { https: 10250 } } }, /apiserver.ports.https is 10250, .* kubelet/],
    [{ apiserver: { ports: { https: 70000 } } }, /apiserver\/ports\/https/],
    [{ controllerManager: { ports: { inspect: 9000 } } }, /'inspect'/],
    [{ extraEnv: [{ value: "1" }] }, /extraEnv\/0.*name/],
    [{ namespaceLimits: [{ namespaces: ["a"], maxRelease: 1 }] }, /namespaceLimits\/0.*maxRelease/],
    [{ namespaceLimits: [{ namespaces: ["a"], sourceHosts: ["https://example.com"] }] }, /sourceHosts\/0/],
  ];
  for (const [values, message] of cases) await assert.rejects(renderChart(values), message);
});
