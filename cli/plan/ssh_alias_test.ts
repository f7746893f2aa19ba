import assert from "node:assert/strict";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canRunSsh } from "../../tests/support/git/ssh.ts";
import { findProgram } from "../../tests/support/node/run.ts";
import { Checkout } from "./checkout.ts";
import { listRemotes } from "./remotes.ts";
import { resolveSshAlias } from "./ssh_alias.ts";

const CONFIG = `User git
Host work.test
  HostName real.test
Host port.test
  HostName real.test
  Port 2222
Host corp.test
  HostName ssh.corp.test
Host github.com
  HostName ssh.github.com
  Port 443
Host gitlab.com
  HostName 192.0.2.1
`;
const ALIAS = "git@work.test:o/r.git";
const REAL = "git@real.test:o/r.git";

Deno.test("an SSH alias is resolved with the ssh command of git", { ignore: !canRunSsh() }, async () => {
  using stack = new DisposableStack();
  const dir = stack.adopt(Deno.makeTempDirSync(), (dir) => rmSync(dir, { recursive: true }));
  const open = (env: Record<string, string> = {}): Checkout => new Checkout(dir, new AbortController().signal, env);
  await open().read("init");
  writeFileSync(join(dir, "my config"), CONFIG);
  writeFileSync(join(dir, "my ssh"), `#!/bin/sh\nexec ssh -F 'my config' "$@"\n`, { mode: 0o755 });
  assert.equal(await resolveSshAlias(open({ GIT_SSH: join(dir, "my ssh") }), ALIAS), REAL);

  symlinkSync(findProgram("git")!, join(dir, "git"));
  const withoutSsh = open({ PATH: dir, HOME: dir });
  assert.equal(await resolveSshAlias(withoutSsh, REAL), REAL);
  mkdirSync(join(dir, ".ssh"));
  writeFileSync(join(dir, ".ssh/config"), CONFIG);
  await assert.rejects(resolveSshAlias(withoutSsh, ALIAS), /ssh is not installed/);

  await open().read("config", "core.sshCommand", "ssh -F 'my config'");
  const cases: [string, string?][] = [
    ["work.test:o/r.git", REAL],
    ["ada@work.test:/srv/r", "ada@real.test:/srv/r"],
    ["git@port.test:o/r", "ssh://git@real.test:2222/o/r"],
    ["git+ssh://git@port.test:23/o/r", "ssh://git@real.test:23/o/r"],
    ["Other.test:o/r"],
    ["git@corp.test:o/r"],
    ["git@github.com:o/r"],
    ["git@gitlab.com:o/r"],
    ["https://work.test/o/r"],
    ["../work.test:r"],
  ];
  for (const [url, expected = url] of cases) assert.equal(await resolveSshAlias(open(), url), expected);

  for (const command of ["ssh -F missing", "true"]) {
    const broken = open({ GIT_SSH_COMMAND: command });
    await assert.rejects(resolveSshAlias(broken, ALIAS), /whether "work.test" is an SSH alias/);
    assert.equal(await resolveSshAlias(broken, "git@github.com:o/r"), "git@github.com:o/r");
  }

  await open().read("remote", "add", "origin", "short:r.git");
  await open().read("config", "url.git@work.test:o/.insteadOf", "short:");
  assert.deepEqual((await listRemotes(open())).map(({ url }) => url), ["short:r.git", ALIAS, REAL]);
});
