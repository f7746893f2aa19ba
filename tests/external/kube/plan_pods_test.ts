/** Tests what a plan learns from a real API server about warnings, Pods and the objects of a new namespace. */
import assert from "node:assert/strict";
import type { PlanVerdict } from "../../../shared/api/plan/mod.ts";
import { deploy, mergeAndRollOut, readText } from "../../harness/fixtures/plan_apps.ts";
import { mergeChange, planChange } from "../../harness/fixtures/plans.ts";
import { DEPLOYMENTS, startSystem, targetResource } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import { realCluster, simulatedPods } from "./suite.ts";

const RBAC = "rbac.authorization.k8s.io";
const ADMISSION = "admissionregistration.k8s.io/v1";
const HOST = { hostNetwork: true };
const HARDENED = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ["ALL"] },
  seccompProfile: { type: "RuntimeDefault" },
};

function object(apiVersion: string, kind: string, key: string, fields: object = {}, metadata: object = {}): object {
  const [name, namespace] = key.split("/").reverse();
  return { apiVersion, kind, metadata: { name, namespace, ...metadata }, ...fields };
}

function namespace(name: string, level: string): object {
  return object("v1", "Namespace", name, {}, { labels: { "pod-security.kubernetes.io/enforce": level } });
}

const container = (fields: object = {}) => ({ containers: [{ name: "c", image: "img:1", ...fields }] });
const cpu = (cpu: string, image = "img:2") => container({ image, resources: { requests: { cpu } } });
const jobSpec = (pod: object) => ({ template: { spec: { restartPolicy: "Never", ...container(), ...pod } } });

function workload(key: string, pod: object = {}, spec: object = {}, kind = "Deployment"): object {
  const labels = { app: key.split("/")[1] };
  const template = { metadata: { labels }, spec: { ...container(), ...pod } };
  const strategy = kind === "Deployment" ? { type: "Recreate" } : undefined;
  return object("apps/v1", kind, key, { spec: { selector: { matchLabels: labels }, strategy, template, ...spec } });
}

function podPolicy(name: string, expression: string, namespace?: string): object[] {
  const resourceRules = [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }];
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": namespace } };
  return [
    object(ADMISSION, "ValidatingAdmissionPolicy", name, {
      spec: { matchConstraints: { resourceRules, namespaceSelector }, validations: [{ expression }] },
    }),
    object(ADMISSION, "ValidatingAdmissionPolicyBinding", name, {
      spec: { policyName: name, validationActions: ["Deny"] },
    }),
  ];
}

/** The objects of each file. Its folder is the name of its Release. */
type Files = Record<string, object[]>;

function toTexts(files: Files): Record<string, string> {
  return Object.fromEntries(
    Object.entries(files).map(([path, objects]) => [
      `${path}.yaml`,
      objects.map((one) => JSON.stringify(one)).join("\n---\n"),
    ]),
  );
}

const service = (name: string) => object("v1", "Service", `shop/${name}`, { spec: { ports: [{ port: 80 }] } });
const shopQuota = (cpu: string) =>
  object("v1", "ResourceQuota", "shop/all", {
    spec: { hard: { "requests.cpu": cpu, "requests.storage": "2Gi", services: "2" } },
  });
const shop = (replicas: number, pod: object = {}, spec: object = {}): Files => ({
  "web/shop": [workload("shop/shop", pod, { replicas, ...spec })],
});

const BASE: Files = {
  "platform/quota": [shopQuota("1")],
  "platform/shop": [
    namespace("shop", "baseline"),
    object("v1", "LimitRange", "shop/cpu", {
      spec: { limits: [{ type: "Container", defaultRequest: { cpu: "100m" } }] },
    }),
    object("v1", "ResourceQuota", "shop/jobs", { spec: { hard: { pods: "1" }, scopes: ["Terminating"] } }),
    object("v1", "ResourceQuota", "apps/pods", { spec: { hard: { pods: "20" }, scopes: ["BestEffort"] } }),
  ],
  ...shop(2),
  "web/service": [service("shop")],
  "platform/apps": [namespace("apps", "baseline")],
  "platform/rules": [
    object("v1", "Secret", "apps/login"),
    namespace("tight", "baseline"),
    object("v1", "ResourceQuota", "tight/cpu", { spec: { hard: { "requests.cpu": "200m" } } }),
    object(`${RBAC}/v1`, "Role", "apps/deployer", { rules: [{ apiGroups: ["apps"], resources: ["*"], verbs: ["*"] }] }),
    object(`${RBAC}/v1`, "RoleBinding", "apps/deployer", {
      roleRef: { apiGroup: RBAC, kind: "Role", name: "deployer" },
      subjects: [{ kind: "ServiceAccount", name: "deployer", namespace: "apps" }],
    }),
    ...podPolicy("owned", "has(object.metadata.ownerReferences)", "apps"),
    ...podPolicy("banned", "object.spec.containers.all(c, c.image != 'banned')"),
    ...podPolicy("local", "object.spec.containers.all(c, c.image != 'img:3')", "default"),
    ...podPolicy("creator", "object.metadata.labels.app != 'guarded' || !request.dryRun", "apps"),
  ],
  "web/web": [workload("apps/web")],
  "web/guarded": [workload("apps/guarded")],
  "web/db": [workload("tight/db", cpu("100m", "img:1"), { replicas: 2 })],
  "limited/web": [workload("apps/limited")],
};

const web = (pod: object, spec?: object): Files => ({ "web/web": [workload("apps/web", pod, spec)] });
const db = (pod: object, spec?: object): Files => ({ "web/db": [workload("tight/db", pod, { replicas: 2, ...spec })] });
const add = (...objects: object[]): Files => ({ "web/new": objects });
const fresh = (pod: object, level = "baseline", spec?: object) =>
  add(namespace("fresh", level), workload("fresh/web", pod, spec));
const REFERENCES = { serviceAccountName: "new", priorityClassName: "high", imagePullSecrets: [{ name: "pull" }] };
const PROVIDERS: Files = {
  "web/account": [object("v1", "ServiceAccount", "apps/new"), object("v1", "Secret", "apps/pull")],
  "platform/class": [object("scheduling.k8s.io/v1", "PriorityClass", "high", { value: 1 })],
};
const CLAIMS = {
  volumeClaimTemplates: [{
    metadata: { name: "data" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  }],
};

const CASES: [name: string, files: Files, verdict: PlanVerdict, text: RegExp][] = [
  ["a violation of Pod Security", web(HOST), "Failed", /violates PodSecurity "baseline:latest".*hostNetwork=true/],
  ["a violation without replicas", web(HOST, { replicas: 0 }), "Passed", /warns: would violate/],
  [
    "a violation that the change allows",
    { ...web(HOST), "platform/apps": [namespace("apps", "privileged")] },
    "PassedWithNotes",
    /Namespace apps/,
  ],
  [
    "a level that the change raises",
    { ...web(cpu("1m")), "platform/apps": [namespace("apps", "restricted")] },
    "Failed",
    /refused.*restricted/,
  ],
  [
    "a CronJob",
    add(
      object("batch/v1", "CronJob", "apps/cron", {
        spec: { schedule: "@daily", jobTemplate: { spec: jobSpec(HOST) } },
      }),
    ),
    "Failed",
    /violates/,
  ],
  [
    "a hook",
    add(
      object("batch/v1", "Job", "apps/hook", { spec: jobSpec(HOST) }, {
        annotations: { "convoy.kumodo.io/hook": "PreApply" },
      }),
    ),
    "Failed",
    /violates/,
  ],
  [
    "the claims of a StatefulSet",
    add(
      workload("apps/set", container({ volumeMounts: [{ name: "data", mountPath: "/data" }] }), CLAIMS, "StatefulSet"),
    ),
    "Passed",
    /StatefulSet/,
  ],
  [
    "a warning",
    web({ nodeSelector: { "beta.kubernetes.io/os": "linux" } }),
    "Passed",
    /warns: .*deprecated(?![^]*warns)/,
  ],
  [
    "a new policy for Pods",
    { ...web(cpu("1m")), "platform/new": podPolicy("new", "false") },
    "PassedWithNotes",
    /Policy new/,
  ],
  ["a policy for Pods", web(container({ image: "banned" })), "Failed", /Policy 'banned'/],
  [
    "a policy that also refuses the running Pods",
    { "web/guarded": [workload("apps/guarded", cpu("1m"))] },
    "PassedWithNotes",
    /current template/,
  ],
  [
    "a misspelled ServiceAccount",
    { ...web({ serviceAccountName: "typo" }), ...PROVIDERS },
    "Failed",
    /"typo" not found/,
  ],
  ["a violation behind new references", { ...web({ ...REFERENCES, ...HOST }), ...PROVIDERS }, "Failed", /violates/],
  ["a role without Pods", { "limited/web": [workload("apps/limited", cpu("1m"))] }, "Passed", /may not create Pods/],
  [
    "a violation under that role",
    { "limited/web": [workload("apps/limited", HOST)] },
    "Failed",
    /refused.*hostNetwork/,
  ],
  ["a quota that needs requests", db({}), "Failed", /must specify requests.cpu/],
  ["larger Pods than the quota allows", db(cpu("150m")), "Failed", /exceeded quota/],
  ["more Pods than the quota allows", db(cpu("100m", "img:1"), { replicas: 3 }), "Failed", /exceeded quota/],
  [
    "a rolling update that cannot start",
    db(cpu("100m"), { strategy: { type: "RollingUpdate" } }),
    "Failed",
    /exceeded quota/,
  ],
  [
    "a quota that a renamed workload frees",
    { "web/db": [workload("tight/store", cpu("100m"))] },
    "PassedWithNotes",
    /exceeded quota/,
  ],
  ["replicas that exceed a quota together", shop(15), "Failed", /quota all.* 1\.5 of requests.cpu.* 1\b/],
  ["replicas that fill a quota, outside the scope of another", shop(10), "Passed", /replicas: 10/],
  ["requests that replace a default", shop(10, cpu("100m")), "Passed", /replicas: 10/],
  ["a rolling update that cannot end", shop(2, cpu("500m"), { strategy: {} }), "Failed", /1\.1 of requests.cpu/],
  ["a quota that is raised enough", { ...shop(15), "platform/quota": [shopQuota("2")] }, "Passed", /replicas: 15/],
  ["a quota that is raised too little", { ...shop(25), "platform/quota": [shopQuota("2")] }, "Failed", /quota all/],
  [
    "replicas that an autoscaler overrides",
    {
      ...shop(15),
      ...add(object("autoscaling/v2", "HorizontalPodAutoscaler", "shop/shop", {
        spec: { maxReplicas: 20, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "shop" } },
      })),
    },
    "Passed",
    /replicas: 15/,
  ],
  [
    "an autoscaler whose minimum exceeds a quota",
    add(object("autoscaling/v2", "HorizontalPodAutoscaler", "shop/shop", {
      spec: {
        minReplicas: 11,
        maxReplicas: 20,
        scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "shop" },
      },
    })),
    "Failed",
    /1\.1 of requests.cpu/,
  ],
  [
    "a new quota below the usage",
    add(object("v1", "ResourceQuota", "shop/new", { spec: { hard: { cpu: "100m" } } })),
    "PassedWithNotes",
    /0\.2 of cpu/,
  ],
  [
    "an existing and a missing Secret",
    web(container({ envFrom: ["login", "nope"].map((name) => ({ secretRef: { name } })) })),
    "PassedWithNotes",
    /(?<!Secret login[^]*)need Secret nope/,
  ],
  ["two Services with room for one", add(service("a"), service("b")), "Failed", /3 of services/],
  ["Services of two Releases", { ...add(service("a")), "platform/new": [service("b")] }, "Failed", /3 of services/],
  ["two Services that replace one", { "web/service": [service("a"), service("b")] }, "Passed", /Service/],
  [
    "a Service that moves to another Release",
    { "web/service": [service("a")], "platform/new": [service("shop")] },
    "Passed",
    /Service/,
  ],
  [
    "claims that exceed a quota together",
    add(workload("shop/set", {}, { ...CLAIMS, replicas: 3 }, "StatefulSet")),
    "Failed",
    /3Gi of requests.storage/,
  ],
  [
    "too many replicas under a role that may not read quotas",
    { "limited/web": [workload("apps/limited", {}, { replicas: 19 })] },
    "Failed",
    /21 of pods/,
  ],
  ["a Secret with a wrong type", add(object("v1", "Secret", "apps/s", { immutable: "yes" })), "Failed", /rejected/],
  ["an invalid object in a new namespace", fresh({}, "baseline", { replicas: -1 }), "Failed", /spec.replicas/],
  ["a violation in a new namespace", fresh(HOST), "Failed", /refused.*hostNetwork/],
  ["a new privileged namespace", fresh(HOST, "privileged"), "PassedWithNotes", /validation passes/],
  ["a new restricted namespace", fresh({}, "restricted"), "Failed", /runAsNonRoot/],
  ["a missing ServiceAccount in a new namespace", fresh({ serviceAccountName: "typo" }), "Failed", /fresh\/typo/],
  ["a policy for all namespaces", fresh(container({ image: "banned" })), "Failed", /Policy 'banned'/],
  ["a policy for another namespace", fresh(container({ image: "img:3" })), "PassedWithNotes", /validation passes/],
];

simulatedPods.test("a plan fails for the Pods that a cluster refuses, and for no others", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  await system.addCluster("c1", real.kubeconfigText);
  await system.repository.commit(toTexts(BASE));
  await system.addRepository();
  await deploy(system, "platform");
  await deploy(system, "web");
  await deploy(system, "limited", { serviceAccountName: "deployer", render: { targetNamespace: "apps" } });
  const probe = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "probe", namespace: "default" },
    spec: container({ image: "img:3" }),
  };
  await eventually(
    () =>
      real.client.create(targetResource("", "v1", "pods", "Pod"), probe, { dryRun: true }).then(
        () => false,
        ({ message }) => /'local'/.test(message),
      ),
    { timeout: 60_000, on: "the policies" },
  );

  async function expectVerdict(files: Files, verdict: PlanVerdict, text: RegExp): Promise<void> {
    const plan = await planChange(system, toTexts(files));
    assert.equal(plan.plan.status!.verdict, verdict, readText(plan));
    assert.match(readText(plan), text);
  }
  for (const [name, ...expected] of CASES) await t.step(name, () => expectVerdict(...expected));

  await t.step("new references, a quota that the old Pods use and a new namespace pass, and roll out", async () => {
    const files = { ...web(REFERENCES), ...PROVIDERS, ...db(cpu("100m")) };
    await expectVerdict(files, "Passed", /no room/);
    await expectVerdict(
      { ...files, ...fresh(container({ securityContext: HARDENED }), "restricted") },
      "PassedWithNotes",
      /validation passes/,
    );
    await mergeAndRollOut(system, "web");
  });

  await t.step("a change that fills a quota rolls out", async () => {
    await expectVerdict({ ...shop(10), "web/service": [service("a"), service("b")] }, "Passed", /replicas: 10/);
    await mergeAndRollOut(system, "web");
  });

  await t.step("the cluster refuses the Pods of a failed plan", async () => {
    await expectVerdict(web(HOST), "Failed", /violates/);
    await mergeChange(system);
    const read = () => real.client.get(DEPLOYMENTS, { namespace: "apps", name: "web" });
    await eventually(async () => /violates PodSecurity/.test(JSON.stringify(await read())), { timeout: 60_000 });
  });
});
