/** Tests that paths, keys and the protocol version reach ssh and git-upload-pack, which run without a shell. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { parseAddress } from "../../../controllers/sources/git/address.ts";
import { sshRemote } from "../../../controllers/sources/git/transport.ts";
import { GitFixture } from "../../support/git/fixture.ts";
import { GitHarness } from "../../support/git/harness.ts";
import { startSshd } from "./git_sshd.ts";

Deno.test("gitrepository transport", async (t) => {
  await using git = await GitFixture.create();
  await using sshd = await startSshd();
  const first = await git.commit({ a: "1" });
  await git.commit({ a: "2" });
  const server = `ssh://${sshd.user}@127.0.0.1:${sshd.port}`;
  const env = new GitHarness(git);
  const fetch = async (url: string, secret: Record<string, string> = {}): Promise<string> => {
    env.api.putSecret("s", { identity: sshd.identity, known_hosts: sshd.knownHosts, ...secret });
    env.api.put({ url, secretRef: { name: "s" } });
    await env.reconcile();
    return `${env.api.ready.reason}: ${env.api.ready.message}`;
  };

  await t.step("special characters in a path are passed literally, and control characters are rejected", async () => {
    const name = `it's "100%S" $HOME! é;.git`;
    await Deno.symlink(git.bare, join(git.folder, name));
    for (const base of ["file://", server]) {
      assert.match(await fetch(`${base}${git.folder}/${encodeURIComponent(name)}`), /^Succeeded/);
      assert.match(await fetch(`${base}${git.folder}/a%0Ab`), /^InvalidURL: .*control characters/);
    }
    assert.match(await fetch("git@127.0.0.1:-x"), /^InvalidURL: .*start with "-"/);
  });

  await t.step("an encrypted identity is decrypted with password", async () => {
    const file = join(git.folder, "identity");
    const password = "correct horse";
    await Deno.writeTextFile(file, sshd.identity, { mode: 0o600 });
    await new Deno.Command("ssh-keygen", { args: ["-p", "-a", "1", "-N", password, "-f", file] }).output();
    const identity = await Deno.readTextFile(file);
    const url = server + git.bare;
    assert.match(await fetch(url, { identity }), /^AuthFailed/);
    assert.match(await fetch(url, { identity, password: "wrong horse" }), /^SecretInvalid: .*wrong passphrase/);
    assert.match(await fetch(url, { identity, password }), /^Succeeded/);
    assert.match(await fetch(url, { password }), /^Succeeded/, "an unencrypted identity must ignore password");
    assert.doesNotMatch(env.api.visibleOutput, /horse/);
  });

  await t.step("the configuration of a checkout around the data directory is ignored", async () => {
    await git.run(git.folder, "init", "-q");
    await git.run(git.folder, "config", "remote.origin.vcs", "other");
    assert.match(await fetch(git.url), /^Succeeded/);
  });

  await t.step("a commit that no ref leads to is fetched, which requires protocol version 2", async () => {
    await git.run(git.bare, "update-ref", "-d", "refs/heads/main");
    env.api.put({ url: git.url, ref: { commit: first } });
    await env.reconcile();
    assert.deepEqual(await env.files(), { a: "1" }, env.api.ready.message);
  });

  await t.step("ssh receives the same port, destination and command as from git's own transport", async () => {
    const ssh = join(git.folder, "ssh");
    await Deno.writeTextFile(ssh, `#!/bin/sh\necho "$*" > "$0.args"\n`, { mode: 0o755 });
    const received = async (url: string): Promise<string> => {
      await assert.rejects(git.git("-c", `core.sshCommand=${ssh}`, "-c", "protocol.allow=always", "ls-remote", url));
      const args = await Deno.readTextFile(`${ssh}.args`);
      await Deno.remove(`${ssh}.args`);
      return args.replace(/-F \/dev\/null |-- /g, "");
    };
    const scp = ["git@host:org/a.git", "git@host:/srv/a:b", "git@host:~ann/a", "git@host:/~/a", "git@host:v3/a%20b"];
    for (const url of [...scp, "ssh://host/~ann/a", "ssh://git@[::1]:22/a", "ssh://[::1]/a", "ssh://host:7/a%20'!%"]) {
      const remote = sshRemote(parseAddress(url, { allowFile: false }), []).replace("ext::ssh", `ext::${ssh}`);
      assert.equal(await received(remote), await received(url));
    }
  });
});
