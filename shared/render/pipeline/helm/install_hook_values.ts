/**
 * Finds the generated values, such as certificates, that an upgrade must keep in a chart's install hooks. With
 * `spec.render.argocd`, an upgrade applies the install hooks again, as Argo CD does. If Convoy did not keep these
 * values, each upgrade would overwrite them with new ones.
 *
 * @module
 */
import { X509Certificate } from "node:crypto";
import { isObject, stringifyJson } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { getGroupVersionKind, isInstallOnlyHook, runsToCompletion } from "../annotations/hooks.ts";
import type { GeneratedValue } from "../engine/contract.ts";
import { decodeSecret } from "../secrets/cluster_values.ts";
import { GeneratedTexts } from "./generated_text.ts";
import type { EarlierObject, Sample } from "./keep_generated.ts";
import { selectRenewed } from "./renewed_values.ts";

/**
 * Selects the install-only hooks that an upgrade would overwrite, such as a Secret. It skips Jobs and Pods, and any
 * hook for which `earlier` finds no previous version.
 */
export async function selectUpdatedHooks({ objects }: Sample, earlier: EarlierObject): Promise<Unstructured[]> {
  const hooks: Unstructured[] = [];
  for (const object of objects.filter(isInstallOnlyHook)) {
    if (!runsToCompletion(getGroupVersionKind(object)) && await earlier(object)) hooks.push(object);
  }
  return hooks;
}

/**
 * An upgrade normally renews certificates, times and salted hashes. This function selects those that it must keep,
 * because `hooks` contain them. That includes a value in a hook's manifest that the chart passes to a checksum
 * function.
 *
 * If it selects a certificate, it also selects the private key, the issuing CA and the CA's other certificates.
 * Otherwise a new `caBundle` would not match the kept certificate.
 */
export function selectHookValues(hooks: readonly Unstructured[], { generated, checksums }: Sample): GeneratedValue[] {
  const text = [
    ...hooks.flatMap((hook) => [stringifyJson(hook).replaceAll("\\n", "\n"), ...decodeSecret(hook).values()]),
    ...Object.values(checksums).filter((input) =>
      input.includes("helm.sh/hook") && hooks.some(({ metadata }) => input.includes(metadata.name))
    ),
  ].join("\n");
  const renewed = selectRenewed(generated);
  const selected = new Set(renewed.filter((one) => new GeneratedTexts([one]).split(text).length > 1));
  for (const one of selected) {
    for (const other of renewed) if (dependsOn(one, other) || dependsOn(other, one)) selected.add(other);
  }
  return [...selected];
}

/** Whether the first value is a certificate, and the second is its private key or its issuer's certificate. */
function dependsOn({ value }: GeneratedValue, { value: other }: GeneratedValue): boolean {
  if (!isObject(value)) return false;
  if (!isObject(other)) return value.Key === other;
  try {
    return new X509Certificate(`${value.Cert}`).verify(new X509Certificate(`${other.Cert}`).publicKey);
  } catch {
    return false;
  }
}
