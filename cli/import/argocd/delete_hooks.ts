/** Warns about what Argo CD runs and deletes when an Application is removed after its takeover. @module */
import type { Conversion } from "../../../shared/convert/conversion.ts";
import { HOOK_FINALIZER } from "../../../shared/convert/argocd/kinds.ts";
import type { LocalFolders } from "./local_folders.ts";

const HOOK = /(helm\.sh|argocd\.argoproj\.io)\/hook["']?\s*:.*\b(pre|post)-?delete/i;
const ADVICE = "Use convoy switch instead of deleting it";

/**
 * Reports the delete hooks of an Application or ApplicationSet.
 * @param paths the local copy of each source path, or undefined if there is none
 */
export function reportDeleteHooks(
  conversion: Conversion,
  paths: readonly (string | undefined)[],
  folders: LocalFolders,
): void {
  const finalizers = [conversion.fields.peek("metadata.finalizers") ?? []].flat();
  const isLocal = (path: string | undefined): path is string => path !== undefined;
  if (
    finalizers.some((name) => HOOK_FINALIZER.test(String(name))) ||
    paths.filter(isLocal).some((path) => folders.contains(path, HOOK))
  ) {
    conversion.note(
      `it has delete hooks, which Argo CD runs against the live application even without a cascade. ${ADVICE}`,
      "DataLoss",
    );
  } else if (
    !conversion.fields.has("status.sync") && paths.some((path) => !isLocal(path) || folders.hasRemoteParts(path))
  ) {
    conversion.note(`it may have delete hooks in a chart or source that is not in the input. ${ADVICE}`, "DataLoss");
  }
}
