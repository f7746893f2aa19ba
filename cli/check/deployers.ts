/**
 * Finds applications that a migration has left undeployed: Argo CD or Flux has stopped deploying them, and Convoy has
 * not started.
 * @module
 */
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import { describeDeployer, lacksDeployer, readDeployer } from "../../shared/api/state/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { hasReason, keyOf } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { listAll } from "../common/list_all.ts";
import type { Finding } from "./finding.ts";

const MAX_LISTED = 5;
const check = "migration";
/**
 * Selects the Releases that Convoy only observes, and whose Argo CD or Flux object is not active, for example because
 * it is suspended or deleted. The API server filters the list, so that it need not return all Releases.
 */
const fieldSelector = "spec.observeOnly=true,status.toolObject.state!=,status.toolObject.state!=Active";

/**
 * Returns failures for the applications that no tool deploys. Adds a warning if Convoy cannot tell whether Argo CD or
 * Flux deploys an application.
 * @param allNamespaces checks all namespaces. If that is forbidden, only the current namespace is checked
 */
export async function checkDeployers(api: ApiConnection, allNamespaces: boolean): Promise<Finding[]> {
  const query = { fieldSelector, ...!allNamespaces && { namespace: api.namespace } };
  const releases = await Array.fromAsync(listAll<Release>(api.client, RELEASES, query)).catch((error) => {
    if (!allNamespaces || !hasReason(error, "Forbidden")) throw error;
  });
  if (!releases) return await checkDeployers(api, false);
  const lacking = releases.filter(lacksDeployer);
  const findings = lacking.slice(0, MAX_LISTED)
    .map((one): Finding => ({ check, result: "failed", message: `${keyOf(one)}: ${describeDeployer(one)}` }));
  if (lacking.length > MAX_LISTED) {
    const fix = `List them with "convoy status ${allNamespaces ? "-A" : `-n ${api.namespace}`} -o wide"`;
    findings.push({ check, result: "failed", message: `and ${lacking.length - MAX_LISTED} more`, fix });
  }
  const [unknown, ...others] = releases.filter((one) => readDeployer(one).type === "Unknown");
  if (unknown) {
    const rest = others.length > 0 ? `. It is also unknown for ${formatCount(others.length, "other application")}` : "";
    findings.push({ check, result: "warning", message: `${keyOf(unknown)}: ${describeDeployer(unknown)}${rest}` });
  }
  return findings;
}
