/** Two teams below one root: the sets `cart` and `pay`, each with a kustomization and a namespace of its own. @module */
import assert from "node:assert/strict";
import { CONFIG_MAPS, NOTIFICATIONS, SECRETS } from "../../../shared/api/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound, type Resource } from "../../../shared/kube/client/mod.ts";
import { BROKEN, canary, type Files, installRoot, manifest, notes } from "../reporting/commit_cases.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";

export const inOwnNamespace = (name: string): object => ({
  ...inGit(name),
  render: { targetNamespace: name },
  createNamespace: {},
  timeout: "20s",
});
export const pipeline = (name: string, last: object = {}, spec: object = {}): Files =>
  manifest("ReleaseSet", name, {
    clusters: { names: ["c1", "c2"] },
    template: { spec: { ...inOwnNamespace(name), ...spec } },
    strategy: { ...canary({}, last), onFailure: "Rollback", onChange: "Queue" },
  });
export const object = (name: string, version = "1", kind = "ConfigMap"): string =>
  JSON.stringify({ apiVersion: "v1", kind, metadata: { name, labels: { version } } });
export const folder = (name: string, version: string, ...objects: string[]): Files => ({
  [`${name}/kustomization.yaml`]: "resources: [all.yaml]",
  [`${name}/all.yaml`]: [object("app", version), ...objects].join("\n---\n"),
});

export const APPROVAL = { approval: "Required" };
export const BREAK_PAY = { "pay/kustomization.yaml": "resources: [all.yaml, missing.yaml]" };
export const BREAK_HUB = { "hub/pay.yaml": BROKEN };
const FILES = { ...pipeline("cart"), ...pipeline("pay"), ...folder("cart", "1", object("old")), ...folder("pay", "1") };

export class Shop {
  constructor(readonly fleet: SimulatedFleet) {}

  /** Commits each change, and lets Convoy fetch them together. */
  async push(...changes: Files[]): Promise<string[]> {
    const commits: string[] = [];
    for (const change of changes) commits.push(await this.fleet.commit(change));
    await this.fleet.run(15);
    return commits;
  }

  /** Waits until the object has these versions on c1 and c2, and checks that it keeps them for `seconds`. */
  async expect(path: string, versions: string, seconds = 0, resource: Resource = CONFIG_MAPS): Promise<void> {
    const [namespace, name] = path.split("/") as [string, string];
    const read = async (): Promise<string> => {
      const found = await mapLimit(
        Object.values(this.fleet.platform.clusters),
        ({ client }) => ignoreNotFound(client.get(resource, { namespace, name })),
      );
      return found.map((one) => one?.metadata.labels?.["version"] ?? "-").join(" ");
    };
    await this.fleet.until(read, new RegExp(`^${versions}$`));
    await this.fleet.run(seconds);
    assert.equal(await read(), versions);
  }

  /** Waits until the states of the commit's statuses, without `pending` before a result, are these. */
  expectStatus(commit: string | undefined, states: string): Promise<void> {
    const read = async (): Promise<string> =>
      this.fleet.platform.receiver.requests.filter(({ path }) => path.endsWith(commit!)).map(({ text }) =>
        JSON.parse(text)
      )
        .map(({ state, description }) => `${state}: ${description}\n`).join("");
    return this.fleet.until(read, new RegExp(`^(pending: .*\\n)*(${states}.*\\n)+$`));
  }

  /** Returns the output of a command that must succeed. */
  async run(line: string): Promise<string> {
    const output = await this.fleet.output(line);
    assert.doesNotMatch(output, /^error/m);
    return output;
  }

  /** Has more heads fetched than a GitRepository's status lists, and restarts the controllers, optionally as shards. */
  async age(shards: (number | undefined)[] = [undefined]): Promise<void> {
    for (let i = 0; i < 25; i++) {
      await this.fleet.commit(notes(String(i)));
      await this.fleet.run(5);
    }
    this.fleet.convoy.killProcess("manager");
    for (const shard of shards) this.fleet.convoy.startProcess("manager", {}, shard);
    await this.fleet.run(20);
  }
}

export function testShop(
  title: string,
  files: Files,
  run: (shop: Shop, fleet: SimulatedFleet) => Promise<void>,
  { usesRegistries = false } = {},
): void {
  testFleet(
    title,
    { ...FILES, ...files },
    async (fleet) => {
      await installRoot(fleet);
      await fleet.apply(SECRETS, "github", { stringData: { token: "dummy" } });
      const commitStatus = { source: { name: "apps" }, repository: "shop/apps", apiURL: fleet.platform.receiver.url };
      await fleet.apply(NOTIFICATIONS, "github", {
        spec: { type: "GitHub", commitStatus, secretRef: { name: "github" } },
      });
      await fleet.run(2);
      await run(new Shop(fleet), fleet);
    },
    undefined,
    usesRegistries,
  );
}
