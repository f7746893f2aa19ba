/** Builds the container image, inspects it and runs Convoy in it. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { VERSION } from "../../../shared/base/version/mod.ts";
import { run, withTempDir } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { GIT_REPOSITORIES, type GitRepository, SECRETS } from "../../../shared/api/mod.ts";
import { createKubeClient, type KubeClient, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { startProxy } from "../services/git_proxy.ts";
import { type Signer, Signers } from "../services/git_signers.ts";
import { startSshd } from "../services/git_sshd.ts";
import { createTestCa, eventually } from "../../support/base/mod.ts";
import { GitFixture } from "../../support/git/fixture.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { ensureBundle } from "./artifacts.ts";
import { canRunImage, startContainer, unpackImage } from "./container.ts";
import { startDnsServer } from "./dns_server.ts";
import { testTunnel } from "./tunnel.ts";

const ARCHIVE = join(ROOT, "dist/convoy-image.tar");
const BINARY = join(ROOT, "dist/convoy");
const BUILD = [Deno.execPath(), "run", "-A", "scripts/image.ts", "--skip-build"];
const POLLING = { timeout: 120_000, every: 100 };
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

Deno.test("the container image", { ignore: !canRunImage }, (t) =>
  withTempDir(async (dir) => {
    await ensureBundle();
    // The default contents must not depend on whether a binary was compiled.
    await Deno.writeTextFile(BINARY, "#!/bin/sh\nexit 1\n", { mode: 0o755 });
    using cleanup = new DisposableStack();
    cleanup.defer(() => Deno.removeSync(BINARY));
    await buildWithOtherModes(dir);
    const root = await unpackImage(ARCHIVE, dir);

    await t.step("the build enforces the size limit and names a missing tool", async () => {
      assert.ok(Deno.statSync(ARCHIVE).size < 90e6);
      await assert.rejects(run([...BUILD, "--max-size=10"], ROOT), /the limit is 10 MB/);
      await Deno.symlink("/usr/bin/dpkg-query", join(dir, "dpkg-query"));
      await assert.rejects(run(["env", `PATH=${dir}`, ...BUILD], ROOT), /umoci is not on PATH/);
    });

    await t.step("a binary that fails the bundle's tests does not enter an image", async () => {
      const rootfs = join(dir, "rejected");
      await assert.rejects(
        run([...BUILD, "--contents=binary", `--rootfs=${rootfs}`], ROOT),
        /failed the bundle's tests[^]*the binary works alone.*FAILED/,
      );
      assert.ok(!existsSync(join(rootfs, "usr/local/bin/convoy")));
    });

    await t.step("its file modes do not depend on the build machine", async () => {
      const others = await run("find . ! -type l ! -perm 644 ! -perm 755 -printf %m:%P\\n".split(" "), root);
      assert.deepEqual(others.trim().split("\n").sort(), ["1777:tmp", "1777:var/lib/convoy"]);
      assert.equal(await run("find usr/share -type f ! -perm 644".split(" "), root), "");
    });

    await t.step("it has no shell, package manager or other unlisted program", async () => {
      const programs = await run("find . -type f -perm /111 ! -name *.so* -printf %f\\n".split(" "), root);
      const convoy = ["convoy.js", "deno", "env"];
      const tools = ["git", "git-remote-http", "gpg", "ssh", "ssh-keygen", "sshd", "tini", "false"];
      assert.deepEqual(programs.trim().split("\n").sort(), [...convoy, ...tools].sort());
      assert.equal(await run("find . -name sh -o -perm /6000".split(" "), root), "");
    });

    await t.step("it has the public CA certificates, and each package's version and license", () => {
      const certificates = readFileSync(join(root, "etc/ssl/certs/ca-certificates.crt"), "utf8").match(/BEGIN CERT/g);
      assert.equal(certificates?.length, readdirSync("/usr/share/ca-certificates/mozilla").length);
      const folder = join(root, "var/lib/dpkg/status.d");
      const packages = readdirSync(folder);
      for (const name of ["libc6", "git", "openssh-client", "tini", ...packages]) {
        assert.match(readFileSync(join(folder, name), "utf8"), /^Version: \d/m);
        assert.ok(existsSync(join(root, "usr/share/doc", name, "copyright")), name);
      }
    });

    await t.step("its configuration equals the Dockerfile's", async () => {
      const image = `docker-archive:${ARCHIVE}:localhost/convoy:dev`;
      const { config } = JSON.parse(await run(["skopeo", "inspect", "--config", "--raw", image], dir));
      const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8").split("FROM scratch")[1]!
        .replace("$VERSION", VERSION).replace("$REVISION", config.Labels["org.opencontainers.image.revision"]);
      assert.equal(config.User, "65532:65532");
      assert.deepEqual(
        new Set(dockerfile.split("\n").filter((line) => !/^(ARG|COPY|#|$)/.test(line))),
        new Set([
          ...Object.entries(config.Labels).map(([name, value]) => `LABEL ${name}="${value}"`),
          ...config.Env.map((variable: string) => `ENV ${variable}`),
          `USER ${config.User}`,
          `WORKDIR ${config.WorkingDir}`,
          `ENTRYPOINT ${JSON.stringify(config.Entrypoint)}`,
        ]),
      );
    });

    await t.step("demo --once succeeds without a network", async () => {
      await using container = startContainer(dir, ["demo", "--once"]);
      const { code, stdout, stderr } = await container.output;
      assert.deepEqual({ code, stderr: decode(stderr) }, { code: 0, stderr: "" });
      assert.match(decode(stdout), /All \d+ Releases are Applied, InSync, Healthy/);
    });

    await t.step("both ends of the tunnel run with the settings in deploy/tunnel", () => testTunnel(dir));

    await t.step("a server under an arbitrary user ID", (t) => testServer(t, dir));
  }));

/** Builds the image with a strict umask, and with license files of mode 777 as on GitHub's runners. */
async function buildWithOtherModes(dir: string): Promise<void> {
  const licenses = "/usr/share/common-licenses";
  const script = `cp -R ${licenses} "$0"; chmod -R 777 "$0"; mount --bind "$0" ${licenses}; umask 077; exec "$@"`;
  await run(["unshare", "--mount", "sh", "-ec", script, join(dir, "licenses"), ...BUILD], ROOT);
}

async function testServer(t: Deno.TestContext, dir: string): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const dns = cleanup.use(await startDnsServer());
  const args = ["run", "--role=apiserver,gitrepository", "--listen=127.0.0.1:0", "--kubeconfig-out=/tmp/kubeconfig"];
  const container = cleanup.use(startContainer(dir, args, { uid: 1000680000, nameserver: dns.address }));

  const git = cleanup.use(await GitFixture.create());
  const signers = cleanup.use(new Signers(git.folder));
  await git.submodules({ lib: { url: "../lib.git", commit: await git.createSibling("lib", { b: "1" }) } });
  await git.commit({ a: "1" });
  const keys = {
    "ann.asc": await pushSigned(git, "gpg", await signers.gpg("ann")),
    "bob.pub": await pushSigned(git, "ssh", await signers.ssh()),
  };
  const sshd = cleanup.use(await startSshd());
  const ca = await createTestCa();
  const http = cleanup.adopt(await startGitHttp(git.folder, { user: "git", password: "secret" }), (s) => s.close());
  const https = cleanup.use(
    await startProxy(http.url, { tls: await ca.server("git.test"), before: ({ url }) => url!.includes("hang") }),
  );
  const httpsUrl = `https://git.test:${https.port}/repo.git`;
  const sshUrl = `ssh://${sshd.user}@git.test:${sshd.port}${git.bare}`;
  const known_hosts = sshd.knownHosts.replace("127.0.0.1", "git.test");
  const secret = { ...keys, "ca.crt": ca.ca, password: "secret", identity: sshd.identity, known_hosts };

  const root = await eventually(container.root, POLLING);
  const kubeconfig = await eventually(() => run(["cat", `${root}/tmp/kubeconfig`], dir), POLLING);
  const transport = cleanup.adopt(kubeconfigTransport(kubeconfig, { label: "test" }), (opened) => opened.close());
  const client = createKubeClient(transport);
  const secretRef = await createSecret(client, secret);
  const verify = { secretRef: await createSecret(client, keys) };

  for (const url of [httpsUrl, sshUrl]) {
    await t.step(`verifies GPG and SSH signatures and fetches submodules over ${url.split(":")[0]}`, async () => {
      const expected = {
        "gpg": /^Succeeded: .*signed by ann/,
        "ssh": /^Succeeded: .*signed by bob/,
        "gpg-changed": /^SignatureInvalid/,
        "ssh-changed": /^SignatureInvalid/,
        "main": /^SignatureMissing/,
      };
      const checks = Object.entries(expected).map(async ([branch, result]) => {
        const spec = { url, ref: { branch }, secretRef, verify, recurseSubmodules: true };
        assert.match(await fetchRepository(client, spec), result);
      });
      await Promise.all(checks);
    });
  }

  await t.step("rejects an unknown host key, an untrusted certificate and a wrong password", async () => {
    const wrong = await createSecret(client, { ...secret, password: "wrong", known_hosts: sshd.knownHosts });
    assert.match(await fetchRepository(client, { url: sshUrl, secretRef: wrong }), /^HostKeyUnknown/);
    assert.match(await fetchRepository(client, { url: httpsUrl }), /^CertificateInvalid/);
    assert.match(await fetchRepository(client, { url: httpsUrl, secretRef: wrong }), /^AuthFailed/);
  });

  await t.step("leaves no zombie process after it kills git", async () => {
    assert.match(await fetchRepository(client, { url: `${httpsUrl}/hang`, secretRef, timeout: "1s" }), /^Timeout/);
    const countProcesses = async () => (await run(["ls", `${root}/proc`], dir)).match(/^\d+$/gm)!.length;
    await eventually(async () => await countProcesses() === 2, { ...POLLING, on: "only tini and Convoy to remain" });
  });

  await t.step("runs convoy commands through exec, and exits with code 0 on SIGTERM", async () => {
    const listing = await container.exec("convoy", "get", "secrets", "--kubeconfig=/tmp/kubeconfig");
    assert.ok(listing.includes(secretRef.name), listing);
    await container.terminate();
    const { code, stderr } = await container.output;
    assert.equal(code, 0, decode(stderr));
  });
}

/** Pushes a signed commit to `branch` and an altered copy to `BRANCH-changed`. Returns the public key. */
async function pushSigned(git: GitFixture, branch: string, signer: Signer): Promise<string> {
  await git.git(...signer.options, "commit", "-q", "--amend", "--no-edit", "-S");
  const file = join(git.folder, "commit");
  await Deno.writeTextFile(file, `${await git.git("cat-file", "commit", "HEAD")} altered\n`);
  const changed = await git.git("hash-object", "-t", "commit", "-w", file);
  await git.git("push", "-q", "origin", `HEAD:refs/heads/${branch}`, `${changed}:refs/heads/${branch}-changed`);
  return signer.publicKey;
}

async function createSecret(client: KubeClient, stringData: Record<string, string>): Promise<{ name: string }> {
  const metadata = { namespace: "default", name: crypto.randomUUID() };
  await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData });
  return { name: metadata.name };
}

/** Creates a GitRepository, returns the reason and message of its first fetch, and deletes it to prevent retries. */
async function fetchRepository(client: KubeClient, spec: object): Promise<string> {
  const metadata = { namespace: "default", name: crypto.randomUUID() };
  const repository = { apiVersion: "convoy.kumodo.io/v1alpha1", kind: "GitRepository", metadata, spec };
  await client.create(GIT_REPOSITORIES, repository);
  const ready = await eventually(async () => {
    const { status } = await client.get<GitRepository>(GIT_REPOSITORIES, metadata);
    return status?.conditions?.find(({ type, status }) => type === "Ready" && status !== "Unknown");
  }, POLLING);
  await client.delete(GIT_REPOSITORIES, metadata);
  return `${ready.reason}: ${ready.message}`;
}
