import { type Command, Option } from "commander";
import { CLUSTERS, getClusterRef, getSourceRef, type Release, RELEASES, releaseSpec } from "../../shared/api/mod.ts";
import { equalJson, isObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { hasReason, ignoreNotFound } from "../../shared/kube/client/mod.ts";
import { type ApiConnection, type ConnectOptions, withConnection } from "../common/connect.ts";
import { findMatchingSource, findOnlyCluster } from "../create/existing.ts";
import { buildRelease, buildSource, type NewSource, parseReference, type ReleaseFlags } from "../create/objects.ts";
import { collect } from "../common/flags.ts";
import { addCommand, type CommandHelp } from "../common/help.ts";
import { serializeManifests, UsageError } from "../common/output.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { parseTimeout } from "../wait/poll.ts";
import { waitForRollout } from "../wait/rollout.ts";
import { addConnectOptions, type Print, releasePath } from "./shared.ts";

interface CreateOptions extends ConnectOptions, ReleaseFlags {
  cluster?: string;
  export?: boolean;
  wait?: boolean;
  timeout: string;
}

const CREATE_HELP: CommandHelp = {
  group: "start",
  summary: "Create a Release and its source",
  examples: {
    "Deploy a directory of a Git repository":
      "convoy create release web --git https://git.example.com/team/apps.git --path apps/web",
  },
};

const RELEASE_HELP: CommandHelp = {
  summary: "Create a Release from a Git repository or a chart",
  examples: {
    ...CREATE_HELP.examples,
    "Deploy a chart": "convoy create release cache --chart redis --repo https://charts.example.com -f values.yaml",
    "Print the YAML for a chart in an OCI registry":
      "convoy create release cache --chart oci://registry.example.com/charts/redis --cluster prod --export",
    "Use a Cluster and a source that a Grant shares":
      "convoy create release web --cluster platform/prod --source platform/apps --path apps/web",
  },
};

export function addCreate(program: Command, print: Print, printError: Print): void {
  const create = addCommand(program, "create", CREATE_HELP).description("Create objects without writing YAML.");
  const option = (flags: string, help: string, ...conflicts: string[]): Option =>
    new Option(flags, help).conflicts(conflicts);
  addConnectOptions(addCommand(create, "release", RELEASE_HELP))
    .description(
      "Create a Release, and a GitRepository or HelmRegistry for it unless a matching one exists. " +
        "The command never changes an existing spec, and can be run again; " +
        "with --wait and an existing source, it also syncs the Release, which fetches the newest revision.",
    )
    .argument("<name>", "name of the Release")
    .option("--cluster <name>", "Cluster to deploy to, as NAME or NAMESPACE/NAME (default: the namespace's only one)")
    .addOption(option("--git <url>", "URL of a Git repository", "chart", "source"))
    .addOption(option("--path <dir>", "directory in the Git repository (default: its root)", "chart"))
    .addOption(
      option("--branch <name>", "branch to follow (default: the repository's default branch)", "tag", "commit"),
    )
    .addOption(option("--tag <name>", "Git tag to deploy", "commit"))
    .option("--commit <sha>", "full SHA of the commit to deploy")
    .option("--chart <chart>", "name of a chart in --repo, or oci://HOST/PATH/NAME")
    .addOption(option("--repo <url>", "URL of a chart repository or an OCI registry", "source"))
    .option("--chart-version <range>", "version or range of the chart (default: *, which follows the newest version)")
    .addOption(option("--insecure", "connect to an OCI registry over plain HTTP", "source"))
    .addOption(option("--secret <name>", "Secret with the credentials for the repository", "source"))
    .option("--source <name>", "existing GitRepository, or HelmRegistry with --chart, as NAME or NAMESPACE/NAME")
    .option("-f, --values <file>", "Helm values to store unencrypted in the Release (repeatable)", collect, [])
    .option("--target-namespace <name>", "namespace for objects that do not specify one")
    .option("--create-namespace", "create the target namespace if it does not exist")
    .option("--service-account <name>", "ServiceAccount to impersonate on the target cluster")
    .addOption(option("--export", "print the objects as YAML without contacting a server", "wait"))
    .option("--wait", "wait until the Release is rolled out; exit with code 1 and the cause if it fails")
    .option("--timeout <seconds>", "time limit of --wait, in seconds or as a duration such as 10m", "300")
    .action(async (name: string, options: CreateOptions) => {
      if (!/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/.test(name)) {
        throw new UsageError('Cannot use this name: a Release takes lowercase letters, digits, "-" and "."');
      }
      const timeoutMs = parseTimeout(options.timeout);
      if (options.export) return print(await exportObjects(name, options));
      const source = buildSource(options, undefined);
      await withConnection(options, async (api) => {
        const release = await createObjects(api, name, source, options, print, printError);
        if (!options.wait) return;
        const { status } = await waitForRollout(api.client, release, {
          newest: true,
          alternative: `or run "convoy wait ${name}" to accept the current revision`,
          timeoutMs,
          timeoutMessage: `Release "${name}" was not rolled out`,
          onProgress: (message) => printError(`waiting: ${message}`),
        });
        print(`release "${name}" rolled out\nrevision: ${status!.source!.revision}`);
      });
    });
}

async function exportObjects(name: string, options: CreateOptions): Promise<string> {
  const { namespace, cluster } = options;
  const source = buildSource(options, namespace)?.object;
  if (!cluster) throw new UsageError("Cannot export a Release without --cluster NAME");
  const refs = {
    namespace,
    cluster: parseReference(cluster),
    source: parseReference(source?.metadata.name ?? options.source!),
  };
  return serializeManifests([...(source ? [source] : []), await buildRelease(name, options, refs)], "yaml");
}

/** Checks everything before the first write, so that a rejected Release leaves no source behind. */
async function createObjects(
  api: ApiConnection,
  name: string,
  source: NewSource | undefined,
  options: CreateOptions,
  print: Print,
  printError: Print,
): Promise<Release> {
  const { client, namespace } = api;
  const fieldManager = "convoy-cli";
  const existing = await ignoreNotFound(client.get<Release>(RELEASES, { namespace, name }));
  const reused = source && await findMatchingSource(api, source, existing && getSourceRef(existing).name);
  const release = await buildRelease(name, options, {
    namespace,
    cluster: options.cluster ? parseReference(options.cluster) : existing?.spec.cluster as { name: string } ??
      { name: await findOnlyCluster(api) },
    source: parseReference(reused ?? source?.object.metadata.name ?? options.source!),
  }) as unknown as Release;
  if (existing?.metadata.deletionTimestamp) {
    throw new Error(`Release "${name}" is being deleted; retry when it is gone`);
  }
  if (existing && !equalJson(releaseSpec.parse(release.spec), existing.spec)) {
    const fields = listDifferences(releaseSpec.parse(release.spec) as JsonValue, existing.spec as JsonValue, "spec");
    throw new Error(
      `Release "${name}" already exists with a different spec (${formatNames(fields, 5)}), and was not changed. ` +
        `Correct it with "kubectl edit release ${name} -n ${namespace}", or choose another name`,
    );
  }
  if (!existing) {
    // The Cluster of a Release cannot be corrected later. A user of a shared Cluster may be unable to read it.
    await client.get(CLUSTERS, getClusterRef(release)).catch((error) => {
      if (hasReason(error, "Forbidden")) return;
      if (!hasReason(error, "NotFound")) throw error;
      throw new Error(`Cluster "${options.cluster}" does not exist: correct --cluster, or run "convoy cluster add"`);
    });
    await client.create(RELEASES, release, { fieldManager, dryRun: true });
  }
  if (source) {
    const { resource, object } = source;
    const metadata = { ...object.metadata, namespace };
    if (!reused) await client.create(resource, { ...object, metadata }, { fieldManager });
    print(`${resource.kind.toLowerCase()} "${reused ?? metadata.name}" ${reused ? "reused" : "created"}`);
  }
  const onWarning = (text: string): void => printError(`warning: ${text}`);
  const result = existing ?? await client.create(RELEASES, release, { fieldManager, onWarning });
  print(`release "${name}" ${existing ? "unchanged" : "created"}`);
  if (!options.wait || (source && !reused)) return result;
  // An existing source may not have fetched the newest revision.
  return await client.raw<Release>({ method: "POST", path: `${releasePath(namespace, name)}/sync`, body: {} });
}

/** Returns the paths of the fields that differ. It omits the values, because Helm values can be confidential. */
function listDifferences(a: JsonValue | undefined, b: JsonValue | undefined, path: string): string[] {
  if (!isObject(a) || !isObject(b)) return equalJson(a, b) ? [] : [path];
  return Object.keys({ ...a, ...b }).flatMap((key) => listDifferences(a[key], b[key], `${path}.${key}`));
}
