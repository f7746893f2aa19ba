import { type Command, Option } from "commander";
import { type Release, releaseSpec } from "../../../shared/api/mod.ts";
import { equalJson, isObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { type ApiConnection, withConnection } from "../../common/connect.ts";
import { findOnlyCluster } from "../../create/existing.ts";
import { buildRelease, buildSource, type NewSource, type ReleaseFlags } from "../../create/objects.ts";
import { parseReference } from "../../../shared/hub/mod.ts";
import { collect } from "../../common/flags.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { serializeManifests, UsageError } from "../../common/output.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { addChangeOptions, type ChangeOptions } from "../common/change.ts";
import { createRelease, type NewRelease, waitForCreated } from "./create_release.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";
import { addCreateSet } from "./create_set.ts";

interface CreateOptions extends ChangeOptions, ReleaseFlags {
  cluster?: string;
  export?: boolean;
}

const CREATE_HELP: CommandHelp = {
  group: "start",
  summary: "Create a Release, or a pipeline through several clusters",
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

export function addCreate(program: Command, io: CommandIo): void {
  const create = addCommand(program, "create", CREATE_HELP).description("Create objects without writing YAML.");
  const option = (flags: string, help: string, ...conflicts: string[]): Option =>
    new Option(flags, help).conflicts(conflicts);
  const command = addConnectOptions(addCommand(create, "release", RELEASE_HELP))
    .description(
      "Create a Release, and a GitRepository or HelmRegistry for it unless a matching one exists. " +
        "The command can be run again. It changes an existing Release only to correct the source of one that has never rendered anything. " +
        "With --wait and an existing source, it also syncs the Release, which fetches the newest revision.",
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
    .addOption(option("--export", "print the objects as YAML without contacting a server", "wait", "dryRun", "reason"));
  addChangeOptions(command)
    .action(async (name: string, options: CreateOptions) => {
      if (!/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/.test(name)) {
        throw new UsageError('Cannot use this name: a Release takes lowercase letters, digits, "-" and "."');
      }
      if (options.export) return io.print(await exportObjects(name, options));
      const source = buildSource(options, undefined);
      await withConnection(options, io.clock, async (api) => {
        const release = await createRelease(api, describeRelease(api, name, source, options), options, io);
        const alternative = `or run "convoy wait ${name}" to wait for the current revision instead of the newest`;
        if (options.wait) io.print(await waitForCreated(api, release, { ...options, alternative }, io));
      });
    });
  addCreateSet(create, io);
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

function describeRelease(
  api: ApiConnection,
  name: string,
  source: NewSource | undefined,
  options: CreateOptions,
): NewRelease {
  return {
    name,
    source,
    build: async (sourceName, existing) =>
      await buildRelease(name, options, {
        namespace: api.namespace,
        cluster: options.cluster ? parseReference(options.cluster) : existing?.spec.cluster as { name: string } ??
          { name: await findOnlyCluster(api) },
        source: parseReference(sourceName ?? options.source!),
      }) as unknown as Release,
    describeDifferences(existing, release) {
      // Ignore `render.helm.keepGenerated` by giving it the same value in both specs. In Convoy 0.5.0, `convoy create`
      // wrote this field, so a Release from that version would otherwise always differ.
      const [wanted, found] = [release, existing].map(({ spec }) =>
        releaseSpec.parse({ ...spec, render: { ...spec.render, helm: { ...spec.render.helm, keepGenerated: true } } })
      );
      const fields = listDifferences(wanted as JsonValue, found as JsonValue, "spec");
      return fields.length > 0 ? `spec (${formatNames(fields, 5)})` : undefined;
    },
  };
}

/** Returns the paths of the fields that differ. It omits the values, because Helm values can be confidential. */
function listDifferences(a: JsonValue | undefined, b: JsonValue | undefined, path: string): string[] {
  if (!isObject(a) || !isObject(b)) return equalJson(a, b) ? [] : [path];
  return Object.keys({ ...a, ...b }).flatMap((key) => listDifferences(a[key], b[key], `${path}.${key}`));
}
