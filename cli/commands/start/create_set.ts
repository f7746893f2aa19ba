/** Implements `convoy create releaseset`. @module */
import { type Command, Option } from "commander";
import {
  type Cluster,
  CLUSTERS,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  HUB_SERVICE_ACCOUNT,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { type ApiConnection, type ConnectOptions, withConnection } from "../../common/connect.ts";
import { collect } from "../../common/flags.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { listAll } from "../../common/list_all.ts";
import { UsageError } from "../../common/output.ts";
import { describeClustersElsewhere } from "../../create/existing.ts";
import { buildSource, type NewObject } from "../../create/objects.ts";
import { agrees, type FileChange, RootDirectory } from "../../pipeline/directory.ts";
import { checkRole, getAdoptable, tryRegistry } from "../../pipeline/hub_checks.ts";
import {
  buildTemplate,
  checkSetFlags,
  DEFAULT_SOAK,
  describeRegistry,
  describeSet,
  locateFiles,
  type SetFlags,
} from "../../pipeline/set_files.ts";
import { openCheckout, selectHub } from "../../pipeline/workspace.ts";
import type { Checkout } from "../../plan/checkout.ts";
import { filterByRemotes } from "../../plan/find_repository.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface CreateSetOptions extends ConnectOptions, SetFlags {
  root?: string;
  dryRun?: boolean;
}

const HELP: CommandHelp = {
  summary: "Write a pipeline for an application into the checkout",
  examples: {
    "Promote a directory from staging to production":
      "convoy create releaseset web --path apps/web --cluster staging,prod",
    "Use one overlay for each cluster":
      "convoy create releaseset web --path 'apps/web/${{ cluster.name }}' --cluster staging,prod",
    "Promote a published chart":
      "convoy create releaseset cache --chart redis --repo https://charts.example.com --cluster staging,prod",
  },
};

export function addCreateSet(create: Command, io: CommandIo): void {
  const collectNames = (text: string, names: string[] = []): string[] => [...names, ...text.split(",")];
  addConnectOptions(addCommand(create, "releaseset", HELP))
    .description(
      "Write a ReleaseSet into the directory that `convoy bootstrap` has set up in this checkout. It has one step for " +
        "each cluster, and every step after the first needs an approval. Nothing is deployed until you push the file. " +
        "The command changes no existing file, and can be run again.",
    )
    .argument("<name>", "name of the ReleaseSet")
    .requiredOption(
      "--cluster <names>",
      "Clusters in the order of promotion; repeatable or comma-separated",
      collectNames,
    )
    .addOption(new Option("--path <dir>", "directory of the application in this checkout").conflicts("chart"))
    .option("--chart <chart>", "name of a chart in --repo, or oci://HOST/PATH/NAME")
    .option("--repo <url>", "URL of a chart repository or an OCI registry")
    .option("--chart-version <range>", "version or range of the chart (default: promote each new stable version)")
    .option("--insecure", "connect to an OCI registry over plain HTTP")
    .option("--secret <name>", "Secret with the credentials for the chart's repository")
    .option("-f, --values <file>", "Helm values file in this checkout (repeatable)", collect, [])
    .option("--decryption-secret <name>", "Secret with the keys for files that SOPS encrypted")
    .option(
      "--target-namespace <name>",
      "namespace for objects that do not specify one (default: the set's name); if several Clusters point to the same cluster, each adds its own name to the namespace",
    )
    .option("--no-create-namespace", "do not create the target namespace")
    .option("--service-account <name>", "ServiceAccount to impersonate on the target clusters")
    .option(
      "--soak <duration>",
      `time for which a cluster must stay healthy before promotion to the next cluster (default: ${DEFAULT_SOAK})`,
    )
    .option(
      "--root <name>",
      "root Release into whose directory the ReleaseSet is written (default: the one that reads this repository)",
    )
    .option("--dry-run", "print the files without writing them or checking the chart's repository")
    .action(async (name: string, options: CreateSetOptions) => {
      if (!/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(name)) {
        throw new UsageError('Cannot use this name: it takes lowercase letters, digits and "-"');
      }
      checkSetFlags(options);
      const checkout = await openCheckout('use "convoy create release"');
      await withConnection(selectHub(checkout, options), io.clock, (api) => writeSet(api, checkout, name, options, io));
    });
}

async function writeSet(
  api: ApiConnection,
  checkout: Checkout,
  name: string,
  options: CreateSetOptions,
  io: CommandIo,
): Promise<void> {
  const root = await findRoot(api, checkout, options.root);
  const { repository, path } = root.spec.source.git!;
  const sourceFlags = { targetNamespace: name, ...options, ...!options.chart && { source: repository } };
  const wanted = buildSource(sourceFlags, undefined)?.object;
  const identities = await mapLimit(
    options.cluster,
    async (one) => (await requireCluster(api, one)).status?.clusterID ?? one,
  );
  const isShared = new Set(identities).size < identities.length;
  const directory = await RootDirectory.read(checkout, path);
  const application = await locateFiles(directory, options, io.printError);
  const registry = wanted && await planRegistry(api, directory, wanted, root);
  const sources = { repository, registry: registry?.object.metadata.name };
  const template = await buildTemplate(name, options, application, sources, isShared);
  if (registry?.text && !options.dryRun) await tryRegistry(api, registry.object.spec);
  const set = await directory.plan(describeSet(name, options, template), api.namespace);
  await getAdoptable(api, RELEASE_SETS, name, root.metadata.name);
  // Users can usually impersonate only the default account.
  if (set.text && root.spec.hub!.serviceAccountName === HUB_SERVICE_ACCOUNT) {
    await checkRole(api, RELEASE_SETS, set.object);
  }

  const files = registry ? [registry, set] : [set];
  await directory.write(files, options.dryRun, io);
  if (options.dryRun) return io.print(files.flatMap(({ text }) => text ?? []).join("---\n").trimEnd());
  if (set.text) {
    io.printError(
      `Next: commit and push. "convoy sync ${root.metadata.name}" then fetches the commit, and "convoy status ${name}" shows the rollout.`,
    );
  }
}

/** Returns the Release that applies a directory of the checkout to the hub. */
async function findRoot({ client, namespace }: ApiConnection, checkout: Checkout, name?: string): Promise<Release> {
  const parents: Release[] = [];
  for await (const release of listAll<Release>(client, RELEASES, { namespace, labelSelector: `!${RELEASE_SET}` })) {
    const { hub, source, render } = release.spec;
    // A following root applies no manifests from the repository.
    if (render.convert) continue;
    if (hub?.scope === "Fleet" && source.git && getSourceRef(release).namespace === namespace) parents.push(release);
  }
  async function isSelected(parent: Release): Promise<boolean> {
    if (name !== undefined) return parent.metadata.name === name;
    const source = await ignoreNotFound(client.get<GitRepository>(GIT_REPOSITORIES, getSourceRef(parent)));
    if (!source) return false;
    if ((await filterByRemotes(checkout, [source])).length > 0) return true;
    // The remote can have another address, such as an SSH alias.
    const directory = await RootDirectory.read(checkout, parent.spec.source.git!.path);
    return getString(directory.find(source.kind, namespace, source.metadata.name)?.object.spec, "url") ===
      source.spec.url;
  }
  const selected = await Promise.all(parents.map(isSelected));
  const roots = parents.filter((_, index) => selected[index]);
  if (roots.length === 1) return roots[0]!;
  const names = formatNames((roots.length > 0 ? roots : parents).map(({ metadata }) => metadata.name), 10);
  if (roots.length > 1) throw new UsageError(`Cannot choose between the root Releases ${names}: pass --root NAME`);
  throw new Error(
    `Cannot find a root Release for this checkout in namespace "${namespace}": run "convoy bootstrap" first` +
      (names ? `, or pass --root with one of ${names}` : ""),
  );
}

async function requireCluster(api: ApiConnection, name: string): Promise<Cluster> {
  const { client, namespace } = api;
  const cluster = !name.includes("/") && await ignoreNotFound(client.get<Cluster>(CLUSTERS, { namespace, name }));
  if (cluster) return cluster;
  const fix = await describeClustersElsewhere(api, name) ?? 'Correct --cluster, or run "convoy cluster add"';
  throw new Error(`Cluster "${name}" does not exist in namespace "${namespace}". ${fix}`);
}

/** Reuses a HelmRegistry of the directory that has the wanted settings. */
async function planRegistry(
  api: ApiConnection,
  directory: RootDirectory,
  wanted: NewObject,
  root: Release,
): Promise<FileChange> {
  const existing = directory.list(HELM_REGISTRIES.kind, api.namespace)
    .find(({ object: { spec } }) => agrees(spec, wanted.spec));
  if (existing) return existing;
  // "convoy create release" gives its own registry the name without a prefix.
  const name = `${root.metadata.name}-${wanted.metadata.name}`;
  await getAdoptable(api, HELM_REGISTRIES, name, root.metadata.name);
  return await directory.plan(describeRegistry({ ...wanted, metadata: { name } }), api.namespace);
}
