/** Assembles the image's root file system, for both `deno task image` and the Dockerfile. @module */
import { copyFileSync, cpSync, existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { SPLIT_BUNDLE } from "../build/split_bundle.ts";
import { ROOT } from "../repository.ts";
import { DATA_DIR, ENVIRONMENT, NO_SHELL, PASSWD, USER_ID } from "./config.ts";
import { DebianTree } from "./debian_tree.ts";
import { setFileModes } from "./file_modes.ts";
import { ImageError, runTool } from "./tools.ts";

/** The form of Convoy in the image: Deno with the split bundle, or the binary. */
export type Contents = "bundle" | "binary";

/** The packages that must be installed on the build machine. */
export const PACKAGES: string[] = ["ca-certificates", "git", "gpg", "libwrap0", "openssh-client"];

const COMMAND = "/usr/local/bin/convoy";

const PROGRAMS = [
  ...["git", "git-remote-ext", "git-remote-http", "git-remote-https"].map((name) => `/usr/lib/git-core/${name}`),
  ...["gpg", "ssh", "ssh-keygen"].map((name) => `/usr/bin/${name}`),
  NO_SHELL,
];

/** The files of openssh-server that the tunnel in `deploy/tunnel` needs. Since OpenSSH 9.8, sshd has helper programs. */
const SSHD_FILES = /^usr\/(sbin\/sshd|lib\/openssh\/sshd-\w+)$/;

/** Fills `root` with the build output in `dist` and the programs that Convoy starts. */
export function assembleRootfs(root: string, dist: string, cache: string, contents: Contents): void {
  const tree = new DebianTree(root);
  tree.unpack("tini", cache);
  Deno.removeSync(join(root, "usr/bin/tini-static"));
  // ssh does not run under a user ID that has no name. This module provides a name for every ID.
  tree.unpack("libnss-unknown", cache);
  for (const path of [...PROGRAMS, "/etc/os-release", "/etc/debian_version"]) tree.copy(path);
  Deno.symlinkSync("../lib/git-core/git", tree.prepare("/usr/bin/git"));
  // Installing the package would start an sshd on the build machine.
  tree.copyLibraries([...PROGRAMS, ...tree.unpack("openssh-server", cache, SSHD_FILES)]);
  // The package's documentation folder is a link to the client's.
  Deno.symlinkSync("openssh-client", tree.prepare("/usr/share/doc/openssh-server"));
  if (contents === "binary") addBinary(tree, join(dist, "convoy"));
  else addBundle(tree, join(dist, SPLIT_BUNDLE));
  for (const name of readdirSync(dist).filter((name) => /^(LICENSE|NOTICE|THIRD_PARTY)/.test(name))) {
    copyFileSync(join(dist, name), tree.prepare(`/usr/share/doc/convoy/${name}`));
  }
  tree.recordPackages(["ca-certificates"]);

  tree.write(ENVIRONMENT.SSL_CERT_FILE!, readPublicCertificates());
  tree.write("/etc/nsswitch.conf", "passwd: files unknown\ngroup: files\nhosts: files dns\n");
  tree.write("/etc/passwd", PASSWD);
  tree.write("/etc/group", `root:x:0:\nconvoy:x:${USER_ID}:\n`);
  setFileModes(root);
  for (const path of ["/tmp", DATA_DIR]) runTool("mkdir", ["--mode=1777", tree.prepare(path)]);
}

/** Installs the binary if the bundle's tests pass on the installed copy. */
function addBinary(tree: DebianTree, binary: string): void {
  if (!existsSync(binary)) throw new ImageError(`${binary} does not exist. Run: deno task build --compile`);
  const copy = tree.prepare(COMMAND);
  copyFileSync(binary, copy);
  const { success, stdout, stderr } = new Deno.Command(Deno.execPath(), {
    args: ["task", "--quiet", "test:dist", "tests/external/dist/bundle_test.ts"],
    cwd: ROOT,
    env: { CONVOY_BINARY: copy },
  }).outputSync();
  if (!success) {
    Deno.removeSync(copy);
    const output = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
    throw new ImageError(`${binary} failed the bundle's tests. Fix the failures, or use --contents=bundle\n${output}`);
  }
  tree.copyLibraries([copy]);
}

function addBundle(tree: DebianTree, bundle: string): void {
  if (!existsSync(bundle)) throw new ImageError(`${bundle} does not exist. Run: deno task build`);
  copyFileSync(Deno.execPath(), tree.prepare("/usr/local/bin/deno"));
  tree.copyLibraries([Deno.execPath(), tree.copy("/usr/bin/env")]);
  // Linux before 5.1 cuts a shebang after 127 bytes. To keep it short, `env` reads the V8 flags from a variable.
  const shebang = "#!/usr/bin/env -S deno run -A --quiet --no-config --ext=js ${IMAGE_V8_FLAGS}\n";
  cpSync(dirname(bundle), tree.prepare("/usr/lib/convoy"), { recursive: true });
  // The import is absolute, because Deno would resolve a relative one from the location of the symlink.
  const script = `${shebang}import "/usr/lib/convoy/${basename(bundle)}";\n`;
  Deno.writeTextFileSync(tree.prepare("/usr/lib/convoy/convoy.js"), script);
  Deno.symlinkSync("../../lib/convoy/convoy.js", tree.prepare(COMMAND));
}

/** Reads the distribution's CA certificates. /etc/ssl is not used, because it includes locally added ones. */
function readPublicCertificates(): string {
  return runTool("dpkg-query", ["--listfiles", "ca-certificates"]).split("\n")
    .filter((path) => /^\/usr\/share\/ca-certificates\/.*\.crt$/.test(path))
    .map((path) => `${Deno.readTextFileSync(path).trim()}\n`).join("");
}
