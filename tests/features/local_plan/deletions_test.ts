/**
 * Checks that a local plan predicts deletions by the rules of Argo CD or Flux, which differ from Convoy's own rules.
 */
import assert from "node:assert/strict";
import { formatPlanText } from "../../../shared/api/plan/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  type Files,
  FLUX_INPUT,
  fluxKustomization,
  LocalClone,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";

/** One PersistentVolumeClaim for each annotation that protects from deletion, and `plain`, which has no annotation. */
const CLAIMS = toDocuments(
  ...Object.entries({
    plain: {},
    flux: { "kustomize.toolkit.fluxcd.io/prune": "disabled" },
    helm: { "helm.sh/resource-policy": "keep" },
    prune: { "argocd.argoproj.io/sync-options": "Prune=false" },
    delete: { "argocd.argoproj.io/sync-options": "Delete=false" },
    convoy: { "convoy.kumodo.io/prune": "Disabled" },
  }).map(([name, annotations]) => ({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name, annotations },
  })),
);
const APPS = "clusters/dev/apps.yaml";
const PLAIN = { [APPS]: fluxKustomization("db", "db"), "db/claims.yaml": CLAIMS };
const CHART = { ...FLUX_INPUT, "charts/web/templates/claims.yaml": CLAIMS };
const NESTED = { ...CHART, [APPS]: fluxKustomization("all", "all"), "all/web.yaml": FLUX_INPUT[APPS]! };
const ARGO = { ...ARGO_INPUT, "cart/claims.yaml": CLAIMS };
const LOOSE = { "cart.yaml": argoApplication("cart", "cart"), "cart/claims.yaml": CLAIMS };
const NO_PRUNING = { prune: false };
const NO_DELETION = { applicationsSync: "create-update" };
const IN_ARGO = { server: "https://kubernetes.default.svc", namespace: "argocd" };
const EMPTY = "resources: []\n";

/**
 * Returns a repository with the parent Kustomizations `old` and `new`. Each applies one child Kustomization. `old` also
 * applies the manifest in the parameter `moving`. {@link move} transfers that manifest to `new`.
 */
function fluxParents(moving: string, spec: object = {}, files: Files = {}): Files {
  return {
    ...CHART,
    ...PLAIN,
    [APPS]: `${fluxKustomization("old", "old", spec)}---\n${fluxKustomization("new", "new")}`,
    "old/moving.yaml": moving,
    "old/stays.yaml": fluxKustomization("one", "one"),
    "new/stays.yaml": fluxKustomization("two", "two"),
    "one/deployment.yaml": deployment("one", "one:1.0"),
    "two/deployment.yaml": deployment("two", "two:1.0"),
    ...files,
  };
}

/** Like {@link fluxParents}, but `old` and `new` are top-level Argo CD Applications. */
function argoParents(moving: string, spec: object = {}): Files {
  return {
    ...fluxParents(moving),
    [APPS]: argoApplication("old", "old", { destination: IN_ARGO, ...spec }),
    "new.yaml": argoApplication("new", "new", { destination: IN_ARGO }),
    "old/stays.yaml": argoApplication("one", "one"),
    "new/stays.yaml": argoApplication("two", "two"),
  };
}

/** Returns an ApplicationSet with one Application for each folder. */
function applicationSet(name: string, folders: string[], syncPolicy: object = {}): string {
  const { metadata, spec } = parseYaml(argoApplication("{{name}}", "{{name}}")).value as Record<string, object>;
  return toDocuments({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "ApplicationSet",
    metadata: { name, namespace: "argocd" },
    spec: {
      generators: [{ list: { elements: folders.map((name) => ({ name })) } }],
      template: { metadata, spec },
      syncPolicy,
    },
  });
}

function sets(from: string[], to: string[], syncPolicy: object = {}): Files {
  return { "old.yaml": applicationSet("old", from, syncPolicy), "new.yaml": applicationSet("new", to) };
}

function move(moving: string, files: Files = {}): Files {
  return { "old/moving.yaml": null, "new/moving.yaml": moving, ...files };
}

const DB = PLAIN[APPS];
const WEB = FLUX_INPUT["apps/web/release.yaml"]!;
const WEB_PARENT = FLUX_INPUT[APPS]!;
const APPLICATION = argoApplication("db", "db");
const annotate = (text: string, annotation: string): string =>
  text.replace("metadata:\n", `metadata:\n  annotations: {${annotation}}\n`);
const KEPT_DB = annotate(DB, "kustomize.toolkit.fluxcd.io/prune: disabled");
const ORPHANING_DB = fluxKustomization("db", "db", NO_PRUNING);
const KEPT_APPLICATION = annotate(APPLICATION, "argocd.argoproj.io/sync-options: Prune=false");
const ORPHANING_APPLICATION = APPLICATION.replace("resources-", "other-");
const CASCADING = { prune: false, deletionPolicy: "Delete" };
const MANUAL = { destination: IN_ARGO, syncPolicy: { automated: {} } };
const CASCADING_FLUX = { ...CHART, [APPS]: fluxKustomization("web", "apps/web", CASCADING) };
const CASCADING_ARGO = {
  "root.yaml": argoApplication("root", "root", { destination: IN_ARGO }),
  "root/team.yaml": argoApplication("team", "team", MANUAL),
  "root/one.yaml": argoApplication("one", "one"),
  "one/deployment.yaml": deployment("one", "one:1.0"),
  "team/db.yaml": APPLICATION,
  "db/claims.yaml": CLAIMS,
};
const NESTED_SETS = {
  "root.yaml": argoApplication("root", "root", MANUAL),
  "root/old.yaml": applicationSet("old", ["db"]),
  "root/new.yaml": applicationSet("new", []),
  "db/claims.yaml": CLAIMS,
};

/** In each case, `kept` names the PersistentVolumeClaims that must survive the change. */
const CASES: Record<string, [files: Files, change: Files, kept: string[] | "all"]> = {
  "a renamed Kustomization": [PLAIN, { [APPS]: fluxKustomization("data", "db") }, ["flux"]],
  "a renamed Kustomization without pruning": [
    { ...PLAIN, [APPS]: fluxKustomization("db", "db", NO_PRUNING) },
    { [APPS]: fluxKustomization("data", "db") },
    "all",
  ],
  "a Kustomization that is renamed as it stops pruning": [
    PLAIN,
    { [APPS]: fluxKustomization("data", "db", NO_PRUNING) },
    ["flux"],
  ],
  "objects that leave a chart": [CHART, { "charts/web/templates/claims.yaml": null }, ["helm"]],
  "the renamed parent of a HelmRelease": [CHART, { [APPS]: fluxKustomization("shop", "apps/web") }, ["helm"]],
  "the renamed parent of a HelmRelease, without pruning": [
    { ...CHART, [APPS]: fluxKustomization("web", "apps/web", NO_PRUNING) },
    { [APPS]: fluxKustomization("shop", "apps/web") },
    "all",
  ],
  "a renamed grandparent": [NESTED, { [APPS]: fluxKustomization("every", "all") }, ["helm"]],
  "a renamed grandparent that orphans": [
    { ...NESTED, [APPS]: fluxKustomization("all", "all", { deletionPolicy: "Orphan" }) },
    { [APPS]: fluxKustomization("every", "all") },
    "all",
  ],
  "a moved Kustomization": [fluxParents(DB), move(DB), ["flux"]],
  "a moved HelmRelease": [fluxParents(WEB), move(WEB), ["helm"]],
  "the moved parent of a HelmRelease": [fluxParents(WEB_PARENT), move(WEB_PARENT), ["helm"]],
  "a move from a parent that prunes and orphans": [fluxParents(DB, { deletionPolicy: "Orphan" }), move(DB), ["flux"]],
  "a move of the last child of a parent that orphans": [
    fluxParents(DB, { deletionPolicy: "Orphan" }, { "old/stays.yaml": "" }),
    move(DB, { "old/kustomization.yaml": EMPTY }),
    ["flux"],
  ],
  "a move from a parent whose own parent orphans and is renamed": [
    fluxParents(DB, {}, {
      [APPS]: fluxKustomization("all", "all", { deletionPolicy: "Orphan" }),
      "all/parents.yaml": fluxParents(DB)[APPS]!,
    }),
    move(DB, { [APPS]: fluxKustomization("every", "all") }),
    ["flux"],
  ],
  "a move from a parent that does not prune": [fluxParents(DB, NO_PRUNING), move(DB), "all"],
  "a move from a suspended parent": [fluxParents(DB, { suspend: true }), move(DB), "all"],
  "a move from a removed parent that orphans": [
    fluxParents(DB, { deletionPolicy: "Orphan" }),
    move(DB, { [APPS]: fluxKustomization("new", "new") }),
    "all",
  ],
  "a moved Kustomization with a keep marker": [fluxParents(KEPT_DB), move(KEPT_DB), "all"],
  "a moved Kustomization without pruning": [fluxParents(ORPHANING_DB), move(ORPHANING_DB), "all"],
  "a Kustomization that a second parent applies": [fluxParents(DB), { "new/moving.yaml": DB }, "all"],
  "an Application that a second parent applies": [
    {
      ...argoParents(APPLICATION),
      [APPS]: `${argoParents("")["new.yaml"]}---\n${argoParents("")[APPS]}`,
      "new.yaml": "",
    },
    { "new/moving.yaml": APPLICATION },
    "all",
  ],
  "a moved Application": [argoParents(APPLICATION), move(APPLICATION), ["delete", "helm"]],
  "a move of the last Application of a parent": [
    { ...argoParents(APPLICATION), "old/stays.yaml": "" },
    move(APPLICATION),
    "all",
  ],
  "a move of the last Application of a parent that allows that": [
    {
      ...argoParents(APPLICATION, { syncPolicy: { automated: { prune: true, allowEmpty: true } } }),
      "old/stays.yaml": "",
    },
    move(APPLICATION),
    ["delete", "helm"],
  ],
  "a move from an Application that does not prune": [
    argoParents(APPLICATION, { syncPolicy: { automated: {} } }),
    move(APPLICATION),
    "all",
  ],
  "a moved Application with Prune=false": [argoParents(KEPT_APPLICATION), move(KEPT_APPLICATION), "all"],
  "a moved Application without a finalizer": [argoParents(ORPHANING_APPLICATION), move(ORPHANING_APPLICATION), "all"],
  "a move of the last Application of a set": [
    { ...sets(["db"], []), "db/claims.yaml": CLAIMS },
    sets([], ["db"]),
    ["delete", "helm"],
  ],
  "a move from a set that deletes nothing": [
    { ...sets(["db"], [], NO_DELETION), "db/claims.yaml": CLAIMS },
    sets([], ["db"], NO_DELETION),
    "all",
  ],
  "a move from a parent that starts pruning": [
    fluxParents(DB, NO_PRUNING),
    move(DB, { [APPS]: fluxParents(DB)[APPS]! }),
    ["flux"],
  ],
  "a removal from a parent that starts pruning": [
    fluxParents(DB, NO_PRUNING),
    { "old/moving.yaml": null, [APPS]: fluxParents(DB)[APPS]! },
    ["flux"],
  ],
  "a move from a parent that stops pruning": [
    fluxParents(DB),
    move(DB, { [APPS]: fluxParents(DB, NO_PRUNING)[APPS]! }),
    "all",
  ],
  "a move from a parent Application that starts pruning": [
    argoParents(APPLICATION, MANUAL),
    move(APPLICATION, { [APPS]: argoParents(APPLICATION)[APPS]! }),
    ["delete", "helm"],
  ],
  "a renamed parent that only cascades": [
    CASCADING_FLUX,
    { [APPS]: fluxKustomization("shop", "apps/web", CASCADING) },
    ["helm"],
  ],
  "a removed parent that only cascades": [CASCADING_FLUX, {
    [APPS]: fluxKustomization("none", "none"),
    "none/kustomization.yaml": EMPTY,
  }, ["helm"]],
  "a renamed parent Application that only cascades": [
    CASCADING_ARGO,
    { "root/team.yaml": argoApplication("crew", "team", MANUAL) },
    ["delete", "helm"],
  ],
  "a removed parent Application that only cascades": [CASCADING_ARGO, { "root/team.yaml": null }, ["delete", "helm"]],
  "a move from an emptied set whose parent does not prune": [
    NESTED_SETS,
    { "root/old.yaml": applicationSet("old", []), "root/new.yaml": applicationSet("new", ["db"]) },
    ["delete", "helm"],
  ],
  "an emptied set whose parent does not prune": [
    NESTED_SETS,
    { "root/old.yaml": applicationSet("old", []) },
    ["delete", "helm"],
  ],
  "a removed set whose parent does not prune": [NESTED_SETS, { "root/old.yaml": null }, "all"],
  "an intermediate Kustomization that leaves a suspended parent": [
    fluxParents(WEB_PARENT, {}, {
      [APPS]: `${fluxKustomization("new", "new")}---\n${fluxKustomization("old", "old", { suspend: true })}`,
    }),
    move(WEB_PARENT),
    "all",
  ],
  "objects that leave an Application": [ARGO, { "cart/claims.yaml": null }, ["prune"]],
  "a renamed Application": [ARGO, { "root/cart.yaml": argoApplication("shop", "cart") }, ["delete", "helm"]],
  "the last objects of a parent without a finalizer": [
    {
      ...ARGO_INPUT,
      "root.yaml": ARGO_INPUT["root.yaml"]!.replace("resources-", "other-"),
      "root/claims.yaml": CLAIMS,
    },
    { "root/claims.yaml": null },
    ["prune"],
  ],
  "a cluster that gets its sync object": [
    { ...CHART, ...PLAIN, "clusters/dev/web.yaml": FLUX_INPUT[APPS]! },
    { "clusters/dev/flux-system/gotk-sync.yaml": fluxKustomization("flux-system", "clusters/dev") },
    "all",
  ],
  "the renamed file of an Application": [LOOSE, { "cart.yaml": null, "shop.yaml": LOOSE["cart.yaml"] }, "all"],
};

for (const [name, [files, change, kept]] of Object.entries(CASES)) {
  Deno.test(`a local plan lists the claims that the tool deletes for ${name}`, async () => {
    await using clone = await LocalClone.open(files);
    await clone.write(change);
    const report = await clone.report();
    assert.equal(report.notChecked.find(({ isCaveat }) => !isCaveat), undefined);
    const deleted = report.releases.flatMap(({ consequences }) => consequences)
      .filter(({ type, object }) => type === "Delete" && object!.kind === "PersistentVolumeClaim");
    assert.deepEqual(
      deleted.map(({ object }) => object!.name).sort(),
      ["convoy", "delete", "flux", "helm", "plain", "prune"].filter((one) => kept !== "all" && !kept.includes(one)),
    );
    for (const { message } of deleted) assert.match(message!, /destroy the stored data$/);
    assert.doesNotMatch(formatPlanText(report), /depends on the tool|up to that tool|protection of data/);
  });
}
