/** Finds the settings with which a sync would lose data. After a takeover, self-heal applies every object again. @module */
import { CONFIG_MAPS, type ConfigMap } from "../../../shared/api/mod.ts";
import { formatNames, formatObjectRef } from "../../../shared/base/format/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import {
  createRestMapper,
  formatTitle,
  hasReason,
  ignoreNotFound,
  type KubeClient,
} from "../../../shared/kube/client/mod.ts";
import { listAll } from "../../common/list_all.ts";
import type { SwitchContext } from "../adapter.ts";
import { type Application, SYNC_OPTIONS } from "./application.ts";

/** Returns a blocker for each such setting, in the Application, in `argocd-cm` or on an object. */
export async function listHarmfulOptions(
  client: KubeClient,
  application: Application,
  context: SwitchContext,
): Promise<string[]> {
  const { ignoreDifferences = [], syncPolicy } = application.spec;
  const options = syncPolicy?.syncOptions ?? [];
  const sync = `A sync of ${formatTitle(application)}`;
  const hasSecrets = context.releases.some(({ objects }) => objects.some(({ kind }) => kind === "Secret"));
  const blockers: string[] = [];
  if (
    !options.includes("RespectIgnoreDifferences=true") &&
    (ignoreDifferences.some(({ kind }) => kind === "Secret" || kind === "*") ||
      hasSecrets && await mayIgnoreSecrets(client, application))
  ) {
    blockers.push(
      `${sync} may replace the values of Secrets that the Application or argocd-cm ignores, such as generated passwords. ` +
        "Add RespectIgnoreDifferences=true to its spec.syncPolicy.syncOptions.",
    );
  }
  if (recreates(options)) {
    return [
      ...blockers,
      `${sync} would delete and recreate its objects. Remove Force=true from its spec.syncPolicy.syncOptions.`,
    ];
  }
  const recreated = await listRecreated(options, context);
  if (recreated.length === 0) return blockers;
  const fix = `Remove Force=true and Replace=true from their annotation ${SYNC_OPTIONS}.`;
  return [...blockers, `${sync} would delete and recreate ${formatNames(recreated)}. ${fix}`];
}

function recreates(options: readonly string[]): boolean {
  return options.includes("Replace=true") && options.includes("Force=true");
}

/** The Application need not be in Argo CD's namespace. Settings that cannot be read may ignore anything. */
async function mayIgnoreSecrets(client: KubeClient, { metadata, status }: Application): Promise<boolean> {
  const namespace = status?.controllerNamespace ?? metadata.namespace!;
  try {
    const maps = listAll<ConfigMap>(client, CONFIG_MAPS, { namespace, fieldSelector: "metadata.name=argocd-cm" });
    return (await Array.fromAsync(maps)).flatMap(({ data = {} }) => Object.entries(data)).some(([key, text]) =>
      /^resource\.customizations(\.ignoreDifferences\.(all|.*\*|_?Secret))?$/.test(key) &&
      (key.endsWith("Secret") || /[/.](data|stringData)\b/.test(text))
    );
  } catch (error) {
    if (hasReason(error, "Forbidden")) return true;
    throw error;
  }
}

/** Jobs and Pods are left out, because these options are the usual way to run them again. */
async function listRecreated(inherited: readonly string[], context: SwitchContext): Promise<string[]> {
  const client = await context.connectToTarget();
  const mapper = createRestMapper(client, { clock: context.clock });
  const keys = context.releases.flatMap(({ objects }) => objects).filter(({ kind }) =>
    kind !== "Job" && kind !== "Pod"
  );
  const found: string[] = [];
  await forEachLimit(keys, async (key) => {
    const resource = await mapper.resourceFor(key);
    const live = resource && await ignoreNotFound(client.get(resource, key));
    const own = live?.metadata.annotations?.[SYNC_OPTIONS]?.split(",").map((option) => option.trim()) ?? [];
    if (recreates([...inherited, ...own])) found.push(formatObjectRef(key));
  });
  return found.sort();
}
