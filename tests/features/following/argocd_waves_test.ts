/** Sync waves keep their order after a switch, and hold back only what they hold back in Argo CD. */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { type Files, type Followed, testFollowing } from "../../support/following/root.ts";
import { application, documents, REPO_URL } from "../../support/import/argocd.ts";
import { AUTOMATED, LOCAL } from "../../support/switch/argocd.ts";

const SPEC = { destination: { server: LOCAL, namespace: "default" }, syncPolicy: { automated: AUTOMATED } };
const SETTINGS = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "argocd-cm", namespace: "argocd" },
  data: { "resource.customizations.health.argoproj.io_Application": "return obj.status.health" },
};

function app(name: string, wave: number, version: string, folder = name): Files {
  const annotations = { "argocd.argoproj.io/sync-wave": String(wave) };
  return {
    [`root/${name}.yaml`]: documents(application(name, { path: folder }, SPEC, { annotations })),
    [`${folder}/map.yaml`]: versioned(name, version),
  };
}

function repository(...settings: object[]): Followed {
  const files = { ...app("db", 0, "1"), ...app("web", 1, "1") };
  return { tool: "ArgoCD", url: REPO_URL, objects: [application("root", {}, SPEC), ...settings], files };
}

testFollowing("without a health check, no broken or observing wave holds a later one", repository(), async (root) => {
  const { fleet } = root;
  await root.recordSwitched("Application argocd/web");
  await fleet.expect({ db: "- -", web: "1 -" });
  await root.patchConvert({ finished: {} });
  await root.push({ ...app("db", 0, "2"), ...app("web", 1, "2") });
  await fleet.expect({ db: "2 -", web: "2 -" });
  await root.push({ "db/map.yaml": "a: [", ...app("web", 1, "3", "web-3") });
  await fleet.expect({ db: "2 -", web: "3 -" });
});

testFollowing(
  "with a health check, an unhealthy wave holds only a change of a later Application's spec",
  repository(SETTINGS),
  async (root) => {
    const { fleet } = root;
    await root.patchConvert({ finished: {} });
    await fleet.expect({ db: "1 -", web: "1 -" });
    await root.push({ "db/map.yaml": "a: [", ...app("web", 1, "2", "web-2") });
    await fleet.expect({ web: "2 -" });

    const unready = deployment("db", { image: "db:broken", namespace: "default" });
    await root.push({ ...app("db", 0, "2"), "db/db.yaml": unready });
    await root.push(app("web", 1, "3", "web-2"));
    await fleet.expect({ db: "2 -", web: "3 -" });
    await root.push(app("web", 1, "4", "web-4"));
    await fleet.expect({ web: "3 -" }, 20);
    assert.match(await fleet.describe(RELEASES, "web.c1", "Applied"), /^WaitingForDependency: .*db.c1/);
    await root.push({ "db/db.yaml": unready.replace("broken", "1"), ...app("db", 0, "3") });
    await fleet.expect({ db: "3 -", web: "4 -" });
  },
);
