/** Runs the guide to the shared web UI. No pod runs here, so Helm only renders, and Convoy starts with the chart's flags. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { Command } from "commander";
import { type AccessFlags, addAccessFlags } from "../../cli/run/access_options.ts";
import { ROOT } from "../../scripts/repository.ts";
import { API_VERSION } from "../../shared/api/mod.ts";
import { pinnedProgram } from "../external/kube/binaries.ts";
import { withTempDir } from "../support/apiserver/server.ts";
import { eventually } from "../support/base/mod.ts";
import { freePort } from "../support/base/ports.ts";
import { readPage, yamlExamples } from "../support/docs/markdown.ts";
import { startIssuer } from "../support/ui/issuer.ts";
import { startGuide } from "./harness/guide.ts";

const PAGE = "docs/guides/share-the-web-ui.md";
const CHART = join(ROOT, "deploy/chart");

Deno.test("guide: share the web UI", () =>
  withTempDir(async (dir) => {
    const helm = await pinnedProgram("helm");
    const input = yamlExamples(readPage(PAGE))[0]!;
    const template = ["template", "convoy", CHART, "--kubeconfig=/dev/null", "--values=-"];
    const args = execFileSync(helm, template, { input, encoding: "utf8" }).match(/--oidc-[^\s"']+/g)!;
    await using issuer = await startIssuer(dir);
    const uiListen = `127.0.0.1:${await freePort()}`;
    const origin = `http://${uiListen}`;
    issuer.register(origin);
    issuer.groups = { ann: ["shop"] };
    const flags = {
      ...addAccessFlags(new Command()).parse(args, { from: "user" }).opts<AccessFlags>(),
      uiListen,
      oidcIssuerUrl: issuer.url,
      oidcClientId: "confidential",
      oidcCaFile: issuer.caFile,
      oidcClientSecretFile: issuer.clientSecretFile,
    };
    await using guide = await startGuide(PAGE, { clusters: [], flags });
    await guide.addProgram("helm", helm);
    guide.replace("upgrade convoy deploy/chart", `template convoy ${CHART}`);
    guide.replace(" --reuse-values", "");
    guide.before(
      "create secret",
      () => guide.sh(`cp ${issuer.clientSecretFile} .; kubectl create namespace team-shop`),
    );

    const headers = { authorization: `Bearer ${await issuer.fetchIdToken(origin, "ann")}` };
    async function listReleases(namespace: string): Promise<{ kind: string; message?: string }> {
      return await (await fetch(`${origin}/apis/${API_VERSION}/namespaces/${namespace}/releases`, { headers })).json();
    }
    assert.match((await listReleases("team-shop")).message!, /User "oidc:ann@example.com" cannot list/);
    await guide.run();

    assert.match(guide.output, /kind: Ingress/);
    assert.match(await guide.sh("kubectl -n convoy-system describe secret convoy-oidc"), /^client-secret:/m);
    await eventually(async () => (await listReleases("team-shop")).kind === "ReleaseList", { timeout: 60_000 });
    assert.match((await listReleases("default")).message!, /cannot list/);
  }));
