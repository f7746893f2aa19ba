/** Says why Convoy must not deploy a converted Kustomization or HelmRelease. @module */
import type { SwitchBlocker } from "../../api/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { objectItems } from "../../base/json_fields/mod.ts";
import { INSTALLS_FLUX } from "../flux/controllers.ts";
import { deploys, FLUX_NAMESPACE, type FluxCluster, type FluxNode } from "../flux/objects.ts";
import { getNamespacedName } from "../objects.ts";
import { listLastReleases, readOrigin } from "./assemble.ts";
import { reportCopies } from "./flux_copies.ts";
import type { Following } from "./following.ts";
import { formatNamespaceFlag } from "../../api/state/mod.ts";

const CONSENT = "or accept that with --ignore-restrictions";
const LOCKDOWN = /^--no-(cross-namespace-refs|remote-bases)(=true)?$/;
/** The differences with which a later commit would deploy, run or delete something else than under Flux. */
const WRONG_DEPLOYMENT = new RegExp(
  [
    /^spec\.upgrade\.(preserveValues|disableHooks):/,
    /^spec\.uninstall\.(disableHooks|deletionPropagation):/,
    /^spec\.valuesFrom\S*\.literal:/,
    /^spec\.path: .* will run as hooks/,
    /^metadata\S*: Flux does not update this object/,
  ].map(({ source }) => source).join("|"),
);

/** Adds the blockers that depend on the whole tree. */
export function restrictTakeovers(following: Following, cluster: FluxCluster): void {
  const { report, root: { settings } } = following;
  const switched = new Set(settings.switched?.map(({ object }) => object));
  for (const node of [...cluster.nodes.values()].filter(deploys)) {
    const outcome = report.all.get(node.key);
    const release = outcome?.outputs.find(({ kind }) => kind === "Release");
    if (!outcome || !release) continue;
    const unsupported = outcome.differences.filter((text) => WRONG_DEPLOYMENT.test(text));
    const child = node.children.find(deploys);
    if (child && switched.has(node.key) && !settings.finished) {
      unsupported.push(
        `its folder now has ${child.key}, which Flux cannot create while it is switched: move that to another folder, ` +
          `or run "convoy switch ${release.metadata.name} --back${formatNamespaceFlag({ metadata: following.root })}"`,
      );
    }
    outcome.blockers = [
      ...node.content?.objects.some(installsFlux) ? [INSTALLS_FLUX] : [],
      ...outcome.blockers ?? [],
      ...unsupported.map((message): SwitchBlocker => ({ reason: "Unsupported", message })),
      ...[...listRestrictions(node)].slice(0, 1).map((message): SwitchBlocker => ({ reason: "Restricted", message })),
    ];
    // Flux creates nothing below a Kustomization that is added with `suspend`. What is switched has matched the cluster.
    if (settings.finished && node.isUnconfirmed && !switched.has(node.key)) (release.spec as JsonObject).suspend = true;
  }
  reportCopies(following, cluster);
  if (!settings.finished) reportStalledDependents(following, cluster, switched);
}

/**
 * Reports the Flux objects that may wait forever for a dependency. After `convoy switch` hands a dependency over to
 * Convoy, Flux no longer updates it. A `readyExpr` for it in `dependsOn` may then never become true.
 *
 * If this commit adds the expression, the dependent object fails to convert. If the expression existed before, the
 * object only gets a warning, so that the user can finish an interrupted `convoy switch` of both objects.
 */
function reportStalledDependents(
  { report, root }: Following,
  cluster: FluxCluster,
  switched: ReadonlySet<string>,
): void {
  for (const node of [...cluster.nodes.values()].filter((one) => deploys(one) && !switched.has(one.key))) {
    const leader = objectItems(node.spec.peek("dependsOn")).filter(({ readyExpr }) => readyExpr)
      .map(({ namespace, name }) => `${node.kind} ${namespace || node.namespace}/${name}`)
      .find((key) => switched.has(key));
    const outcome = report.all.get(node.key);
    if (!leader || !outcome || outcome.error !== undefined) continue;
    const name = report.all.get(leader)?.outputs.find(({ kind }) => kind === "Release")?.metadata.name ??
      leader.split(" ")[1];
    const message =
      `its readyExpr reads ${leader}, which is switched and no longer updated, so Flux can wait forever: ` +
      `remove the readyExpr, or run "convoy switch ${name} --back${
        formatNamespaceFlag({ metadata: root })
      }" and switch this object first`;
    const isOlder = listLastReleases(root, node).some((last) =>
      readOrigin(last).differences?.some((text) => /^spec\.dependsOn\S*\.readyExpr:/.test(text))
    );
    if (isOlder) outcome.differences.push(message);
    else report.addFailure(outcome.from, message);
  }
}

/** A Release omits the objects with Flux's label, but not those of the operator. */
function installsFlux(object: JsonObject): boolean {
  const { name } = getNamespacedName(object);
  return object.kind === "Deployment" && name === "flux-operator" ||
    object.kind === "CustomResourceDefinition" && /\.(toolkit\.fluxcd\.io|fluxcd\.controlplane\.io)$/.test(name);
}

/** A Release acts as its own ServiceAccount and verifies its own source, but the root reads its spec without either. */
function* listRestrictions(node: FluxNode): Iterable<string> {
  const { cluster } = node;
  for (let parent = node.parent; parent; parent = parent.parent) {
    const account = findLimitedAccount(parent);
    if (account) {
      yield `the ServiceAccount ${account} of ${parent.key} limits which Flux objects a commit can create, and Convoy ` +
        `would not: leave it with Flux, ${CONSENT}`;
    }
    const { kind, namespace, name } = parent.spec.peek("sourceRef") as JsonObject | undefined ?? {};
    const source = cluster.find(`${kind} ${namespace || parent.namespace}/${name}`);
    if (source?.spec.has("verify")) {
      yield `Flux takes its spec only from what ${source.key} has verified, and the root also reads unsigned commits: ` +
        `set spec.verify on the root's GitRepository and pass --ignore-restrictions, or leave it with Flux`;
    }
  }
  const flag = cluster.flags?.values().find((flag) => LOCKDOWN.test(flag));
  if (flag && findLimitedAccount(node)) {
    yield `Flux's flag ${flag} confines this tenant, and Convoy would not: leave it with Flux, ${CONSENT}`;
  }
}

/** The accounts of Flux's own controllers may do everything. */
function findLimitedAccount({ spec, cluster, kind, namespace }: FluxNode): string | undefined {
  const account = spec.peek("serviceAccountName") || cluster.defaultAccounts.get(kind);
  const isAdmin = namespace === FLUX_NAMESPACE && /^(kustomize|helm)-controller$|^flux-operator$/.test(String(account));
  return account && !isAdmin ? `${namespace}/${account}` : undefined;
}
