/** Tests GitRepositories against a real sshd, with the key and known_hosts from a Secret. */
import assert from "node:assert/strict";
import { GitFixture } from "../../support/git/fixture.ts";
import { GitHarness } from "../../support/git/harness.ts";
import { eventually } from "../../support/base/mod.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { type Sshd, startSshd } from "./git_sshd.ts";

function test(name: string, run: (env: GitHarness, sshd: Sshd, url: string) => Promise<void>): void {
  Deno.test(`gitrepository over ssh: ${name}`, async () => {
    await using git = await GitFixture.create();
    await using sshd = await startSshd();
    await run(new GitHarness(git, {}, false), sshd, `ssh://${sshd.user}@127.0.0.1:${sshd.port}${git.bare}`);
  });
}

test("new commits, force pushes and moved tags are fetched with identity and known_hosts", async (env, sshd, url) => {
  await env.git.commit({ "a.yaml": "a: 0\n" });
  await env.git.commit({ "a.yaml": "a: 1\n" });
  env.api.putSecret("s", { identity: sshd.identity.trimEnd(), known_hosts: sshd.knownHosts });
  env.api.put({ url, ref: { branch: "main" }, secretRef: { name: "s" } });
  await env.reconcile();
  assert.equal(env.api.ready.status, "True", env.api.ready.message);
  assert.deepEqual(await env.files(), { "a.yaml": "a: 1\n" });
  await env.reconcile();
  assert.equal(env.api.writes, 1);
  await env.git.git("reset", "-q", "--hard", "HEAD~1");
  await env.git.git("tag", "-a", "-m", "x", "v2");
  const commit = await env.git.commit({ "a.yaml": "a: 2\n" }, "HEAD:main", "v2");
  await env.reconcile();
  assert.equal(env.api.status.artifact!.revision, `main@sha1:${commit}`);
  assert.ok(env.api.events.some((e) => e.startsWith("Warning ForcePushed")), env.api.events.join("\n"));
  env.api.put({ url, ref: { tag: "v2" }, secretRef: { name: "s" } });
  await env.reconcile();
  await env.git.git("tag", "-f", "-a", "-m", "x", "v2");
  await env.git.git("push", "-q", "-f", "origin", "v2");
  await env.reconcile();
  assert.ok(env.api.events.some((e) => e.startsWith("Warning TagMoved")), env.api.events.join("\n"));
});

test("an unknown or changed host key is rejected", async (env, sshd, url) => {
  await env.git.commit({ a: "1" });
  const other = sshd.knownHosts.replace(/AAAAC3NzaC1lZDI1NTE5AAAAI.{4}/, (key) => key.slice(0, -4) + "AAAA");
  for (const known_hosts of ["[127.0.0.2]:22 ssh-ed25519 AAAA\n", other]) {
    env.api.putSecret("s", { identity: sshd.identity, known_hosts });
    env.api.put({ url, secretRef: { name: "s" } });
    await env.reconcile();
    assert.equal(env.api.ready.reason, "HostKeyUnknown", env.api.ready.message);
    assert.match(env.api.ready.message, /known_hosts in the Secret/);
  }
  assert.equal(env.api.status.artifact, undefined);
});

test("unauthorized, invalid and missing keys are reported without leaking them", async (env, sshd, url) => {
  await env.git.commit({ a: "1" });
  const reason = async (values: Record<string, string>) => {
    env.api.putSecret("s", values);
    env.api.put({ url, secretRef: { name: "s" } });
    await env.reconcile();
    return `${env.api.ready.reason} ${env.api.ready.message}`;
  };
  const { knownHosts: known_hosts } = sshd;
  const identity = await sshd.otherKey();
  assert.match(await reason({ identity, known_hosts }), /^AuthFailed .*spec\.secretRef/);
  assert.match(await reason({ identity: "-----BEGIN OPENSSH PRIVATE KEY-----\nxx\n", known_hosts }), /^AuthFailed/);
  assert.match(await reason({ identity: "xx", known_hosts }), /^SecretInvalid .*"identity"/);
  assert.match(await reason({ identity }), /^SecretMissing .*"known_hosts"/);
  assert.match(await reason({ known_hosts }), /^SecretMissing .*"identity"/);
  assert.ok(!env.api.visibleOutput.includes(identity.split("\n")[1]!));
});

test("a missing repository, branch and host have distinct reasons", async (env, sshd, url) => {
  await env.git.commit({ a: "1" });
  env.api.putSecret("s", { identity: sshd.identity, known_hosts: sshd.knownHosts });
  const reason = async (address: string, branch = "main") => {
    env.api.put({ url: address, ref: { branch }, secretRef: { name: "s" } });
    await env.reconcile();
    return env.api.ready.reason;
  };
  assert.equal(await reason(`${url}x`), "NotFound");
  assert.equal(await reason(url, "nope"), "RefNotFound");
  assert.equal(await reason("ssh://git@127.0.0.1:1/x"), "HostUnreachable");
  assert.equal(await reason(url), "Succeeded");
});

test(
  "the artifact is retained during connection failures and timeouts, and fetching recovers",
  async (env, sshd, url) => {
    const proxy = await TcpProxy.start(sshd.port);
    try {
      const port = (text: string) => text.replace(`:${sshd.port}`, `:${proxy.port}`);
      await env.git.commit({ a: "1" });
      env.api.putSecret("s", { identity: sshd.identity, known_hosts: port(sshd.knownHosts) });
      env.api.put({ url: port(url), secretRef: { name: "s" } });
      await env.reconcile();
      assert.equal(env.api.ready.status, "True", env.api.ready.message);
      await env.git.commit({ a: "2" });
      proxy.mode = "refuse";
      await env.reconcile();
      assert.match(`${env.api.ready.reason} ${env.api.ready.message}`, /^HostUnreachable /);
      for (const end of [() => proxy.drop(), () => env.clock.advance(30_000)]) {
        proxy.mode = "mute";
        const reconciling = env.reconcile();
        await eventually(() => proxy.connections > 0);
        await end();
        await reconciling;
        assert.match(env.api.ready.reason, /^(HostUnreachable|Timeout)$/, env.api.ready.message);
        assert.deepEqual(await env.files(), { a: "1" });
        proxy.drop();
      }
      assert.equal(env.api.ready.reason, "Timeout");
      proxy.mode = "pass";
      await env.reconcile();
      assert.deepEqual(await env.files(), { a: "2" }, env.api.ready.message);
    } finally {
      await proxy.close();
    }
  },
);

test("git's other spellings of an SSH URL are fetched", async (env, sshd, url) => {
  await env.git.commit({ a: "1" });
  env.api.putSecret("s", { identity: sshd.identity, known_hosts: sshd.knownHosts });
  const escaped = url.replace(/(?<=\/\/)./, (letter) => `%${letter.charCodeAt(0).toString(16)}`);
  for (const form of [`git+${url}`, url.replace("ssh:", "ssh+git:"), escaped]) {
    env.api.put({ url: form, secretRef: { name: "s" } });
    await env.reconcile();
    assert.equal(env.api.ready.status, "True", `${form}: ${env.api.ready.message}`);
  }
});
