/** Checks which untracked files of a Git clone `convoy plan` uploads to the server. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { API_VERSION, HUB_CLUSTER, type Plan, PLANS, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { allowParents } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { inGit, versioned } from "../../harness/simulated_fleet.ts";
import { NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { withTempDir } from "../../support/apiserver/server.ts";

const CHART = "apiVersion: v2\nname: chart\nversion: 1.0.0";
const release = (name: string, spec: object) =>
  JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { namespace: NS, name },
    spec: { cluster: { name: "c1" }, ...spec },
  });

Deno.test("an untracked file is sent only if a render can read it", () =>
  withTempDir(async (clone) => {
    await using system = await startVirtualSystem({ clusters: ["c1"] });
    await system.repository.commit({
      "plain/a.yaml": versioned("a", "1"),
      "overlay/kustomization.yaml": "configMapGenerator: [{name: env, literals: [A=1]}]",
      "chart/Chart.yaml": CHART,
      "chart/templates/a.yaml": versioned("chart", "{{ .Values.version | default 1 }}"),
      "files/Chart.yaml": CHART,
      "files/templates/a.yaml": versioned("files", "v{{ .Files.Get `version.txt` }}"),
      "root/plain.yaml": release("plain", inGit("plain")),
      "items/old/a.yaml": versioned("old", "1"),
    });
    await system.addRepository();
    await allowParents(system);
    for (const name of ["overlay", "chart", "files"]) {
      await system.addRelease(name, { spec: { cluster: { name: "c1" } } });
    }
    await system.addRelease("root", { spec: { cluster: { name: HUB_CLUSTER }, hub: { scope: "Fleet" } } });
    await system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { namespace: NS, name: "items" },
      spec: {
        clusters: { names: ["c1"] },
        items: { git: { repository: "apps", directories: ["items/*"] } },
        template: { spec: inGit("${{ item.path }}") },
      },
    });
    for (const name of ["root", "overlay", "chart", "files", "plain"]) await system.untilRolledOut(name);

    await system.repository.git("clone", system.repository.url, clone);
    const read = {
      "plain/new.yaml": versioned("new", "new-manifest"),
      "elsewhere/linked.yaml": versioned("linked", "new-link"),
      "overlay/kustomization.yaml": "configMapGenerator: [{name: env, envs: [.env]}]",
      "overlay/.env": "A=new-variable",
      "chart/templates/new.tpl": versioned("template", "new-template"),
      "files/version.txt": "new-file",
      "root/cart.yaml": release("cart", inGit("teams/cart")),
      "teams/cart/a.yaml": versioned("cart", "new-application"),
      "root/pay.yaml": release("pay", { ...inGit("teams/pay"), render: { helm: { valuesFiles: ["../../pay.yaml"] } } }),
      "teams/pay/Chart.yaml": CHART,
      "teams/pay/templates/a.yaml": versioned("pay", "{{ .Values.version }}"),
      "pay.yaml": "version: new-values",
      "items/search/a.yaml": versioned("search", "new-item"),
    };
    const unread = [".env", "credentials.json", "notes/secret.yaml", "plain/.env", "overlay/secret.yaml", "chart/.env"]
      .concat("teams/cart/id_rsa", "teams/other/a.yaml", "items/search/.env");
    const all = { ...read, ...Object.fromEntries(unread.map((path) => [path, versioned("private", "1")])) };
    for (const [path, text] of Object.entries({ ...all, "dump.sql": "x".repeat(2 ** 21) })) {
      mkdirSync(dirname(join(clone, path)), { recursive: true });
      writeFileSync(join(clone, path), text);
    }
    symlinkSync("../elsewhere/linked.yaml", join(clone, "plain/link.yaml"));

    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, "plan", "-f", clone);
    const { items: [plan] } = await system.client.list<Plan>(PLANS);
    assert.deepEqual(plan?.spec.files?.map(({ path }) => path), [...Object.keys(read), "plain/link.yaml"].sort(), err);
    assert.match(err, /Omitting 10 untracked files that no Release reads: \.env, /);
    assert.equal(code, 1, out);
    for (const kind of ["manifest", "link", "variable", "template", "file", "application", "values", "item"]) {
      assert.match(out, new RegExp(`new-${kind}`));
    }
  }));
