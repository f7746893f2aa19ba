/** Checks that both importers name the sources that remotes and chart dependencies need. */
import assert from "node:assert/strict";
import { runCommandLine } from "../../../cli/program.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { application, argoObject, documents, importFiles, REPO_URL } from "../../support/import/argocd.ts";

const KUSTOMIZATION = JSON.stringify({
  resources: [
    "git@git.example.com:team/ssh.git//base?ref=v1",
    "http://git.example.com/team/plain.git//base",
    "https://10.0.0.1/install.yaml?token=hunter2",
    "https://git.example.com/team/public.git//base",
    "git@git.example.com:team/fleet.git//base",
  ],
  helmCharts: [{ name: "db", repo: "https://charts.internal", version: "1.0.0" }],
});
const NEEDED = [
  "GitRepository git@git.example.com:team/ssh.git",
  "GitRepository http://git.example.com/team/plain.git",
  "GitRepository https://10.0.0.1/install.yaml",
  "HelmRegistry https://charts.internal",
];

function listNeeded(report: string): string[] {
  assert.doesNotMatch(report, /hunter2/);
  return [...report.matchAll(/note: create a (\w+) with the URL (\S+)/g)].map(([, kind, url]) => `${kind} ${url}`)
    .sort();
}

Deno.test("import argocd: remotes that are not on a public HTTPS server are reported", async () => {
  const set = argoObject("ApplicationSet", "apps", {
    generators: [{ git: { repoURL: REPO_URL, directories: [{ path: "apps/*" }] } }],
    template: {
      metadata: { name: "{{path.basename}}" },
      spec: { source: { repoURL: REPO_URL, path: "{{path}}" }, destination: { name: "in-cluster" } },
    },
  });
  for (const object of [application("web", { path: "apps/web" }), set]) {
    const { err } = await importFiles({ "argo.yaml": documents(object), "apps/web/kustomization.yaml": KUSTOMIZATION });
    assert.deepEqual(listNeeded(err), NEEDED, err);
  }
  const dependencies = [{ name: "db", version: "1.0.0", repository: "http://charts.example.com" }];
  const chart = JSON.stringify({ apiVersion: "v2", name: "web", version: "1.0.0", dependencies });
  const { err } = await importFiles({ "argo.yaml": documents(application("web")), "web/Chart.yaml": chart });
  assert.deepEqual(listNeeded(err), ["HelmRegistry http://charts.example.com"], err);
});

Deno.test("import flux: remotes that are not on a public HTTPS server are reported", async () => {
  const metadata = { name: "flux-system", namespace: "flux-system" };
  const sourceRef = { kind: "GitRepository", name: metadata.name };
  await withTempDir(async (dir) => {
    await Deno.mkdir(`${dir}/web`);
    await Deno.writeTextFile(`${dir}/web/kustomization.yaml`, KUSTOMIZATION);
    await Deno.writeTextFile(
      `${dir}/sync.yaml`,
      documents(
        { apiVersion: "source.toolkit.fluxcd.io/v1", kind: "GitRepository", metadata, spec: { url: REPO_URL } },
        {
          apiVersion: "kustomize.toolkit.fluxcd.io/v1",
          kind: "Kustomization",
          metadata,
          spec: { path: "./web", prune: true, sourceRef },
        },
      ),
    );
    let err = "";
    await runCommandLine(["import", "flux", "-f", dir], {
      print: () => {},
      printError: (text) => void (err += text),
      version: { convoy: "0", deno: "0", platform: "p" },
    });
    assert.deepEqual([...new Set(listNeeded(err))], NEEDED, err);
  });
});
