/**
 * Finds the generated values of Helm install hooks that an upgrade must keep. Under Argo CD's rules, an upgrade applies
 * the install hooks again, which would otherwise replace values such as their certificates.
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

/** Selects the install hooks that are updated in place and have an earlier version. */
export async function selectUpdatedHooks({ objects }: Sample, earlier: EarlierObject): Promise<Unstructured[]> {
  const hooks: Unstructured[] = [];
  for (const object of objects.filter(isInstallOnlyHook)) {
    if (!runsToCompletion(getGroupVersionKind(object)) && await earlier(object)) hooks.push(object);
  }
  return hooks;
}

/**
 * Selects the generated values that an upgrade would normally renew, but that appear in the hooks or in the input of
 * their checksums. It also selects the other certificates of the same certificate authority, because a renewed
 * `caBundle` would not match a certificate that is kept.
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
