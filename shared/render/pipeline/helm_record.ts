/**
 * Compares a rendered chart with the release record that Helm stores on the cluster, for a chart that was deployed by
 * Helm or Flux and not by Convoy.
 * @module
 */
import { unlessThrown } from "../../base/errors/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { canonicalJson, equalJson, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { getField, getString } from "../../base/json_fields/mod.ts";
import { parseYaml, YamlError } from "../../base/yaml/mod.ts";
import { formatTitle, type Unstructured } from "../../kube/client/mod.ts";
import { mergePatch } from "../../kube/patch/mod.ts";
import { isSecret } from "../../masking/mod.ts";
import { selectManagedObjects } from "./annotations/hooks.ts";
import type { ChartJob } from "./job/job.ts";
import { secretData } from "./secrets/secret_data.ts";
import { type Installation, parseHelmManifests } from "./helm/application.ts";
import { createCounterpartFinder } from "./helm/keep_generated.ts";
import type { JobRenderer } from "./job_renderer.ts";

/**
 * Whether the job's Helm values differ from those in Helm's release record. Comparing the rendered objects is not
 * enough: Convoy can reuse a deployed `bcrypt` hash, so the objects can be equal although the password has changed.
 */
export function hasOtherValues(record: JsonObject | undefined, { job, settings }: ChartJob): boolean {
  if (!record?.config) return false;
  const values = job.values.reduce<JsonValue>(
    (all, { text }) => mergePatch(all, unlessThrown(YamlError, () => parseYaml(text).value) ?? {}),
    {},
  );
  // Flux merges values files into the chart, so the record lacks their values. If the Release has such files, compare
  // only the values that the record has.
  return !equalJson(values, mergePatch(settings.helm?.valuesFiles?.length ? values : {}, record.config));
}

/**
 * Selects `.Release.Revision` for a chart that Helm has installed, when Convoy observes it or takes it over. It renders
 * the chart with Helm's current revision number, and compares the objects with Helm's record.
 * - If it cannot compare them, it selects `upgrade`, the next number.
 * - If they are equal and Helm's status is `deployed`, it selects the current number.
 * - Otherwise, a Release that deploys gets `upgrade`, and one that only observes gets the current number.
 *
 * An observing Release also gets `upgrade` if a changed object has the number in its name, such as the Job `migrate-7`.
 * Helm would never update that Job, but would create `migrate-8`.
 */
export async function selectRevision(
  renderer: JobRenderer,
  { installed: { revision, record }, upgrade, isObserving }: {
    installed: Installation;
    upgrade: number;
    isObserving: boolean;
  },
): Promise<{ revision: number; note?: string }> {
  const rendered = record && renderer.isPerRollout && await renderer.tryRender(revision);
  if (!rendered) return { revision: upgrade };
  const objects = selectManagedObjects(rendered.objects);
  const recorded = listContents(selectManagedObjects(parseHelmManifests(record.manifest)));
  const isDeployed = getString(record, "info", "status") === "deployed";
  if (isDeployed && recorded.symmetricDifference(listContents(objects)).size === 0) return { revision };
  if (!isObserving) return { revision: upgrade };
  const upgraded = selectManagedObjects((await renderer.tryRender(upgrade))?.objects ?? objects);
  const [findDeployed, findUpgraded] = [createCounterpartFinder(objects), createCounterpartFinder(upgraded)];
  if (!listContents(objects.filter((one) => !findUpgraded(one))).isSubsetOf(recorded)) return { revision: upgrade };
  const changed = upgraded.filter((one) => !equalJson(one, findDeployed(one))).map(formatTitle);
  if (changed.length === 0) return { revision };
  const effect = `creates or changes ${formatNames(changed, 3)}`;
  return { revision, note: `a takeover now would render the chart with .Release.Revision ${upgrade}, which ${effect}` };
}

export function isNewerThan(record: JsonObject, time: string | undefined): boolean {
  return Date.parse(`${getField(record, "info", "last_deployed")}`) > Date.parse(time ?? "");
}

function listContents(objects: readonly Unstructured[]): Set<string> {
  return new Set(
    objects.map((object) => {
      const content = isSecret(object) ? { data: Object.fromEntries(secretData(object)) } : object;
      return canonicalJson({ ...content, metadata: { name: object.metadata.name } });
    }),
  );
}
