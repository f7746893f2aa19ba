/** Renders the Helm chart with its default values as a plain manifest. @module */
import { execFileSync } from "node:child_process";
import { pinnedProgram } from "../../tests/external/kube/binaries.ts";
import { ROOT } from "../repository.ts";

const HEADER = `# Generated from deploy/chart by "deno task generate". Do not edit. See docs/operations/installation.md.
#
#   kubectl create namespace convoy-system
#   sed 's|localhost/convoy:dev|YOUR-IMAGE|' deploy/install.yaml | kubectl apply -f -
#
# The Namespace is omitted so that "kubectl delete -f" keeps Convoy's volume and encryption key.
`;

export async function generate(): Promise<string> {
  const args = ["template", "convoy", "deploy/chart", "--namespace=convoy-system"];
  const manifest = execFileSync(await pinnedProgram("helm"), args, { cwd: ROOT, encoding: "utf8" });
  return HEADER + manifest.replace(/^(# Source: .*| *app\.kubernetes\.io\/managed-by: Helm|)\n/gm, "");
}
