/** Tests `spec.verify` of a GitRepository with commits and tags signed by real GPG and SSH keys. */
import assert from "node:assert/strict";
import { GitFixture } from "../../support/git/fixture.ts";
import { GitHarness } from "../../support/git/harness.ts";
import { type Signer, Signers } from "./git_signers.ts";

type Mode = "HEAD" | "Tag" | "TagAndHEAD" | "head";

/** A test harness that signs commits and tags and reconciles with `spec.verify`. */
class SigningHarness extends GitHarness {
  constructor(git: GitFixture, readonly signers: Signers) {
    super(git);
  }

  /** Pushes a commit to main, signed if a signer is given. */
  async commit(content: string, signer?: Signer): Promise<string> {
    await this.git.commit({ a: content });
    if (signer) await this.git.git(...signer.options, "commit", "-q", "--amend", "--no-edit", "-S");
    await this.git.git("push", "-q", "--force", "origin", "HEAD:main");
    return await this.git.git("rev-parse", "HEAD");
  }

  async tag(name: string, signer?: Signer): Promise<void> {
    await this.git.git(...signer?.options ?? [], "tag", "--force", ...(signer ? ["-s", "-m", "x"] : []), name);
    await this.git.git("push", "-q", "--force", "origin", `refs/tags/${name}`);
  }

  /** Reconciles with these public keys and returns the `Ready` reason and message. */
  async verify(keys: Record<string, string>, mode: Mode = "HEAD", ref?: { tag?: string; branch?: string }) {
    this.api.putSecret("keys", keys);
    this.api.put({ url: this.git.url, verify: { mode, secretRef: { name: "keys" } }, ...(ref ? { ref } : {}) });
    await this.reconcile();
    return `${this.api.ready.reason}: ${this.api.ready.message}`;
  }
}

function test(name: string, run: (env: SigningHarness) => Promise<void>): void {
  Deno.test(`gitrepository verify: ${name}`, async () => {
    await using git = await GitFixture.create();
    await using signers = new Signers(git.folder);
    await run(new SigningHarness(git, signers));
  });
}

test("a commit signed with a trusted GPG key is accepted, and the signer is reported", async (env) => {
  const ann = await env.signers.gpg("ann");
  const bob = await env.signers.gpg("bob");
  const commit = await env.commit("1", ann);
  const keys = { "bob.asc": bob.publicKey, "ann.asc": ann.publicKey };
  assert.match(await env.verify(keys), /^Succeeded: Fetched .*, signed by ann <ann@example\.org> \([0-9A-F]{40}\)$/);
  assert.equal(env.api.status.artifact!.revision, `main@sha1:${commit}`);
  assert.deepEqual(await env.files(), { a: "1" });
  assert.match(await env.verify(keys, "head"), /^Succeeded/);
});

test("a requested fetch into the retained clone verifies each commit, and verifies it again with new keys", async (env) => {
  const ann = await env.signers.gpg("ann");
  const bob = await env.signers.gpg("bob");
  const fetch = () => env.requestFetch().then(() => env.api.ready.reason);
  await env.commit("1", ann);
  await env.verify({ "ann.asc": ann.publicKey }, "HEAD", { branch: "main" });
  await env.commit("2");
  assert.equal(await fetch(), "SignatureMissing");
  for (const content of ["3", "4"]) {
    await env.commit(content, ann);
    assert.equal(await fetch(), "Succeeded");
  }
  env.api.putSecret("keys", { "bob.asc": bob.publicKey });
  assert.equal(await fetch(), "SignerUnknown");
});

test("missing, untrusted and invalid signatures have distinct reasons and retain the artifact", async (env) => {
  const ann = await env.signers.gpg("ann");
  const eve = await env.signers.gpg("eve");
  const keys = { "ann.asc": ann.publicKey };
  const first = await env.commit("1", ann);
  assert.match(await env.verify(keys), /^Succeeded/);
  await env.commit("2");
  assert.match(await env.verify(keys), /^SignatureMissing: .*commit [0-9a-f]{12}: it has no signature; sign it/);
  await env.commit("3", eve);
  assert.match(await env.verify(keys), /^SignerUnknown: .*key [0-9A-F]{16,40}, which is not in Secret t\/keys/);
  // Modify a commit while keeping its signature.
  await env.commit("4", ann);
  const forged = (await env.git.git("cat-file", "commit", "HEAD")).replace(/^author T/m, "author Eve");
  const file = `${env.git.folder}/forged`;
  await Deno.writeTextFile(file, forged);
  const id = await env.git.git("hash-object", "-t", "commit", "-w", file);
  await env.git.git("push", "-q", "--force", "origin", `${id}:refs/heads/main`);
  assert.match(await env.verify(keys), /^SignatureInvalid: .*changed after it was signed/);
  assert.equal(env.api.status.artifact!.revision, `main@sha1:${first}`);
  assert.deepEqual(await env.files(), { a: "1" });
  assert.ok(env.api.events.some((e) => e.startsWith("Warning FetchFailed Cannot verify the commit")));
});

test("expired and revoked keys are rejected", async (env) => {
  const old = await env.signers.gpg("old", { created: "20200101T000000", expires: "1d" });
  await env.commit("1", old);
  assert.match(await env.verify({ "old.asc": old.publicKey }), /^SignatureInvalid: .*has expired; add the renewed/);
  const ann = await env.signers.gpg("ann");
  await env.commit("2", ann);
  assert.match(await env.verify({ "ann.asc": await env.signers.revoke("ann") }), /^SignatureInvalid: .*was revoked/);
});

test("SSH keys are read from NAME.pub and allowed_signers", async (env) => {
  const ann = await env.signers.ssh();
  const eve = await env.signers.ssh();
  await env.commit("1", ann);
  assert.match(await env.verify({ "ann.pub": ann.publicKey }), /^Succeeded: .*signed by ann \(SHA256:\S+\)$/);
  const line = `# ours\nann@example.org namespaces="git" ${ann.publicKey}`;
  assert.match(await env.verify({ allowed_signers: line }), /^Succeeded: .*signed by ann@example\.org \(SHA256:/);
  assert.match(await env.verify({ "eve.pub": eve.publicKey }), /^SignerUnknown: .*key SHA256:\S+, which is not in/);
  const cut = `# ours\nann ${ann.publicKey.slice(0, 30)}\n`;
  assert.match(await env.verify({ allowed_signers: cut }), /^SignerUnknown: .*does not allow \(line 2: \S+ key/);
  // This key is allowed to sign files but not Git objects.
  const files = `ann namespaces="file" ${ann.publicKey}`;
  assert.match(await env.verify({ allowed_signers: files }), /^SignerUnknown: .*line 1: key is not permitted/);
});

test("Tag and TagAndHEAD verify the signature and name of the tag object", async (env) => {
  const ann = await env.signers.gpg("ann");
  const bob = await env.signers.ssh();
  const keys = { "ann.asc": ann.publicKey, "bob.pub": bob.publicKey };
  await env.commit("1");
  await env.tag("v1", ann);
  assert.match(await env.verify(keys, "Tag", { tag: "v1" }), /^Succeeded: .*signed by ann/);
  assert.match(await env.verify(keys, "TagAndHEAD", { tag: "v1" }), /^SignatureMissing: .*commit/);
  assert.match(await env.verify(keys, "HEAD", { tag: "v1" }), /^SignatureMissing: .*commit/);
  await env.commit("2", bob);
  await env.tag("v2", ann);
  assert.match(await env.verify(keys, "TagAndHEAD", { tag: "v2" }), /^Succeeded: .*signed by ann .* and bob /);
  await env.tag("v3");
  assert.match(await env.verify(keys, "Tag", { tag: "v3" }), /^SignatureMissing: .*tag v3: .*git tag -s/);
  assert.match(
    await env.verify(keys, "Tag", { branch: "main" }),
    /^InvalidReference: .*spec\.ref does not select a tag/,
  );
  // Publish an old signed tag under a new name.
  await env.git.git("push", "-q", "--force", "origin", "refs/tags/v1:refs/tags/v9");
  assert.match(await env.verify(keys, "Tag", { tag: "v9" }), /^SignatureInvalid: .*tag v9: .*is for the tag "v1"/);
});

test("unusable Secret entries are reported by name without leaking private keys", async (env) => {
  const ann = await env.signers.ssh();
  await env.commit("1", ann);
  assert.match(await env.verify({ other: "x" }), /^SecretMissing: .*t\/keys: it has no public key/);
  assert.match(await env.verify({ "a.asc": "x" }), /^SecretInvalid: .*"a\.asc" has no armored GPG public key/);
  const block = "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nxxxx\n-----END PGP PUBLIC KEY BLOCK-----\n";
  assert.match(await env.verify({ "a.asc": block }), /^SecretInvalid: .*"a\.asc" has a GPG key that gpg cannot read/);
  assert.match(await env.verify({ "a.pub": "x" }), /^SecretInvalid: .*"a\.pub"/);
  assert.match(await env.verify({ "a.pub": ann.privateKey! }), /^SecretInvalid: .*a private key/);
  const gpg = await env.signers.gpg("bob");
  assert.match(
    await env.verify({ "b.asc": gpg.publicKey }),
    /^SignerUnknown: .*signed with an SSH key.*has no SSH keys/,
  );
  assert.ok(!env.api.visibleOutput.includes(ann.privateKey!.split("\n")[1]!));
});

test("removing a key from the Secret fails the next reconcile of the same commit", async (env) => {
  const ann = await env.signers.ssh();
  const bob = await env.signers.ssh();
  await env.commit("1", ann);
  assert.match(await env.verify({ "ann.pub": ann.publicKey }), /^Succeeded/);
  const { writes } = env.api;
  await env.reconcile();
  assert.equal(env.api.writes, writes);
  env.api.putSecret("keys", { "bob.pub": bob.publicKey });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "SignerUnknown");
  env.api.putSecret("keys", { "bob.pub": bob.publicKey, "ann.pub": ann.publicKey });
  await env.reconcile();
  assert.match(env.api.ready.message, /signed by ann/);
  // After a restart, the controller does not know which keys verified the commit.
  env.restart();
  env.api.putSecret("keys", { "bob.pub": bob.publicKey });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "SignerUnknown");
});
