/** Tests `convoy bootstrap` in a checkout whose remote is a real sshd. */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { SECRETS } from "../../../shared/api/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem } from "../../harness/system.ts";
import { GitFixture } from "../../support/git/fixture.ts";
import { startSshd } from "./git_sshd.ts";

Deno.test("bootstrap checks an SSH key, writes the SSH address of an alias, and writes no key into Git", async () => {
  await using fixture = await GitFixture.create();
  await using sshd = await startSshd();
  await using system = await startSystem({ clusters: [] });
  const kubeconfig = resolve(system.ready.kubeconfig!);
  using stack = new DisposableStack();
  stack.adopt(Deno.cwd(), Deno.chdir);
  Deno.chdir(await fixture.git("rev-parse", "--show-toplevel"));
  const url = `ssh://${sshd.user}@127.0.0.1:${sshd.port}${fixture.bare}`;
  await Deno.writeTextFile(
    "../ssh_config",
    `Host alias.test\nHostName 127.0.0.1\nPort ${sshd.port}\nUser ${sshd.user}`,
  );
  await fixture.git("config", "core.sshCommand", "ssh -F ../ssh_config");
  await fixture.git("remote", "set-url", "origin", `alias.test:${fixture.bare}`);
  await fixture.git("remote", "set-url", "--push", "origin", fixture.bare);

  async function bootstrap(identity: string, expected: number, ...flags: string[]): Promise<string> {
    const stringData = { identity, known_hosts: sshd.knownHosts };
    await system.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { namespace: NS, name: "key" },
      stringData,
    });
    const { code, out, err } = await runConvoy(kubeconfig, "bootstrap", "--no-plans", ...flags);
    assert.equal(code, expected, out + err);
    assert.doesNotMatch(out + err, /PRIVATE KEY/);
    return out + err;
  }
  assert.match(
    await bootstrap(await sshd.otherKey(), 1, "--secret=key"),
    /cannot fetch ssh:.*SSH key in Secret "key"/s,
  );
  assert.equal(await fixture.git("status", "--short"), "");

  await bootstrap(sshd.identity, 0, "--secret=key");
  await fixture.commit({});
  const committed = await fixture.git("log", "--patch");
  assert.ok(committed.includes(url), committed);
  assert.doesNotMatch(committed, /PRIVATE KEY|kind: Secret/);
  assert.match(await bootstrap(sshd.identity, 0, "--timeout=60"), /convoy-source.yaml unchanged.*"fleet" rolled out/s);
});
