/** Names Convoy's equivalent for the commands of kubectl, Helm, Flux and Argo CD. @module */
import { UsageError } from "./output.ts";

const ADVICE = new Map([
  ["app", 'An Argo CD Application is a Release. To list them, run "convoy get releases"'],
  ["apply", 'To create or update objects from a file, run "kubectl apply -f FILE" against the hub'],
  ["describe", 'To show the state of a Release and its cause, run "convoy status NAME"'],
  ["freeze", 'To freeze a cluster, run "convoy pause cluster/NAME --freeze --for DURATION"'],
  ["install", 'To deploy a chart or a Git directory, run "convoy create release"'],
  ["list", 'To list the Releases, run "convoy get releases"'],
  ["ls", 'To list the Releases, run "convoy get releases"'],
  ["promote", 'To let a revision into the next step of a ReleaseSet, run "convoy approve NAME"'],
  ["reconcile", 'To fetch the source and apply it now, run "convoy sync NAME"'],
  ["refresh", 'To fetch the source and apply it now, run "convoy sync NAME"'],
  ["template", 'To print the manifests of a Release or a local folder, run "convoy render"'],
  ["unfreeze", 'To end a freeze, run "convoy unpause cluster/NAME --freeze"'],
  ["uninstall", 'To uninstall a Release, run "convoy delete NAME". To keep its history, run "convoy retire NAME"'],
  ["upgrade", 'To deploy another version, commit it or edit the Release. To follow it, run "convoy wait NAME"'],
]);

/** @throws UsageError if the word is another tool's name for something that Convoy does */
export function rejectForeignVerb(word = ""): void {
  const advice = ADVICE.get(word);
  if (advice) throw new UsageError(`unknown command '${word}'. ${advice}`);
}
