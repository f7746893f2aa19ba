/** Runs Convoy's server and CLI commands as processes that the soak test can kill. @module */
import { join } from "node:path";
import { type MeasuredProcess, startMeasured } from "../../../../scripts/bench/convoy_process.ts";
import { createKubeClient, type KubeClient, kubeconfigFileTransport } from "../../../../shared/kube/client/mod.ts";
import { runConvoy } from "../../../harness/run_convoy.ts";
import { freePort } from "../../../support/base/ports.ts";
import { bundledConvoy } from "../../../support/programs/convoy.ts";

export interface Result {
  code: number;
  output: string;
}

export class Convoy implements AsyncDisposable {
  /** Increases when the server is killed, and again when it is ready. It is odd while the server is down. */
  epoch = 0;
  #restart = Promise.resolve();

  private constructor(
    readonly client: KubeClient,
    readonly kubeconfig: string,
    private server: MeasuredProcess,
    private readonly command: string[],
  ) {}

  static async start(dir: string): Promise<Convoy> {
    const command = [
      ...await bundledConvoy(),
      ...["run", "--role=all", `--listen=127.0.0.1:${await freePort()}`, `--data-dir=${join(dir, "convoy")}`],
      "--log-level=error",
    ];
    const server = await startMeasured(command);
    const kubeconfig = join(dir, "convoy.kubeconfig");
    await Deno.copyFile(server.ready["kubeconfig"] as string, kubeconfig);
    return new Convoy(createKubeClient(await kubeconfigFileTransport(kubeconfig)), kubeconfig, server, command);
  }

  /** Sends SIGKILL, and starts the server again with its data and its address. */
  kill(): void {
    this.#restart = this.#restart.then(async () => {
      this.epoch++;
      Deno.kill(this.server.pid, "SIGKILL");
      await this.server.stop();
      this.server = await startMeasured(this.command);
      this.epoch++;
    });
  }

  /** Waits for the end of a restart. */
  untilReady(): Promise<void> {
    return this.#restart;
  }

  /** Runs a command in this process, which costs far less CPU time than starting one. */
  async run(args: string[]): Promise<Result> {
    const { code, out, err } = await runConvoy(this.kubeconfig, ...args);
    return { code, output: `${err}\n${out}`.trim() };
  }

  /**
   * Runs a command in a process of its own.
   * @param onOutput gets all standard error so far, whenever that grows
   */
  async spawn(args: string[], onOutput: (text: string, child: Deno.ChildProcess) => void): Promise<Result> {
    const [program, ...leading] = await bundledConvoy();
    const child = new Deno.Command(program!, {
      args: [...leading, ...args, "--kubeconfig", this.kubeconfig],
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const out = new Response(child.stdout).text();
    let err = "";
    for await (const text of child.stderr.pipeThrough(new TextDecoderStream())) {
      err += text;
      onOutput(err, child);
    }
    return { code: (await child.status).code, output: `${err}${await out}`.trim() };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.#restart;
    await this.server.stop();
  }
}
