/** A root whose children stand for Argo CD's Applications, and a cluster on which the test takes Argo CD's place. @module */
import { CONFIG_MAPS, NOTIFICATIONS, SECRETS } from "../../../shared/api/mod.ts";
import { type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { child, type Files, installRoot } from "../reporting/commit_cases.ts";
import { Shop } from "../teams/shop.ts";

/** The manifest of the Release `NAME.prod`, which observes the folder `NAME`. */
export function converted(name: string, from: object = {}, spec: object = {}): Files {
  const convertedFrom = { tool: "ArgoCD", kind: "Application", namespace: "argocd", name, file: `argo/${name}.yaml` };
  const source = { git: { repository: "apps", path: name } };
  return child(`${name}.prod`, { source, observeOnly: true, convertedFrom: { ...convertedFrom, ...from }, ...spec });
}

export function content(name: string, version: string): Files {
  return { [`${name}/app.yaml`]: versioned(name, version) };
}

/** Applies a ConfigMap to c1, as the other tool would. */
export async function deploy({ platform }: SimulatedFleet, name: string, version: string): Promise<void> {
  const options = { fieldManager: "argocd-controller", force: true };
  await platform.clusters["c1"]!.client.apply(CONFIG_MAPS, JSON.parse(versioned(name, version)), options);
}

/** Starts with `web` and `db` deployed and matching. */
export function testObserved(
  title: string,
  files: Files,
  run: (shop: Shop, fleet: SimulatedFleet) => Promise<void>,
): void {
  const base = { ...converted("web"), ...converted("db"), ...content("web", "1"), ...content("db", "1") };
  testFleet(title, { ...base, ...files }, async (fleet) => {
    await deploy(fleet, "web", "1");
    await deploy(fleet, "db", "1");
    await installRoot(fleet);
    await fleet.apply(SECRETS, "github", { stringData: { token: "dummy" } });
    const commitStatus = { source: { name: "apps" }, repository: "shop/apps", apiURL: fleet.platform.receiver.url };
    const spec = { type: "GitHub", commitStatus, secretRef: { name: "github" } };
    await fleet.apply(NOTIFICATIONS, "github", { spec });
    await fleet.run(15);
    await run(new Shop(fleet), fleet);
  });
}
