import { type Command, Option } from "commander";
import { fromDiskPath, relative, resolve, toDiskPath } from "../../../shared/base/paths/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { describeReadError, readTextFile } from "../../../shared/base/text/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import {
  applyOrder,
  createChartInfo,
  describeHook,
  describeProblem,
  finishObjects,
  type LocatedObject,
  MAX_SOURCE_BYTES,
  prepareRender,
  RenderError,
  renderObjects,
  type RenderProblem,
} from "../../../shared/render/pipeline/mod.ts";
import { AgeIdentities, SopsError } from "../../../shared/render/sops/mod.ts";
import { addMissingDependencies, readRegistries, type Registries } from "../../local/chart_dependencies.ts";
import { takeEngines } from "../../local/command_engines.ts";
import { connect, type ConnectOptions, explainNotFound } from "../../common/connect.ts";
import { DiskFiles } from "../../local/disk_files.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize, serializeManifests, UsageError } from "../../common/output.ts";
import { completeNames } from "../../common/targets.ts";
import { readVariables } from "../../local/variables.ts";
import { checkRenderedObjects } from "../../validate/rendered_objects.ts";
import { resolveRenderCommit } from "../../wait/commit.ts";
import { type CommandIo, KUBECONFIG_HELP, releasePath } from "../common/shared.ts";
import { collect } from "../../common/flags.ts";
import type { ChartInfo } from "../../../shared/masking/mod.ts";

const TYPES = { helm: "Helm", kustomize: "Kustomize", manifests: "Manifests" } as const;

interface RenderOptions extends ConnectOptions {
  type?: keyof typeof TYPES;
  include: string[];
  exclude: string[];
  jsonnet?: boolean;
  values: string[];
  releaseName: string;
  revision?: string;
  kubeVersion?: string;
  apiVersions: string[];
  crds: boolean;
  setVar: string[];
  varsFile: string[];
  allowUnsetVars?: boolean;
  ageKeyFile: string[];
  pgpKeyFile: string[];
  show?: keyof ChartInfo;
  output: string;
}

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Print the manifests of a directory or Release",
  examples: {
    "Render a local chart": "convoy render ./charts/web -f prod.yaml",
    "Print a Release's previous Render": "convoy render release/web --revision previous",
    "Print the effective values of a Release's chart": "convoy render release/web --show values",
  },
};

export function addRender(program: Command, { print, printError, clock }: CommandIo): void {
  const collectList = (text: string, before: string[]) => [...before, ...text.split(",").map((t) => t.trim())];
  completeNames(addCommand(program, "render", HELP))
    .description(
      "Render a local Helm chart, kustomization or directory of manifests without a server. " +
        "The output includes hooks but not chart tests, and uses the image tags in the directory, not tags that a Release selects from a registry. Warnings, such as for invalid Convoy objects, and notes about hooks go to standard error. " +
        "If the argument is not a directory, print the objects applied for the Release of that name, including Secrets.",
    )
    .argument("<dir|release>", "directory or Release name; release/NAME always selects a Release")
    .addOption(new Option("--type <type>", "type of the directory, detected if omitted").choices(Object.keys(TYPES)))
    .option("--include <pattern>", "glob pattern of the plain manifests to read (repeatable)", collect, [])
    .option("--exclude <pattern>", "glob pattern of the plain manifests to skip (repeatable)", collect, [])
    .option("--jsonnet", "evaluate the .jsonnet files among plain manifests")
    .option("-f, --values <file>", "Helm values file (repeatable; later files take precedence)", collect, [])
    .option("--release-name <name>", "value of .Release.Name in a chart", "release-name")
    .option(
      "-n, --namespace <name>",
      'namespace to render a directory for (default: "default"), or namespace of the Release (default: from the context)',
    )
    .option("--kube-version <version>", "value of .Capabilities.KubeVersion in a chart")
    .option(
      "--api-versions <versions>",
      "comma-separated additions to a chart's .Capabilities.APIVersions (repeatable)",
      collectList,
      [],
    )
    .option("--no-crds", "omit the objects in a chart's crds/ directory")
    .option(
      "--set-var <name=value>",
      "value to substitute for ${NAME} in the rendered objects (repeatable)",
      collect,
      [],
    )
    .option(
      "--vars-file <file>",
      "file of variables, as a YAML map or ConfigMap and Secret manifests (repeatable)",
      collect,
      [],
    )
    .option("--allow-unset-vars", "substitute an empty string for unset variables")
    .option("--age-key-file <file>", "file of age identities for decrypting SOPS files (repeatable)", collect, [])
    .option("--pgp-key-file <file>", "armored PGP private key for decrypting SOPS files (repeatable)", collect, [])
    .option(
      "--revision <revision>",
      "Render of the Release to print: applied (last fully applied), previous (the Render before applied), latest (most recent rollout, even if unfinished or failed), next (waiting to roll out), a commit, a version or a Render name (default: applied)",
    )
    .addOption(
      new Option("--show <part>", "part of a chart to print instead of the manifests, with Secret data masked").choices(
        ["values", "notes"],
      ),
    )
    .option("--kubeconfig <file>", KUBECONFIG_HELP)
    .option("--context <name>", "kubeconfig context for reading a Release (default: the current context)")
    .option("-o, --output <format>", "output format: yaml|json", "yaml")
    .action(async (dir: string, options: RenderOptions) => {
      const format = parseFormat(options.output, ["yaml", "json"]);
      const isFolder = !dir.startsWith(RELEASE_PREFIX) && new DiskFiles().isFolder(fromDiskPath(dir));
      const { objects, notes, hooks, chart } = isFolder
        ? await renderDirectory(dir, options, clock)
        : await fetchStoredRender(dir, options, clock);
      for (const note of notes) printError(`warning: ${describeProblem(relativize(note))}`);
      if (chart && options.show === "values") return print(serialize(chart.values, format));
      if (chart && format === "json") return print(serialize({ notes: chart.notes }, format));
      if (chart) return chart.notes.trim() ? print(chart.notes.trimEnd()) : printError("note: the chart has no notes");
      for (const hook of hooks) printError(`note: ${describeProblem(relativize(hook))}`);
      print(serializeManifests(objects, format));
    });
}

/** A kubectl-style prefix that marks the argument as a Release name and not a directory. */
const RELEASE_PREFIX = "release/";

interface RenderOutput {
  objects: Unstructured[];
  notes: readonly RenderProblem[];
  /** Notes about hooks and other objects that are not managed as ordinary objects. */
  hooks: readonly RenderProblem[];
  /** Set with `--show`. */
  chart?: ChartInfo | undefined;
}

async function fetchStoredRender(argument: string, options: RenderOptions, clock: Clock): Promise<RenderOutput> {
  const name = argument.startsWith(RELEASE_PREFIX) ? argument.slice(RELEASE_PREFIX.length) : argument;
  if (name.startsWith("releaseset/")) {
    throw new UsageError(`Cannot render "${argument}": name one of its Releases, which "convoy get releases" lists`);
  }
  if (/[/\\]|^\.*$/.test(name)) {
    throw new UsageError(`Cannot render "${argument}": there is no such folder at ${resolve(argument)}`);
  }
  const { client, namespace } = await connect(options, clock).catch((error) => {
    if (!(error instanceof UsageError)) throw error;
    throw new UsageError(
      `Cannot render "${argument}": there is no such folder, and a Release of that name cannot be read: ${error.message}`,
    );
  });
  try {
    const revision = await resolveRenderCommit(client, { namespace, name }, options.revision);
    const query = revision ? `?ref=${encodeURIComponent(revision)}` : "";
    const path = `${releasePath(namespace, name)}/${options.show ? "values" : "render"}${query}`;
    if (options.show) {
      return { objects: [], notes: [], hooks: [], chart: await client.raw<ChartInfo>({ method: "GET", path }) };
    }
    const { items } = await client.raw<{ items: Unstructured[] }>({ method: "GET", path });
    return { objects: items, notes: [], hooks: [] };
  } catch (error) {
    throw await explainNotFound({ client, namespace }, error);
  } finally {
    client.close();
  }
}

async function renderDirectory(dir: string, options: RenderOptions, clock: Clock): Promise<RenderOutput> {
  const files = new DiskFiles();
  const folder = fromDiskPath(dir);
  const values = await Promise.all(options.values.map(async (name) => ({ name, text: await readValuesFile(name) })));
  const capabilities = {
    ...(options.kubeVersion ? { kubeVersion: options.kubeVersion } : {}),
    ...(options.apiVersions.length > 0 ? { moreApiVersions: options.apiVersions } : {}),
  };
  const { namespace = "default", setVar, varsFile, include, exclude } = options;
  const variables = await readVariables(varsFile, setVar);
  const ageKeys = options.ageKeyFile.length > 0 ? await Promise.all(options.ageKeyFile.map(readAgeKey)) : undefined;
  const pgpKeys = options.pgpKeyFile.length > 0
    ? Object.fromEntries(await Promise.all(options.pgpKeyFile.map(async (file) => [file, await readPgpKey(file)])))
    : undefined;
  const substitute = setVar.length + varsFile.length > 0 ? { substitute: { strict: !options.allowUnsetVars } } : {};
  const engines = takeEngines();
  try {
    const type = options.type ? TYPES[options.type] : "Auto";
    await using chart = await addMissingDependencies(
      files,
      folder,
      { type, include, exclude },
      () => findRegistries(options, clock),
      clock,
    );
    const job = await prepareRender(
      chart.files,
      folder,
      {
        include,
        exclude,
        ...(options.jsonnet ? { jsonnet: {} } : {}),
        type,
        helm: { includeCRDs: options.crds },
        ...substitute,
      },
      {
        releaseName: options.releaseName,
        namespace,
        values,
        variables,
        ageKeys,
        pgpKeys,
        capabilities: () => Promise.resolve(capabilities),
      },
    );
    if ((values.length > 0 || options.show) && job.type !== "Helm") {
      throw new UsageError(`Cannot use ${options.show ? "--show" : "--values"}: "${dir}" is not a Helm chart`);
    }
    const { objects, hooks, notes, outputs } = await renderObjects(job, { engines, limits: { timeoutMs: 120_000 } });
    // This call only validates the objects as a set. They are printed as rendered.
    finishObjects([...objects, ...hooks], { targetNamespace: namespace });
    const mayHaveSecrets = varsFile.length > 0 || ageKeys !== undefined || pgpKeys !== undefined;
    const unwrap = (located: readonly LocatedObject[]) => located.map((p) => p.object);
    return {
      objects: [...(job.type === "Helm" ? applyOrder(unwrap(objects)) : unwrap(objects)), ...unwrap(hooks)],
      chart: options.show && createChartInfo(outputs[0]!, unwrap([...objects, ...hooks]), job),
      notes: [...notes, ...await checkRenderedObjects([...objects, ...hooks], mayHaveSecrets, clock)],
      hooks: [...objects, ...hooks].flatMap(({ object, file, line }): RenderProblem[] => {
        const description = describeHook(object);
        return description
          ? [{ file, line, column: 0, message: `${object.kind} "${object.metadata.name}" ${description}` }]
          : [];
      }),
    };
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
    throw new Error(
      `Cannot render "${dir}":\n${error.problems.map((p) => `  ${describeProblem(relativize(p))}`).join("\n")}`,
    );
  } finally {
    engines.close();
  }
}

/** Rendering a directory needs no server, so HelmRegistries are read only from one that the user selected. */
async function findRegistries(
  { namespace: _, ...options }: RenderOptions,
  clock: Clock,
): Promise<Registries | undefined> {
  if (!options.kubeconfig && !options.context) return undefined;
  const { client, namespace } = await connect(options, clock);
  try {
    return { ...await readRegistries(client, namespace), close: client.close };
  } catch (error) {
    client.close();
    throw error;
  }
}

async function readValuesFile(name: string): Promise<string> {
  try {
    return await readTextFile(name, MAX_SOURCE_BYTES);
  } catch (error) {
    throw new UsageError(`Cannot read the values file "${name}": ${describeReadError(error)}`);
  }
}

async function readPgpKey(file: string): Promise<string> {
  try {
    return await readTextFile(file);
  } catch (error) {
    throw new UsageError(`Cannot use the PGP key "${file}": ${describeReadError(error)}`);
  }
}

async function readAgeKey(file: string): Promise<string> {
  try {
    const text = await readTextFile(file);
    new AgeIdentities([text]);
    return text;
  } catch (error) {
    const cause = error instanceof SopsError ? `it ${error.message}` : describeReadError(error);
    throw new UsageError(`Cannot use the age key "${file}": ${cause}`);
  }
}

/** Makes a problem's file path relative to the working directory. */
function relativize(problem: RenderProblem): RenderProblem {
  const path = toDiskPath(problem.file);
  const isOnDisk = new DiskFiles().file(problem.file) ?? new DiskFiles().isFolder(problem.file);
  return isOnDisk ? { ...problem, file: relative(Deno.cwd(), path) || "." } : problem;
}
