import type { Command } from "commander";

/** Adds the flags that `connectToTarget` reads. */
export function addTargetOptions(command: Command): Command {
  return command
    .option(
      "--target-context <name>",
      "context of your own kubeconfig for the target cluster (default: read it through the hub)",
    )
    .option("--target-kubeconfig <file>", "your own kubeconfig for the target cluster");
}
