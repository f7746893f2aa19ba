/** Takes an observe-only Release over from an imitation of Argo CD. @module */
import { type Application, APPLICATIONS } from "../../../../cli/switch/argocd/application.ts";
import { ignoreNotFound, type KubeClient } from "../../../../shared/kube/client/mod.ts";
import { AUTOMATED, CASCADE, create, installKind, LOCAL } from "../../../support/switch/argocd.ts";
import { checkClaims } from "../checks/claims.ts";
import type { App } from "../model/app.ts";
import { TARGET_NAMESPACE } from "../model/fixtures.ts";
import { type Action, onRelease } from "./action.ts";

const REFRESH_MS = 500;

/** The command changes other Releases through Git, an override or an approval, which have actions of their own. */
function canSwitch(app: App): boolean {
  const { observeOnly, isManual } = app.currentSettings;
  return observeOnly && !isManual && !app.has("set") && !app.has("child");
}

async function createApplication(client: KubeClient, name: string): Promise<void> {
  const metadata = { namespace: "default", name };
  if (!await ignoreNotFound(client.list(APPLICATIONS))) await installKind(client, APPLICATIONS);
  if (await ignoreNotFound(client.get(APPLICATIONS, metadata))) return;
  await create(client, APPLICATIONS, { ...metadata, finalizers: [CASCADE] }, {
    spec: { destination: { server: LOCAL }, syncPolicy: { automated: AUTOMATED } },
    status: { resources: [{ kind: "ConfigMap", namespace: TARGET_NAMESPACE, name: `${name}-config` }] },
  });
}

export const SWITCH: Record<string, Action> = {
  switch: onRelease({
    weight: 4,
    group: "observe",
    suits: ({ app }) => canSwitch(app),
    async run(world, release) {
      const { app, name } = release;
      if (!canSwitch(app)) return;
      const { platform } = world;
      const { client } = platform.clusters[release.cluster]!;
      const key = { namespace: "default", name };
      await createApplication(client, name);
      const answerRefresh = (): () => void =>
        platform.clock.after(REFRESH_MS, () => {
          const body = { metadata: { annotations: { "argocd.argoproj.io/refresh": null } } };
          void client.patch(APPLICATIONS, key, { type: "merge", body });
          stop = answerRefresh();
        });
      let stop = answerRefresh();
      let atTakeover: Promise<Application> | undefined;
      const hasTakenOver = (): boolean => world.readRelease(release)?.spec.observeOnly === false;
      const args = ["switch", name, "--namespace", app.namespace, "--yes", "--timeout", "15"];
      const { code } = await world.run(args, () => {
        release.lastRequestStep = world.step;
        app.settings.push({ value: { ...app.currentSettings, observeOnly: false }, step: world.step });
        atTakeover = client.get<Application>(APPLICATIONS, key);
      }, hasTakenOver);
      stop();
      const application = await atTakeover;
      if (application?.spec.syncPolicy?.automated || application?.metadata.finalizers?.includes(CASCADE)) {
        world.report({ rule: "command/switch", message: `${name} took over before Argo CD was stopped`, release });
      }
      if (code !== 0) return;
      world.count("switches");
      const revision = world.readRelease(release)?.status?.source?.revision;
      checkClaims(world, [{ reporter: "switch", release, revision, says: ["applied", "rolledOut"] }]);
    },
  }),
};
