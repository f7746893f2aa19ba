/** Flags and helpers shared by several commands. @module */
import { type Command, Option } from "commander";
import { RELEASES, SYSTEM_NAMESPACE } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import type { Confirm } from "../../common/confirm.ts";
import { findKind, parseName } from "../../common/targets.ts";

/** Prints text followed by a newline. */
export type Print = (text: string) => void;

export interface CommandIo {
  print: Print;
  printError: Print;
  /** Set only if a person is at a terminal. */
  confirm?: Confirm | undefined;
  clock: Clock;
}

export const KUBECONFIG_HELP =
  "kubeconfig of Convoy's API server (default: the first of $CONVOY_KUBECONFIG, .convoy/kubeconfig, $KUBECONFIG, ~/.kube/config)";

export function addConnectOptions(command: Command): Command {
  return command
    .option("--kubeconfig <file>", KUBECONFIG_HELP)
    .option("--context <name>", "kubeconfig context to use (default: the current context)")
    .option("-n, --namespace <name>", "namespace to use (default: the context's namespace)");
}

export function createSystemNamespaceOption(): Option {
  const description = `namespace of Convoy's Leases (default: the APIService's, or ${SYSTEM_NAMESPACE})`;
  return new Option("--system-namespace <name>", description);
}

export function releasePath(namespace: string, name: string): string {
  const { group, version } = RELEASES;
  return `/apis/${group}/${version}/namespaces/${encodeURIComponent(namespace)}/releases/${encodeURIComponent(name)}`;
}

/** Returns a parser for an argument that is NAME or, as in kubectl, KIND/NAME. */
export function createNameParser(kind: "Release" | "ReleaseSet"): (argument: string) => string {
  return (argument) => parseName(argument, [findKind(kind)!]).name;
}
