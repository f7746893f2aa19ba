/** Runs the container of a Deployment in `deploy/tunnel` with this machine's OpenSSH, in place of a kubelet. @module */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { PASSWD } from "../../../scripts/image/config.ts";
import { SECRETS } from "../../../shared/api/mod.ts";
import type { KubeClient, Resource } from "../../../shared/kube/client/mod.ts";
import { CONFIG_MAPS, DEPLOYMENTS } from "../../harness/system.ts";

// deno-lint-ignore no-explicit-any
type Manifest = any;

export interface PodOptions {
  /** A command that enters the pod's network namespace. */
  enter?: string[];
  /** Additional lines of /etc/hosts. */
  hosts?: string;
  /** Values that replace those of the same key in the pod's Secrets. */
  secrets?: Record<string, string>;
}

export class TunnelPod {
  /** The output of all runs of the container. */
  log = "";
  #child: ChildProcess | undefined;
  #restart: ReturnType<typeof setTimeout> | undefined;

  private constructor(private readonly command: string[]) {}

  /** Reads the Deployment, its ConfigMap and its Secrets from the cluster, and starts the container. */
  static async start(client: KubeClient, name: string, parent: string, options: PodOptions = {}): Promise<TunnelPod> {
    const get = (resource: Resource, name: string): Promise<Manifest> =>
      client.get(resource, { namespace: "convoy-tunnel", name });
    const readSecret = async (name: string): Promise<Record<string, string>> =>
      Object.fromEntries(
        Object.entries<string>((await get(SECRETS, name)).data)
          .map(([key, value]) => [key, options.secrets?.[key] ?? atob(value)]),
      );
    const { containers: [container], volumes: [{ projected }], securityContext } =
      (await get(DEPLOYMENTS, name)).spec.template.spec;

    const dir = await Deno.makeTempDir({ dir: parent });
    const volume = join(dir, "volume");
    await Deno.mkdir(volume);
    await Deno.chmod(volume, 0o1777);
    for (const { configMap, secret } of projected.sources) {
      const files = secret ? await readSecret(secret.name) : (await get(CONFIG_MAPS, configMap.name)).data;
      for (const [key, text] of Object.entries<string>(files)) {
        await Deno.writeTextFile(join(volume, key), text, { mode: projected.defaultMode });
        await Deno.chown(join(volume, key), 0, securityContext.fsGroup);
      }
    }
    await Deno.writeTextFile(join(dir, "passwd"), PASSWD, { mode: 0o644 });
    const hosts = await Deno.readTextFile("/etc/hosts") + (options.hosts ?? "");
    await Deno.writeTextFile(join(dir, "hosts"), hosts, { mode: 0o644 });

    let command: string[] = container.command.slice(container.command.indexOf("--") + 1);
    for (const { name, valueFrom: { secretKeyRef } } of container.env ?? []) {
      const value = (await readSecret(secretKeyRef.name))[secretKeyRef.key]!;
      command = command.map((argument) => argument.replace(`$(${name})`, value));
    }
    const script = `
      mount --bind -o ro ${volume} ${container.volumeMounts[0].mountPath}
      for file in passwd hosts; do mount --bind ${dir}/$file /etc/$file; done
      exec setpriv --reuid ${securityContext.runAsUser} --regid ${securityContext.runAsGroup} \\
        --groups ${securityContext.fsGroup} --no-new-privs "$@"`;
    // As in a container, the end of the first process also ends the sessions that sshd has started.
    const unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child"];
    const pod = new TunnelPod([
      ...options.enter ?? [],
      ...unshare,
      "sh",
      "-ec",
      `(${script}) & wait`,
      "sh",
      ...command,
    ]);
    pod.run();
    return pod;
  }

  /** Starts the container, and restarts it whenever it exits. */
  run(): void {
    this.#child = spawn(this.command[0]!, this.command.slice(1), { stdio: ["ignore", "ignore", "pipe"] });
    this.#child.stderr!.on("data", (chunk) => this.log += chunk);
    this.#child.once("close", () => {
      if (this.#child) this.#restart = setTimeout(() => this.run(), 1000);
      this.#child = undefined;
    });
  }

  /** Kills the container, and does not restart it. */
  async kill(): Promise<void> {
    clearTimeout(this.#restart);
    const child = this.#child;
    this.#child = undefined;
    if (child?.kill("SIGKILL")) await once(child, "close");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
