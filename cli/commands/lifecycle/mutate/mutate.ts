/** Implements `convoy mutate`. @module */
import type { Command } from "commander";
import { activeRender, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { isObject } from "../../../../shared/base/json/mod.ts";
import { describeReadError, readTextFile } from "../../../../shared/base/text/mod.ts";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { applyOverridesToAll, MutationError, overridesKey } from "../../../../shared/cluster/apply/mod.ts";
import { hasReason, type StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { compareRenders, explainChanges } from "../../../../shared/release/diff/mod.ts";
import { type ApiConnection, withConnection } from "../../../common/connect.ts";
import { readStoredSide, type Side, toDiffResult } from "../../common/preview/compare.ts";
import { previewOnCluster, printPreview } from "../../common/preview/preview_request.ts";
import { addCommand, type CommandHelp } from "../../../common/help.ts";
import { createImageMutations, parseImageRequest } from "./image_mutations.ts";
import { parseFormat, UsageError } from "../../../common/output.ts";
import { runTargetAction } from "../../../common/target_action.ts";
import { addTargetArguments, parseSelection, type SelectOptions, type Target } from "../../../common/targets.ts";
import { waitForRequest } from "../../../wait/request.ts";
import { addChangeOptions, type ChangeOptions, sendAction, toWaitOptions } from "../../common/change.ts";
import { addOverrideOption } from "../../common/freeze.ts";
import { parseExpiry } from "../../common/requests.ts";
import { addConnectOptions, type CommandIo, releasePath } from "../../common/shared.ts";
import { describeUnreached } from "./unreached.ts";
import { createMask } from "../../../../shared/render/pipeline/mod.ts";
import { unlessThrown } from "../../../../shared/base/errors/mod.ts";

interface Options extends ChangeOptions, SelectOptions {
  output: string;
  filename?: string;
  image?: string[];
  workload?: string;
  for?: string;
  clear?: string | true;
}

/** Returns the body of the PUT request, or undefined for a DELETE request. */
type CreateBody = (render: Side | Error) => object | undefined;

/** A hotfix waits no longer than this for its preview on the cluster. */
const PREVIEW_LIMIT_MS = 5_000;

const HELP: CommandHelp = {
  group: "lifecycle",
  summary: "Patch rendered objects without a commit",
  examples: {
    "Change an image for two hours": "convoy mutate web --image nginx:1.28 --for 2h",
    "Preview an emergency patch": "convoy mutate web -f hotfix.yaml --dry-run",
    "Remove all patches": "convoy mutate web --clear",
  },
};

export function addMutate(program: Command, io: CommandIo): void {
  addOverrideOption(addChangeOptions(addTargetArguments(addConnectOptions(addCommand(program, "mutate", HELP)))))
    .description(
      "Patch a Release's rendered objects without changing the source, with an optional expiry. " +
        "The command prints the resulting diff and stores the mutations.",
    )
    .option("-o, --output <format>", "output format: name|json|yaml; json and yaml omit the diff", "name")
    .option(
      "-f, --filename <file>",
      "YAML or JSON file that replaces all mutations, in the form mutations: [{name, target, strategicMergePatch or mergePatch or jsonPatch, reason, expiresAt}]",
    )
    .option(
      "--image <image>",
      "new image, as CONTAINER=IMAGE, or as IMAGE to update the containers that use the same image repository; other mutations are kept (repeatable)",
      (value: string, all: string[] = []) => [...all, value],
    )
    .option("--workload <name>", "with --image, the only workload to change, as NAME or KIND/NAME")
    .option(
      "--for <duration>",
      "with --image, duration after which the mutation expires, such as 2h (default: no expiry)",
    )
    .option("--clear [name]", "remove the named mutation, or all mutations if no name is given")
    .action(async (args: string[], options: Options) => {
      const createBody = await parseRequest(options, io.clock.now());
      const format = parseFormat(options.output, ["name", "json", "yaml"]);
      const selection = parseSelection(args, options);
      const { clear, dryRun } = options;
      const removed = clear === true ? "has no mutations" : `no longer has the mutation ${clear}`;
      const outcome = clear === undefined ? "has new mutations" : removed;
      await withConnection(options, io.clock, (api) =>
        runTargetAction(api, selection, {
          format,
          io,
          request: (target) => mutate(api, target, createBody, options, format === "name" ? io : { ...io, print() {} }),
          wait: !options.wait
            ? undefined
            : (requested, context) =>
              waitForRequest(api.client, requested, "mutations", toWaitOptions(options, context, io)),
          describe: (_, title) =>
            `${title} ${outcome}${dryRun ? " (dry run)" : options.wait ? " and is rolled out" : ""}`,
        }));
    });
}

async function parseRequest(options: Options, now: number): Promise<CreateBody> {
  const { filename, image, clear, workload, reason } = options;
  if ([filename, image, clear].filter((value) => value !== undefined).length !== 1) {
    throw new UsageError("Cannot change mutations: pass exactly one of --filename, --image and --clear");
  }
  if (!image) {
    const unused = (["workload", "for"] as const).find((flag) => options[flag] !== undefined);
    if (unused) throw new UsageError(`Cannot use --${unused} without --image`);
    const body = filename === undefined ? undefined : await readMutations(filename);
    return () => body;
  }
  const requests = image.map(parseImageRequest);
  const details = { ...(reason && { reason }), ...parseExpiry("mutate", options.for, now) };
  return (render) => {
    if (render instanceof Error) throw render;
    const mutations = createImageMutations(render.objects, requests, workload);
    return { mutations: mutations.map((mutation) => ({ ...mutation, ...details })), keepOthers: true };
  };
}

async function mutate(
  api: ApiConnection,
  { namespace, name }: Target,
  createBody: CreateBody,
  options: Options,
  io: CommandIo,
): Promise<Release> {
  const { clear, dryRun, reason } = options;
  const warn = (text: string): void => io.printError(`warning: release "${name}": ${text}`);
  // A user may be allowed to mutate a Release without being allowed to read it or its Renders.
  const current = await orUnavailable(api.client.get<Release>(RELEASES, { namespace, name }));
  const render = current instanceof Error
    ? current
    : await orUnavailable(readStoredSide(api.client, current, selectRender(current)));
  const body = createBody(render);
  const send = (isDryRun: boolean): Promise<Release> => {
    const request = {
      method: body ? "PUT" as const : "DELETE" as const,
      path: `${releasePath(namespace, name)}/mutations`,
      // With --image, the reason is a field of each mutation.
      query: { name: typeof clear === "string" ? clear : undefined, reason: !options.image && reason || undefined },
      body,
    };
    return sendAction(
      api.client,
      request,
      { ...options, dryRun: isDryRun },
      isDryRun === !!dryRun ? io.printError : undefined,
    );
  };
  const planned = await send(true);
  const names = (release: Release): string[] => (release.spec.mutations ?? []).map((mutation) => mutation.name);
  const dropped = body && !(current instanceof Error) ? names(current).filter((n) => !names(planned).includes(n)) : [];
  if (dropped.length > 0) {
    warn(
      `the file replaces all mutations, which removes ${
        dropped.join(", ")
      }. To keep them, add keepOthers: true to the file`,
    );
  }
  if (render instanceof Error) {
    if (dryRun) throw render;
    warn(`the mutations cannot be previewed or checked: ${render.message}`);
  } else {
    try {
      await preview(api, current as Release, planned, render, dryRun ? undefined : PREVIEW_LIMIT_MS, io, warn);
    } catch (error) {
      // Only a new patch that does not fit is rejected. Nothing else may keep a user from changing mutations.
      if (dryRun || (body && error instanceof MutationError)) throw error;
      warn(`there is no preview: ${(error as Error).message}`);
    }
  }
  // The status must be read first, because storing the mutations resets the rollout's progress.
  const unreached = await describeUnreached(
    api.client,
    current instanceof Error ? undefined : current,
    planned,
    dryRun,
  );
  const result = dryRun ? planned : await send(false);
  if (unreached) io.printError(`warning: release "${name}": ${unreached}`);
  return result;
}

/** Returns the Render that the next apply patches. */
function selectRender({ status }: Release): string {
  return status?.next && (status.observedSince || !activeRender(status)) ? "next" : "latest";
}

/** Prints the effect of the planned mutations. @throws MutationError */
async function preview(
  api: ApiConnection,
  current: Release,
  planned: Release,
  render: Side,
  limitMs: number | undefined,
  io: CommandIo,
  warn: (text: string) => void,
): Promise<void> {
  const now = io.clock.now();
  const { objects, mutations } = applyOverridesToAll(render.objects, planned, now);
  for (const { name, message } of mutations) if (message) warn(`mutation ${name}: ${message}`);
  let result = await previewOnCluster(api, planned, { ...render, replacedMutations: current.spec.mutations }, limitMs);
  if (typeof result === "string") {
    warn(`${result}. Comparing the manifests instead`);
    const before = { ...render, objects: applyIfValid(render.objects, current, now), label: "before" };
    const plain = { ...planned, spec: { ...planned.spec, mutations: [] } };
    const notes = explainChanges(before.objects, objects, { release: plain, ignoreRules: undefined, now });
    const after = { ...render, objects, label: "after" };
    result = toDiffResult(
      planned,
      compareRenders(planned, before, after, { notes }, createMask(planned, [render])),
      "text",
    );
  }
  printPreview(result, io);
  if (result.changedObjects + result.unknown > 0 || overridesKey(current, now) + overridesKey(planned, now) === "") {
    return;
  }
  warn(
    "no object changes. The values are already set, or an autoscaler, an ignore rule or an annotation preserves them",
  );
}

/** The controller applies none of the mutations if one does not fit. */
function applyIfValid(objects: readonly Unstructured[], release: Release, now: number): readonly Unstructured[] {
  return unlessThrown(MutationError, () => applyOverridesToAll(objects, release, now).objects) ?? objects;
}

function orUnavailable<T>(read: Promise<T>): Promise<T | StatusError> {
  return read.catch((error) => {
    if (hasReason(error, "Forbidden", "NotFound", "InternalError")) {
      return error as StatusError;
    }
    throw error;
  });
}

async function readMutations(file: string): Promise<Record<string, unknown>> {
  const text = await readTextFile(file).catch((error) => {
    throw new UsageError(`Cannot read ${file}: ${describeReadError(error)}`);
  });
  const documents = parseDocuments(text, { file });
  const value = documents[0]?.value;
  if (documents.length > 1) {
    throw new UsageError(
      `Cannot use ${file}: it has ${documents.length} documents; combine them into one list of mutations`,
    );
  }
  if (!isObject(value)) throw new UsageError(`Cannot use ${file}: it must contain an object with the key mutations`);
  return value;
}
