/** Runs the scenarios in `argocd/` in a network namespace, because Argo CD listens on all interfaces. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { controlPlaneProgram, goProgram, pinnedProgram } from "../kube/binaries.ts";
import { findProgram, SEARCH_PATH } from "../../support/node/run.ts";
import { condaBin, hasMicromamba } from "../../support/programs/conda.ts";

const missing = ["unshare", "ip", "redis-server"].filter((name) => !findProgram(name));
if (!hasMicromamba) missing.push("micromamba");

Deno.test({
  name: `convoy switch with the real Argo CD${missing.length > 0 ? ` (needs ${missing.join(", ")})` : ""}`,
  ignore: missing.length > 0,
  async fn() {
    // Nothing can be downloaded inside the namespace.
    await condaBin("argocd");
    await Promise.all([
      controlPlaneProgram("kube-apiserver"),
      goProgram("etcd"),
      goProgram("kwok"),
      pinnedProgram("helm"),
    ]);
    const scenarios = fileURLToPath(new URL("argocd/scenarios.ts", import.meta.url));
    const deno = [Deno.execPath(), "test", "-A", "--no-check", scenarios];
    const user = Deno.uid() === 0 ? [] : ["--map-root-user"];
    const { success, stdout, stderr } = await new Deno.Command("unshare", {
      args: ["--net", ...user, "sh", "-c", 'ip link set lo up && exec "$@"', "sh", ...deno],
      env: { PATH: SEARCH_PATH },
    }).output();
    const output = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
    console.log(output);
    assert.ok(success, output);
  },
});
