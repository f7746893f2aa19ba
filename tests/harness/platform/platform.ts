/** The surroundings in which a script runs: time, target clusters and sources. @module */
import type { KubeClient, Transport } from "../../../shared/kube/client/mod.ts";
import type { Role } from "../../../shared/role/mod.ts";
import type { RunningApiServer } from "../../../apiserver/mod.ts";
import type { ProcessClock } from "./clock.ts";
import type { CommandResult } from "../run_convoy.ts";
import type { Files } from "../../random/whole/model/fixtures.ts";

/** The path of the Git host's API below the receiver's URL. */
export const GIT_HOST_PATH = "/api/v3";

export interface TargetCluster {
  /** A client that no fault affects. */
  client: KubeClient;
  connect(): Transport;
  /** The content of the Cluster's Secret, with which commands read the cluster. */
  kubeconfig: string;
  /** Makes the pods of these Deployments crash. Only a simulated cluster can. */
  crash?(names: readonly string[]): void;
}

export interface Sources {
  /** The roles that fetch from these sources. */
  roles: readonly Role[];
  /** The specs of the GitRepository, the HelmRegistry and the OCIRegistry. */
  specs: Record<"git" | "chart" | "oci", object>;
  /** Replaces all files of the repository, and returns the commit. */
  commit(files: Files): Promise<string>;
  /** Makes the next `commit` replace the newest one, as a force push does. */
  amendNext?(): void;
  /** Moves `main` to any commit that it has had, as a force push does, and returns its files. */
  reset?(commit: string): Files;
  /** Like `commit`, on a branch that starts at the newest commit of `main`. */
  commitToBranch(branch: string, files: Files): Promise<string>;
  publishChart(name: string, version: string, files: Files): Promise<void>;
  /** Moves the tag `latest`, and returns the digest without its algorithm. */
  pushArtifact(name: string, files: Files): Promise<string>;
  /** Adds a tag, and returns the image as `NAME:TAG@DIGEST`. */
  pushImage(name: string, tag: string): string;
  setDown?(isDown: boolean): void;
  /** Makes the requests for exactly these charts and images fail. */
  setFailing?(names: readonly string[]): void;
  /** The number of fetches that ran without a host limit. */
  unlimitedFetches?: number;
}

export interface Platform extends AsyncDisposable {
  /** The clock of the machine on which Convoy runs. */
  clock: ProcessClock;
  /** The longest time that a change needs to reach a watch. It is 0 if `settle` waits for all work. */
  lagMs: number;
  /** An empty directory. */
  dir: string;
  /** The store of the hub, as for `--storage`. @default "memory" */
  storage?: string;
  clusters: Record<string, TargetCluster>;
  sources: Sources;
  /** Receives the requests of the notifier. In a simulation, `serveCheck` serves the checks of ReleaseSets. */
  receiver: {
    url: string;
    requests: { path: string; text: string }[];
    /** @param cluster the cluster whose service proxy has received the request */
    serveCheck?(url: URL, cluster?: string): Response | undefined;
    /** Serves the requests below `GIT_HOST_PATH` in a simulation. */
    serveGitHost?(request: Request): Promise<Response>;
  };
  /** Returns a function that runs a command against the server. Only a simulation calls `wrap`. */
  connectCli(
    server: RunningApiServer,
    wrap?: (hub: Transport) => Transport,
  ): Promise<(args: readonly string[], answer?: boolean) => Promise<CommandResult>>;
  /** Resolves when all work that is due has been done. */
  settle(): Promise<void>;
  /** Lets time pass, by at most `ms`, and settles. */
  advance(ms: number): Promise<void>;
  /** Tells `settle` that a request or a watch event was handled. */
  noteActivity(): void;
}
