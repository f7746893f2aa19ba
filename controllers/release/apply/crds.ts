/** Installs the objects in a chart's `crds/`, before its hooks and its other objects. @module */
import { applyObject, findSkipMarker, impersonation, objectKey } from "../../../shared/cluster/apply/mod.ts";
import { hasReason, type Resource, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import {
  definedKind,
  getGroupVersionKind,
  isPrerequisite,
  unmarkPrerequisite,
} from "../../../shared/render/pipeline/mod.ts";
import { Blocked, POLL_MS, Rejected } from "../../../shared/release/common/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import type { Uses } from "../context.ts";
import { contains, FIELD_MANAGER, planInstall } from "../../../shared/release/changes/crds.ts";
import { getItems } from "../../../shared/base/json_fields/mod.ts";
const FAST_POLL_MS = 250;
const SLOW_POLL_MS = 5_000;

type CrdContext = Uses<"release" | "wallTime" | "target" | "events" | "signal" | "rendered" | "objects">;

/** Creates missing CRDs and upgrades existing ones if allowed. Returns `Blocked` until their kinds are served. */
export async function installCrds(ctx: CrdContext, { onlyMissing = false } = {}): Promise<Blocked | undefined> {
  const { release, target, events } = ctx;
  const outdated: string[] = [];
  let waiting: Blocked | undefined;
  for (const manifest of ctx.objects.filter(isPrerequisite).map(unmarkPrerequisite)) {
    if (findSkipMarker(manifest)) continue;
    const title = `${manifest.kind} ${manifest.metadata.name} from crds/`;
    const fail = (cause: string) => new Blocked("ApplyFailed", `Cannot install ${title}: ${cause}`, POLL_MS);
    const resource = await target.resourceFor(getGroupVersionKind(manifest));
    if (!resource) return waiting ?? fail(`the cluster does not serve ${manifest.apiVersion}; use a newer chart`);
    try {
      const { live, isSkipped } = await installObject(ctx, resource, manifest, onlyMissing);
      if (isSkipped && !onlyMissing && !contains(live.spec, manifest.spec)) outdated.push(manifest.metadata.name);
      if (live.metadata.deletionTimestamp) return fail("it is being deleted; check the finalizers of its resources");
      const conflict = findNameConflict(live);
      if (conflict) return fail(ctx.rendered.mask(conflict));
      if (!await isServed(ctx, live)) {
        const age = ctx.wallTime - Date.parse(live.metadata.creationTimestamp ?? "");
        waiting ??= new Blocked(
          "Progressing",
          `Waiting for ${title} to be established`,
          age > POLL_MS ? SLOW_POLL_MS : FAST_POLL_MS,
        );
      }
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      return new Rejected(`Cannot install ${title}: ${ctx.rendered.mask(error.message)}`, error);
    }
  }
  if (waiting) target.invalidateDiscovery();
  else if (outdated.length > 0) {
    const message = `The cluster has a different version of ${formatList(outdated)} than the chart's crds/. ` +
      "Existing CRDs are only updated if spec.render.helm.upgradeCRDs is true and no other Release owns them";
    events.event(release, "Warning", "CRDNotUpgraded", message);
  }
  return waiting;
}

async function installObject(
  ctx: CrdContext,
  resource: Resource,
  manifest: Unstructured,
  onlyMissing: boolean,
): Promise<{ live: Unstructured; isSkipped: boolean }> {
  const { release, target, signal } = ctx;
  const options = { ...impersonation(release), signal };
  const { live, body, step } = await planInstall(ctx, resource, manifest, onlyMissing);
  if (step === "Skip") return { live: live!, isSkipped: true };
  if (step === "Apply") {
    const outcome = await applyObject(target, resource, body, release, options);
    return { live: "object" in outcome ? outcome.object : outcome.live, isSkipped: false };
  }
  const write = { ...options, fieldManager: FIELD_MANAGER };
  if (step === "Upgrade") {
    return { live: await target.client.apply(resource, body, { ...write, force: true }), isSkipped: false };
  }
  try {
    return { live: await target.client.create(resource, body, write), isSkipped: false };
  } catch (error) {
    if (!hasReason(error, "AlreadyExists")) throw error;
    return { live: await target.client.get(resource, objectKey(body), { signal }), isSkipped: true };
  }
}

/** Whether discovery lists all versions of the CRD's kind, which it does once the CRD is established. */
async function isServed({ target }: CrdContext, live: Unstructured): Promise<boolean> {
  const { kind = "", apiVersions = [] } = definedKind(live) ?? {};
  for (const apiVersion of apiVersions) {
    if (!await target.resourceFor(getGroupVersionKind({ ...live, apiVersion, kind }))) return false;
  }
  return true;
}

function findNameConflict({ status }: Unstructured): string | undefined {
  const conditions = getItems(status, "conditions");
  const rejected = conditions.find(({ type, status }) => type === "NamesAccepted" && status === "False");
  return rejected && `its names conflict with another CustomResourceDefinition: ${rejected.message}`;
}
