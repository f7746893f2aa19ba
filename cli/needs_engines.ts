/** Predicts from the arguments whether a command will render manifests, before the command's modules load. @module */

/**
 * Guesses whether the command needs the Helm or Kustomize engine, so that the caller can start the engines early. A
 * wrong guess only costs time.
 */
export function needsEngines([command, ...args]: readonly string[]): boolean {
  if (command === "plan") return args.includes("--local");
  return command === "render" && args.some((arg) => exists(`${arg}/Chart.yaml`) || exists(`${arg}/kustomization.yaml`));
}

function exists(path: string): boolean {
  try {
    return Deno.statSync(path).isFile;
  } catch {
    return false;
  }
}
