/** The processes of Convoy, between an API server and target clusters. Every driver in this folder starts them here. @module */
import type { Transport } from "../../shared/kube/client/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { LogRecorder } from "./log_recorder.ts";
import type { TargetCluster } from "./platform/platform.ts";
import { ConvoyProcess, type ProcessOptions } from "./process.ts";

/** The part of a `Platform` that the processes use. */
export interface Surroundings {
  clock: Clock;
  clusters: Record<string, Pick<TargetCluster, "kubeconfig" | "connect">>;
}

export type LaunchOptions = Omit<ProcessOptions, "name" | "clock" | "logger" | "connect" | "findTarget">;

export class Installation {
  /** The latest process of each name, which may have been killed. */
  readonly processes = new Map<string, ConvoyProcess>();

  /** @param connectHub connects the named process to Convoy's API server */
  constructor(
    private readonly surroundings: Surroundings,
    private readonly connectHub: (process: string) => Transport,
    readonly logs: LogRecorder = new LogRecorder(),
  ) {}

  launch(name: string, options: LaunchOptions): ConvoyProcess {
    const { clock, clusters } = this.surroundings;
    const process = new ConvoyProcess({
      ...options,
      name,
      clock,
      logger: this.logs.logger,
      connect: () => this.connectHub(name),
      findTarget(text) {
        // A test changes the credentials of a cluster by appending a comment.
        const found = Object.entries(clusters).find(([, { kubeconfig }]) => kubeconfig === text.split("\n#")[0]);
        return found && { name: found[0], transport: found[1].connect() };
      },
    });
    this.processes.set(name, process);
    return process;
  }

  killProcess(name: string): void {
    this.processes.get(name)?.die();
  }

  killAll(): void {
    for (const process of this.processes.values()) process.die();
  }
}
