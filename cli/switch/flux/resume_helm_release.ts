/** Plans the first reconciliation of a HelmRelease after a switch. @module */
import { activeRender } from "../../../shared/api/mod.ts";
import { formatTitle, keyOf } from "../../../shared/kube/client/mod.ts";
import type { Progress } from "../../../shared/relations/mod.ts";
import type { Part, SwitchContext } from "../adapter.ts";
import { type Connection, findCondition, type FluxNode, type FluxObject } from "./objects.ts";
import { requestReconcile } from "./request.ts";
import { toResumed } from "./stop.ts";

const MAX_RELEASE_NAME = 53;
/** The number of characters that helm-controller keeps of a longer name, before it appends a hash. */
const SHORTENED_NAME = 40;

export function planHelmResume(flux: Connection, node: FluxNode, { releases }: SwitchContext): Part {
  const { title } = node;
  // helm-controller compares its spec only with Helm's record, which lacks the rollouts after the takeover.
  const force = releases.some(({ release }) => (release.status?.history?.length ?? 0) > 1);
  const verify = (live: FluxObject): Progress<true> => {
    const { observedGeneration, lastHandledForceAt, lastHandledReconcileAt } = live.status ?? {};
    const ready = findCondition(live, "Ready");
    const isCurrent = observedGeneration === live.metadata.generation &&
      (!force || lastHandledForceAt === lastHandledReconcileAt);
    if (isCurrent && ready?.status === "True") return { done: true };
    const pending = `${title} is not ready (${ready?.reason}: ${ready?.message})`;
    const hasFailed = isCurrent && ["InstallFailed", "UpgradeFailed"].includes(ready?.reason ?? "");
    return hasFailed
      ? { failed: `${pending}. Nothing was rolled back: fix the cause and run --back again` }
      : { pending };
  };
  const generating = releases.filter(({ release }) => force && !activeRender(release.status)?.inputs?.pure);
  return {
    blockers: generating.filter(({ release }) => release.spec.render.helm?.keepGenerated).map(({ release }) =>
      `${title} would replace the generated values that Release ${keyOf(release)} keeps, such as passwords. ` +
      "Supply them as values to both, unless the chart looks them up, and remove spec.render.helm.keepGenerated."
    ),
    notes: generating.length > 0
      ? [`${title} runs an upgrade without hooks, which generates the chart's random values again.`]
      : [],
    steps: [{
      description: `Resume ${title} without hooks, rollback or uninstall, and wait until it is ready`,
      advance: requestReconcile(flux, node, {
        change: (live) => findMove(live) ?? toResumed(live),
        force,
        verify,
      }),
    }],
  };
}

/** helm-controller uninstalls a release whose name or namespaces differ from those in the status. */
export function findMove(object: FluxObject): string | undefined {
  const { metadata, spec, status: { storageNamespace, history: [latest] = [] } = {} } = object;
  if (!storageNamespace || !latest) return undefined;
  const name = spec.releaseName || [spec.targetNamespace, metadata.name].filter(Boolean).join("-");
  const kept = name.length > MAX_RELEASE_NAME ? SHORTENED_NAME : undefined;
  const fields = [
    ["storageNamespace", spec.storageNamespace || metadata.namespace, storageNamespace],
    ["targetNamespace", spec.targetNamespace || metadata.namespace, latest.namespace],
    ["releaseName", name.slice(0, kept), latest.name.slice(0, kept)],
  ];
  const [field, , installed] = fields.find(([, desired, installed]) => desired !== installed) ?? [];
  return field &&
    `helm-controller would uninstall ${
      formatTitle(object)
    }, because spec.${field} has changed: set it to ${installed}.`;
}
