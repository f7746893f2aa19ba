/** Reads the last deployment from the release record that Helm and Flux's helm-controller store. @module */
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { getField, getItems, getString } from "../../base/json_fields/mod.ts";
import { parseHelmManifests, readNewestHelmRelease, TargetReader } from "../../render/pipeline/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { isSameHook } from "./hook_content.ts";
import type { LastDeployment, TakeoverContext } from "./last_deployment.ts";

/**
 * Reads the last deployment from the Secret in which Helm stores the newest revision of the Helm release. Returns
 * undefined unless that revision has the status `deployed`.
 * @param live an object of the application
 * @param storage the namespace of that Secret, if it is not the namespace of the Helm release
 */
export async function readHelmDeployment(
  { release, target }: TakeoverContext,
  { metadata: { annotations = {} } }: Unstructured,
  storage?: string,
): Promise<LastDeployment | undefined> {
  const { helm, targetNamespace } = release.spec.render;
  const name = annotations["meta.helm.sh/release-name"] ?? helm?.releaseName ?? release.metadata.name;
  const namespace = storage || annotations["meta.helm.sh/release-namespace"] || targetNamespace || "default";
  const reader = new TargetReader(release, () => Promise.resolve(target));
  const record = await readNewestHelmRelease(reader, namespace, name);
  if (getField(record, "info", "status") !== "deployed") return undefined;
  const version = Number(getField(record, "version"));
  const description = getString(record, "info", "description");
  const action = version === 1 || description === "Install complete"
    ? "install"
    : /^Rollback to \d+$/.test(description)
    ? "rollback"
    : "upgrade";
  const hooks = getItems(record, "hooks").map((hook) => ({
    manifest: parseHelmManifests(hook.manifest)[0],
    result: getString(hook, "last_run", "phase"),
    isDue: [hook.events].flat().some((event) => event === `pre-${action}` || event === `post-${action}`),
  }));
  // Check the hooks' results too, because `helm upgrade --no-hooks` succeeds without running them.
  if (hooks.some(({ result, isDue }) => result !== "Succeeded" && (isDue || result === "Failed"))) return undefined;
  const locate = (object: Unstructured): string => resolveObjectNamespace(object, release, { namespaced: true });
  // Treat two hook names as equal if they differ only by the next Helm revision number, such as `migrate-3` and
  // `migrate-4`. Some charts put `.Release.Revision` into a Job's name, and Convoy renders the next revision.
  const isSameName = (recorded: string, rendered: string): boolean =>
    [...recorded.matchAll(/\d+/g)].some(({ 0: digits, index }) =>
      digits === `${version}` &&
      rendered === `${recorded.slice(0, index)}${version + 1}${recorded.slice(index + digits.length)}`
    );
  return {
    time: Date.parse(getString(record, "info", "last_deployed")),
    covers: ({ object, phase }) =>
      hooks.some(({ manifest, result }) =>
        manifest && locate(manifest) === locate(object) && isSameHook(manifest, object, isSameName) &&
        (phase !== "Test" || result === "Succeeded")
      ),
  };
}
