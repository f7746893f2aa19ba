/** Deletes a stopped Application without a cascade or a delete hook. @module */
import { formatTitle, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import type { Part, Step, SwitchContext } from "../adapter.ts";
import {
  type Application,
  APPLICATIONS,
  hasHarmfulFinalizers,
  isSkipped,
  isStopped,
  readRestore,
} from "./application.ts";
import type { Installation } from "./installation.ts";
import { describeOtherSource, describeSource, findParents, findSet } from "./parents.ts";
import { skip } from "./stop.ts";

export function planRemove(installation: Installation, application: Application, { releases }: SwitchContext): Part {
  const title = formatTitle(application);
  const steps = [remove(installation.client, application)];
  if (application.metadata.deletionTimestamp && readRestore(application)) return { steps };
  if (!isStopped(application)) {
    return { blockers: [`${title} is not stopped. Run "convoy switch ${releases[0]!.release.metadata.name}" first.`] };
  }
  const set = findSet(installation, application);
  const sources = [
    ...findParents(installation, application).filter((parent) => !isStopped(parent)).map(describeSource),
    describeOtherSource(application),
    set && `the generators of ${formatTitle(set)}`,
  ];
  const gitChanges = sources.filter(Boolean).map((source) =>
    `Remove ${title} from ${source}, which would create it again. If Argo CD then does not delete it, or its deletion hangs, run this command again.`
  );
  return { gitChanges, steps };
}

function remove(client: KubeClient, planned: Application): Step {
  const title = formatTitle(planned);
  return {
    description: `Delete ${title}, without a cascade or a delete hook`,
    async advance(signal) {
      const application = await ignoreNotFound(client.get<Application>(APPLICATIONS, planned.metadata, { signal }));
      if (!application) return { done: true };
      const { uid, resourceVersion = "", deletionTimestamp, finalizers } = application.metadata;
      if (uid !== planned.metadata.uid || !isSkipped(application)) {
        return { failed: `Another client has created or resumed ${title}. Remove it where it is defined` };
      }
      if (hasHarmfulFinalizers(application)) await skip(client, application, true);
      else if (deletionTimestamp) return { pending: `it waits for the finalizers ${finalizers?.join(", ")}` };
      // The precondition fails if the controller has restored a finalizer since the read.
      else await ignoreNotFound(client.delete(APPLICATIONS, planned.metadata, { preconditions: { resourceVersion } }));
      return { pending: "the Application still exists" };
    },
  };
}
