/** Runs an image archive with runc: non-root, without capabilities, on a read-only root file system. @module */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { run } from "../../../scripts/build/run.ts";

const isOnPath = (name: string): boolean => Deno.env.get("PATH")!.split(":").some((dir) => existsSync(join(dir, name)));

export const canRunImage: boolean = Deno.uid() === 0 && ["dpkg-query", "umoci", "skopeo", "runc"].every(isOnPath);

export interface Container extends AsyncDisposable {
  /** Resolves when the container exits. */
  output: Promise<Deno.CommandOutput>;
  /** Runs a command in the container and returns its standard output. */
  exec(...command: string[]): Promise<string>;
  /** Returns a path through which this machine sees the container's mounts. */
  root(): Promise<string>;
  terminate(): Promise<unknown>;
}

export interface ContainerOptions {
  uid?: number;
  nameserver?: string;
  /** Replaces the image's entrypoint. */
  entrypoint?: string[];
  /** Folders of this machine to mount read-only, by their path in the container. */
  volumes?: Record<string, string>;
}

/** Unpacks `archive` in `dir` and returns the root file system. */
export async function unpackImage(archive: string, dir: string): Promise<string> {
  await run(["tar", "--extract", "--file", archive, "--one-top-level=layout"], dir);
  await run(["umoci", "unpack", "--image=layout:dev", "image"], dir);
  return join(dir, "image/rootfs");
}

/** Starts the image unpacked in `dir`. With a `nameserver` it shares this machine's network, and otherwise has none. */
export function startContainer(dir: string, args: string[], options: ContainerOptions = {}): Container {
  const { uid, nameserver, entrypoint, volumes = {} } = options;
  const bundle = Deno.makeTempDirSync({ dir, prefix: "convoy-" });
  const id = basename(bundle);
  const spec = JSON.parse(Deno.readTextFileSync(join(dir, "image/config.json")));
  spec.root = { path: join(dir, "image/rootfs"), readonly: true };
  Object.assign(spec.process, {
    terminal: false,
    capabilities: {},
    args: [...entrypoint ?? spec.process.args, ...args],
  });
  for (const [destination, source] of Object.entries(volumes)) {
    spec.mounts.push({ destination, source, options: ["bind", "ro"] });
  }
  if (uid) spec.process.user = { uid, gid: 0 };
  for (const destination of ["/tmp", "/var/lib/convoy"]) {
    spec.mounts.push({ destination, type: "tmpfs", source: "tmpfs", options: ["noexec"] });
  }
  if (nameserver) {
    const source = join(bundle, "resolv.conf");
    Deno.writeTextFileSync(source, `nameserver ${nameserver}\n`, { mode: 0o644 });
    spec.mounts.push({ destination: "/etc/resolv.conf", source, options: ["bind", "ro"] });
    spec.linux.namespaces = spec.linux.namespaces.filter(({ type }: { type: string }) => type !== "network");
  }
  Deno.writeTextFileSync(join(bundle, "config.json"), JSON.stringify(spec));

  const state = `--root=${join(dir, "state")}`;
  const runc = (...args: string[]): Promise<string> => run(["runc", state, ...args], dir);
  const output = new Deno.Command("runc", { args: [state, "run", id], cwd: bundle, stdin: "null" }).output();
  return {
    output,
    exec: (...command) => runc("exec", id, ...command),
    root: async () => `/proc/${JSON.parse(await runc("state", id)).pid}/root`,
    terminate: () => runc("kill", id, "TERM"),
    async [Symbol.asyncDispose]() {
      await runc("delete", "--force", id);
      await output;
    },
  };
}
