/** Reports Argo CD's configuration that is in the input, but is not converted. @module */
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import type { Importer } from "../importer.ts";
import { getGroupKind, getNamespacedName } from "../../../shared/convert/objects.ts";
import { Fields, type Impact } from "../../../shared/convert/fields.ts";
import { SECRET_TYPE_LABEL } from "../../../shared/convert/argocd/secret_data.ts";
import { isSet } from "../../../shared/convert/argocd/values.ts";

const CONFIG_MAPS = new Map<string, [string, Impact]>([
  ["argocd-tls-certs-cm", ["add each certificate as ca.crt to the Secret of its source", "Deployment"]],
  ["argocd-gpg-keys-cm", ["add the keys to the Secret in spec.verify of each GitRepository", "Deployment"]],
  ["argocd-image-updater-config", [
    "set the credentials and URLs of its registries on the OCIRegistries",
    "Deployment",
  ]],
  ["argocd-rbac-cm", ["give users and CI access with RBAC on Convoy's API server", "Minor"]],
  ["argocd-notifications-cm", ["create a Notification for each subscription", "Minor"]],
]);

export const UNREAD_CONFIG_MAPS: readonly string[] = [...CONFIG_MAPS.keys()];

export function reportUnreadObjects({ input, report }: Importer): void {
  for (const item of input.objects) {
    const { object } = item;
    const [advice, impact] = getGroupKind(object) === "/ConfigMap" && CONFIG_MAPS.get(getNamespacedName(object).name) ||
      [];
    if (advice && isSet(new Fields(object), "data")) {
      report.addNote(item, `it is not converted: ${advice}`, undefined, impact);
    } else if (/.Secret$/.test(String(object.kind)) && stringifyJson(object.spec ?? "").includes(SECRET_TYPE_LABEL)) {
      report.addNote(
        item,
        "the repository or cluster Secret that it creates is not in the input: import from the cluster",
      );
    }
  }
}
