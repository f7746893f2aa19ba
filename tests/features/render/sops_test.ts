/** A Release with files that SOPS encrypted, on a simulated cluster. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { condition, hasCondition, NS, startSystem } from "../../harness/system.ts";
import { readCompressedValues } from "../../support/storage/compressed_values.ts";

const fixture = (name: string) =>
  Deno.readTextFile(new URL(`../../../shared/render/sops/testdata/${name}`, import.meta.url));
const PASSWORD = "correct horse";

/** Whether the file, or any file under the directory, contains the text. */
async function isOnDisk(path: string, text: string): Promise<boolean> {
  try {
    const { isFile, isDirectory } = await Deno.lstat(path);
    if (path.endsWith(".db") && readCompressedValues(path).includes(text)) return true;
    if (!isDirectory) return isFile && (await Deno.readTextFile(path)).includes(text);
    for await (const { name } of Deno.readDir(path)) if (await isOnDisk(join(path, name), text)) return true;
  } catch (error) {
    // Each fetch removes its work directory, which can happen during the search.
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  return false;
}

Deno.test("encrypted files are decrypted for the apply, and the plaintext appears neither on disk nor in messages", async () => {
  await using system = await startSystem();
  const waitForFailure = (message: RegExp) => {
    const matches = (r: Release) =>
      hasCondition(r, "Applied", "False", "RenderFailed") && message.test(condition(r, "Applied")!.message);
    return system.until("web", matches, String(message));
  };
  const setKeys = async (stringData: Record<string, string>) => {
    await system.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "age", namespace: NS },
      stringData,
    });
    const path = `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/web/sync`;
    await system.client.raw({ method: "POST", path, body: {} });
  };
  await system.repository.commit({
    "web/kustomization.yaml": "resources: [login.yaml]\nsecretGenerator: [{name: env, envs: [app.env]}]\n",
    "web/login.yaml": await fixture("secret.yaml"),
    "web/app.env": await fixture("app.env"),
  });
  await system.addRepository();
  await system.addRelease("web");
  await waitForFailure(/web\/login\.yaml: the file is encrypted by SOPS: reference a Secret/);
  await system.addRelease("web", { spec: { render: { decryption: { secretRef: { name: "age" } } } } });
  await waitForFailure(/Secret default\/age not found: create it/);
  await setKeys({ "key.txt": "x" });
  await waitForFailure(/Secret default\/age has no key that ends in \.agekey/);
  await setKeys({ "other.agekey": await fixture("other.agekey") });
  await waitForFailure(/web\/login\.yaml: the file is encrypted for age1\w+, but no matching key is configured/);
  await setKeys({ "ours.agekey": await fixture("ours.agekey") });
  const release = await system.untilRolledOut("web");

  const target = await system.cluster().client();
  const login = await target.get<KubeObject & { data: Record<string, string> }>(SECRETS, {
    namespace: "default",
    name: "login",
  });
  assert.equal(atob(login.data.password!), PASSWORD);
  assert.equal(release.status!.healthSummary!.healthy, 2);
  target.close();
  const events = await system.client.raw({ method: "GET", path: `/api/v1/namespaces/${NS}/events` });
  assert.equal(JSON.stringify([release, events, await system.inventory("web")]).includes(PASSWORD), false);
  assert.equal(await isOnDisk(join(system.dir, "data"), "stringData"), true, "the artifact is on disk");
  assert.equal(await isOnDisk(system.dir, PASSWORD), false);
});
