/** Tests what a plan says about the objects and the room in quotas that a change needs. */
import assert from "node:assert/strict";
import type { PlanVerdict } from "../../../shared/api/plan/mod.ts";
import { deploy, readText, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";

type Files = Record<string, string | null>;
type Case = [name: string, files: Files, verdict: PlanVerdict, text?: RegExp];

function file(path: string, apiVersion: string, kind: string, fields: object = {}): Record<string, string> {
  const metadata = { name: path.split("/")[1], namespace: "apps" };
  return { [`${path}.yaml`]: JSON.stringify({ apiVersion, kind, metadata, ...fields }) };
}

function workload(name: string, replicas: number, container: object = {}, pod: object = {}): Record<string, string> {
  const labels = { app: name };
  const spec = { containers: [{ name: "c", image: "img:1", ...container }], ...pod };
  return file(`web/${name}`, "apps/v1", "Deployment", {
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}

async function runCases(t: Deno.TestContext, base: Record<string, string>, cases: Case[], denied: Case[]) {
  await using system = await startWithFiles(base);
  await deploy(system, "platform");
  await deploy(system, "web");
  const run = ([name, files, verdict, text]: Case) =>
    t.step(name, async () => {
      const plan = await planChange(system, files);
      assert.equal(plan.plan.status!.verdict, verdict, readText(plan));
      if (text) assert.match(readText(plan), text);
    });
  for (const one of cases) await run(one);
  system.cluster().faults.set({ refuse: ["secrets", "resourcequotas"].map((resource) => ({ resource, code: 403 })) });
  for (const one of denied) await run(one);
}

Deno.test("a plan notes a new reference to an object that nothing provides", async (t) => {
  const uses = (...names: string[]) => workload("web", 1, { envFrom: names.map((name) => ({ secretRef: { name } })) });
  const usesAll = (optional: boolean) =>
    workload("web", 1, {
      envFrom: [{ secretRef: { name: "c", optional } }],
      env: [{ name: "D", valueFrom: { configMapKeyRef: { name: "d", key: "k", optional } } }],
    }, {
      imagePullSecrets: [{ name: "pull" }],
      volumes: [
        { name: "a", secret: { secretName: "a", optional } },
        { name: "b", projected: { sources: [{ configMap: { name: "b", optional } }] } },
      ],
    });
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  const secret = (path: string) => file(path, "v1", "Secret");
  await runCases(t, { ...secret("platform/live"), ...uses("old") }, [
    ["required", usesAll(false), "PassedWithNotes", /Secret a,[^]*ConfigMap b,[^]*Secret c,[^]*ConfigMap d,/],
    ["a claim", workload("web", 1, {}, { volumes }), "PassedWithNotes", /PersistentVolumeClaim data, which does not/],
    ["optional", usesAll(true), "Passed"],
    [
      "unchanged, existing or created",
      { ...uses("old", "live", "own", "peer"), ...secret("web/own"), ...secret("platform/peer") },
      "Passed",
    ],
  ], [["unreadable", uses("live"), "PassedWithNotes", /Secret live, which the Cluster's user may not/]]);
});

Deno.test("a plan compares a change with the quotas, or says that it cannot", async (t) => {
  const quota = (name: string, hard: object, scopes?: string[]) =>
    file(`platform/${name}`, "v1", "ResourceQuota", { spec: { hard, scopes } });
  const scaler = (minReplicas: number, maxReplicas: number, kind = "Deployment") =>
    file("web/scaler", "autoscaling/v2", "HorizontalPodAutoscaler", {
      spec: { minReplicas, maxReplicas, scaleTargetRef: { apiVersion: "apps/v1", kind, name: "web" } },
    });
  const service = (name: string) => file(`web/${name}`, "v1", "Service", { spec: { ports: [{ port: 80 }] } });
  const near = (term: object) =>
    workload("near", 2, {}, {
      affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "zone", ...term }] } },
    });
  const base = {
    ...quota("all", { pods: "5" }),
    ...quota("cross", { pods: "1" }, ["CrossNamespacePodAffinity"]),
    ...workload("web", 2),
    ...scaler(2, 4),
    ...service("a"),
  };
  await runCases(t, base, [
    ["a minimum that does not fit", scaler(6, 6), "Failed", /6 of pods after/],
    ["a maximum that does not fit", scaler(5, 9), "Passed", /9 of pods at the autoscaler's maximum/],
    ["an unknown scale target", scaler(6, 6, "Rollout"), "PassedWithNotes", /not compared with quotas/],
    ["a new quota", { ...quota("new", { services: "1" }), ...service("b") }, "Failed", /2 of services/],
    ["a new limit that the namespace fills", quota("all", { pods: "2", services: "1" }), "Passed"],
    ["a limit below the usage", quota("all", { pods: "1" }), "PassedWithNotes", /2 of pods/],
    ["a wider scope", quota("cross", { pods: "1" }), "PassedWithNotes", /2 of pods/],
    ["affinity across namespaces", near({ namespaceSelector: {} }), "Failed", /quota cross/],
    ["affinity in the namespace", near({}), "Passed"],
  ], [
    ["unreadable, with new objects", { ...service("b"), ...service("c") }, "PassedWithNotes", /not compared/],
    ["unreadable, with an autoscaler", scaler(6, 6), "PassedWithNotes", /not compared/],
    ["unreadable, with a new image", workload("web", 2, { image: "img:2" }), "Passed"],
  ]);
});

Deno.test("a plan counts a Pod's resources as Kubernetes does", async (t) => {
  const cpu = (amount: string, section = "requests") => ({ resources: { [section]: { cpu: amount } } });
  const initContainers = [{ name: "proxy", image: "a", restartPolicy: "Always", ...cpu("1") }, {
    name: "init",
    image: "a",
    ...cpu("3"),
  }];
  await runCases(t, {
    ...file("platform/cpu", "v1", "ResourceQuota", { spec: { hard: { cpu: "3" } } }),
    ...workload("web", 1, {}, cpu("1")),
  }, [
    ["more replicas", workload("web", 5, {}, cpu("1")), "Failed", /5 of cpu/],
    ["more replicas that fit", workload("web", 2, {}, cpu("1")), "Passed"],
    ["a higher request", workload("web", 1, {}, cpu("4")), "Failed", /4 of cpu/],
    ["only a limit", workload("web", 1, {}, cpu("4", "limits")), "Failed", /4 of cpu/],
    ["an init container next to a sidecar", workload("web", 1, {}, { initContainers }), "Failed", /4 of cpu/],
  ], []);
});
