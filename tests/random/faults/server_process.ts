/** Runs `convoy run --role=apiserver`, or a server with a deliberate bug, as a child process. @module */
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import type { Credentials } from "./http.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

export interface ServerOptions {
  dataDir: string;
  port: number;
  storage: string;
  /** The number of changes that the server retains for watches. */
  history: number;
  encryptionConfig?: string;
  /** The name of a deliberate server bug from faulty_server.ts. */
  plant?: string;
}

/** An API server process that can be killed and restarted repeatedly. */
export class ServerProcess {
  #child: Deno.ChildProcess | undefined;
  #ended: Promise<unknown> = Promise.resolve();
  /** The last 20,000 characters of the server's stderr. */
  errors = "";
  starts = 0;

  constructor(readonly options: ServerOptions) {}

  /** Starts the server. Resolves to true when it is ready, or to false if it exits first. */
  async start(): Promise<boolean> {
    const { dataDir, port, storage, history, encryptionConfig, plant } = this.options;
    const [program, ...args] = plant
      ? [
        Deno.execPath(),
        "run",
        "-A",
        "--quiet",
        join(ROOT, "tests/random/faults/faulty_server.ts"),
        plant,
        dataDir,
        String(port),
        storage,
        String(history),
      ]
      : [
        ...await bundledConvoy(),
        "run",
        "--role=apiserver",
        `--listen=127.0.0.1:${port}`,
        `--data-dir=${dataDir}`,
        `--storage=${storage}`,
        `--history=${history}`,
        "--metrics-listen=none",
        ...(encryptionConfig ? [`--encryption-provider-config=${encryptionConfig}`] : []),
      ];
    this.starts++;
    const child = new Deno.Command(program!, {
      args,
      cwd: ROOT,
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#child = child;
    const errors = (async () => {
      for await (const chunk of child.stderr.pipeThrough(new TextDecoderStream())) {
        this.errors = (this.errors + chunk).slice(-20_000);
      }
    })().catch(() => {});
    const ready = Promise.withResolvers<boolean>();
    const output = (async () => {
      for await (const chunk of child.stdout.pipeThrough(new TextDecoderStream())) {
        if (chunk.includes('"ready":true')) ready.resolve(true);
      }
      ready.resolve(false);
    })().catch(() => ready.resolve(false));
    this.#ended = Promise.all([child.status, errors, output]);
    return await ready.promise;
  }

  /** Sends the signal and waits for the process to exit. */
  async kill(signal: Deno.Signal = "SIGKILL"): Promise<void> {
    this.signal(signal);
    await this.#ended;
  }

  signal(signal: Deno.Signal): void {
    try {
      this.#child?.kill(signal);
    } catch {
      // The process has already exited.
    }
  }

  get pid(): number {
    return this.#child!.pid;
  }

  /** Reads the administrator's credentials from the kubeconfig that the server wrote. */
  async credentials(): Promise<Credentials> {
    const text = await Deno.readTextFile(join(this.options.dataDir, "kubeconfig"));
    // deno-lint-ignore no-explicit-any
    const config = parseYaml(text, { file: "kubeconfig" }).value as any;
    const decode = (base64: string) => Buffer.from(base64, "base64").toString("utf8");
    return {
      ca: decode(config.clusters[0].cluster["certificate-authority-data"]),
      cert: decode(config.users[0].user["client-certificate-data"]),
      key: decode(config.users[0].user["client-key-data"]),
    };
  }
}
