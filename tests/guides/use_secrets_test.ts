import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { SECRETS } from "../../shared/api/mod.ts";
import { condaBin, hasMicromamba } from "../support/programs/conda.ts";
import { startGitHttp } from "../support/sources/git_http.ts";
import { CONFIG_MAPS } from "../harness/system.ts";
import { REPOSITORY_URL, startGuide } from "./harness/guide.ts";

const TOKEN = "dummy-token";

Deno.test("guide: use secrets (needs micromamba)", { ignore: !hasMicromamba }, async () => {
  await using guide = await startGuide("docs/guides/use-secrets.md", { clusters: ["prod"] });
  await guide.addProgram("sops", join(await condaBin("sops"), "sops"));
  await guide.addProgram("age-keygen", join(await condaBin("age"), "age-keygen"));
  const { repository } = guide.system;
  await repository.commit({ "web/settings.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}" });
  const path = fileURLToPath(repository.url);
  const server = await startGitHttp(dirname(path), { user: "deploy", password: TOKEN });
  await using _ = { [Symbol.asyncDispose]: server.close };
  guide.replace(REPOSITORY_URL, `${server.url}/${basename(path)}`);
  guide.env["GIT_TOKEN"] = TOKEN;

  async function assertDeployed(password: string): Promise<void> {
    assert.equal(atob((await guide.read("prod", SECRETS, "default", "db")).data.password), password);
    assert.ok(await guide.read("prod", CONFIG_MAPS, "default", "settings"));
    const history = await repository.git("log", "--patch");
    assert.match(history, /password: ENC\[/);
    for (const secret of [password, btoa(password), "AGE-SECRET-KEY"]) assert.ok(!history.includes(secret), secret);
  }
  guide.after("convoy wait web", () => assertDeployed("correct-horse"));
  guide.after("convoy sync web", () => assertDeployed("battery-staple"));
  await guide.run();

  assert.equal(await guide.read("prod", SECRETS, "default", "db"), undefined);
});
