/** Checks for each fleet in `CASES` that `convoy status` and the web UI's Fleet page list the same problems. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  API_VERSION,
  CLUSTERS,
  GIT_REPOSITORIES,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { withServer, withTempDir } from "../../support/apiserver/server.ts";
import { FakeClock } from "../../support/base/fake_clock.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { addTenant } from "../../support/ui/fleet.ts";

/**
 * Maps the type of a condition to `STATUS REASON MESSAGE`.
 * Example: `{ Healthy: "False Degraded 1 of 1 object degraded" }`.
 */
type Conditions = Record<string, string>;
type Body = { metadata?: object; spec?: object; status?: object };

const READY = {
  Applied: "True Applied",
  InSync: "True InSync",
  Healthy: "True Healthy",
  RolloutSucceeded: "True Succeeded",
};
const NO_GIT = "Cannot fetch: git.example.com cannot be reached";
const BROKEN_STREAM = "Cluster default/east cannot be reached: Stream closed with error code NGHTTP2_INTERNAL_ERROR";
const SOURCE = { source: { git: { repository: "shop" } } };

const sourceFailed = (revision: number): Conditions => ({
  Applied: `False SourceFailed GitRepository shop: HostUnreachable: ${NO_GIT}; revision v${revision} remains applied`,
});
const degraded = (name: string, cause: string): Conditions => ({
  Healthy: `False Degraded 1 of 1 object degraded: Deployment apps/${name} (${cause})`,
});

/** Creates objects in one namespace, on an API server that runs no controller. */
class Fleet {
  constructor(private readonly client: KubeClient, private readonly namespace: string) {}

  async put(resource: Resource, name: string, conditions: Conditions, { metadata, spec, status }: Body): Promise<void> {
    const header = {
      apiVersion: API_VERSION,
      kind: resource.kind,
      metadata: { namespace: this.namespace, name, ...metadata },
    };
    const created = await this.client.create(resource, { ...header, spec } as KubeObject);
    const all = Object.entries(conditions).map(([type, text]) => {
      const [status, reason, ...words] = text.split(" ");
      const time = { observedGeneration: 1, lastTransitionTime: "2026-01-01T00:00:00Z" };
      return { type, status, reason, message: words.join(" "), ...time };
    });
    const object = { ...created, status: { conditions: all, ...status } };
    await this.client.update(resource, object, { subresource: "status" });
  }

  release(name: string, cluster: string, conditions: Conditions, body: Body = {}): Promise<void> {
    const spec = { ...SOURCE, cluster: { name: cluster }, ...body.spec };
    return this.put(RELEASES, name, { ...READY, ...conditions }, { ...body, spec });
  }

  async releases(count: number, cluster: string, getConditions: (index: number) => Conditions): Promise<void> {
    for (let i = 0; i < count; i++) await this.release(`app${i}`, cluster, getConditions(i));
  }

  cluster(name: string, Reachable: string, spec = {}): Promise<void> {
    return this.put(CLUSTERS, name, { Reachable }, { spec: { kubeconfigSecretRef: { name }, ...spec } });
  }

  repository(Ready: string): Promise<void> {
    const spec = { url: "https://git.example.com/shop.git", ref: { branch: "main" } };
    return this.put(GIT_REPOSITORIES, "shop", { Ready }, { spec });
  }

  observed(name: string, conditions: Conditions): Promise<void> {
    const convertedFrom = { tool: "Flux", kind: "HelmRelease", namespace: "apps", name };
    const observing = { Applied: "Unknown ObserveOnly", RolloutSucceeded: "Unknown ObserveOnly" };
    return this.release(name, "east", { ...observing, ...conditions }, {
      spec: { observeOnly: true, convertedFrom },
      status: { toolObject: { state: "Active", since: "2026-01-01T00:00:00Z" } },
    });
  }
}

interface Case {
  title: string;
  create(fleet: Fleet): Promise<void>;
  /**
   * For each problem in the list: the name of its first object, the number of objects that it groups, and a part of its
   * text.
   */
  expected: [name: string, count: number, text: string][];
  /** The link to follow, and the Releases that the page then lists. */
  link?: [label: string, releases: string[]];
  /**
   * Whether Convoy's controllers count as down in this case, because their heartbeats have expired. They stay down for
   * all later cases.
   */
  isStopped?: true;
}

const CASES: Case[] = [
  {
    title: "300 applications without Git, one of which crashes",
    async create(fleet) {
      await fleet.repository(`False HostUnreachable ${NO_GIT}`);
      await fleet.releases(
        300,
        "east",
        (i) => ({ ...sourceFailed(i), ...i === 7 && degraded("app7", "out of memory") }),
      );
    },
    expected: [["shop", 1, "It affects 300 Releases"], ["app7", 1, "out of memory"]],
  },
  {
    title: "an outage of a repository that the user cannot see",
    create: (fleet) => fleet.releases(3, "east", sourceFailed),
    expected: [["app0", 3, NO_GIT]],
    link: ["and 2 more", ["app0", "app1", "app2"]],
  },
  {
    title: "a paused Cluster",
    async create(fleet) {
      await fleet.cluster("east", "False Suspended", { suspend: true });
      await fleet.releases(
        2,
        "east",
        () => ({ Applied: "Unknown Suspended Cluster east is suspended (spec.suspend)" }),
      );
      await fleet.release("elsewhere", "west", {});
    },
    expected: [["east", 1, "It affects 2 Releases"]],
    link: ["It affects 2 Releases", ["app0", "app1"]],
  },
  {
    title: "an unreachable Cluster",
    async create(fleet) {
      await fleet.cluster("east", `False Unreachable ${BROKEN_STREAM}`);
      await fleet.releases(3, "east", (i) => ({
        ...i > 0 && { Applied: `Unknown ClusterUnreachable ${BROKEN_STREAM}` },
        Healthy: "Unknown ClusterUnreachable The target cluster is unreachable",
      }));
    },
    expected: [["east", 1, "cannot be reached: the connection breaks It affects 3 Releases"]],
  },
  {
    title: "one application that fails for two reasons on three clusters",
    async create(fleet) {
      for (const cluster of ["east", "north"]) {
        await fleet.release(`web-${cluster}`, cluster, degraded("web", "out of memory"));
      }
      await fleet.release("web-west", "west", degraded("web", "cannot pull image web:2"));
    },
    expected: [["web-east", 2, "out of memory"], ["web-west", 1, "cannot pull image"]],
    link: ["and 1 more", ["web-east", "web-north"]],
  },
  {
    title: "two applications that different commits have broken",
    async create(fleet) {
      for (const [name, digit] of [["api", "a"], ["web", "b"]] as const) {
        const commits = [{
          revision: `main@sha1:${digit.repeat(40)}`,
          commit: { author: "Kim", subject: `Break ${name}` },
        }];
        const failures = [{ reason: "RenderFailed", message: "Cannot render: invalid YAML", commits }];
        await fleet.release(name, "east", { Applied: "False RenderFailed Cannot render: invalid YAML" }, {
          status: { failures },
        });
      }
    },
    expected: [["api", 1, 'aaaaaaa "Break api"'], ["web", 1, 'bbbbbbb "Break web"']],
  },
  {
    title: "a set whose Releases fail for different reasons",
    async create(fleet) {
      const causes = { east: "out of memory", north: "out of memory", west: "cannot pull image web:2" };
      const names = Object.keys(causes);
      await fleet.put(RELEASE_SETS, "web", { RolloutSucceeded: "False Failed Failed on 3 clusters" }, {
        spec: { clusters: { names }, template: { spec: SOURCE } },
        status: {
          steps: [{
            step: 1,
            clusters: 3,
            updated: 3,
            state: "Failed",
            reason: "Failed",
            clusterNames: names,
            failedClusters: names,
          }],
          problems: Object.entries(causes).map(([cluster, message]) => ({ cluster, reason: "Degraded", message })),
        },
      });
      for (const [cluster, cause] of Object.entries(causes)) {
        await fleet.release(`web-${cluster}`, cluster, degraded("web", cause), {
          metadata: { labels: { [RELEASE_SET]: "web" } },
        });
      }
    },
    expected: [["web-west", 1, "cannot pull image"], ["web", 1, "out of memory"]],
  },
  {
    title: "applications that Flux deploys and Convoy cannot render, one of which crashes",
    async create(fleet) {
      const unrendered = { Applied: "False RenderFailed Cannot render: the chart uses lookup" };
      await fleet.observed("api", unrendered);
      await fleet.observed("db", {});
      await fleet.observed("web", { ...unrendered, ...degraded("web", "out of memory") });
    },
    expected: [["web", 1, "out of memory"], ["api", 2, "Flux still deploys the objects"]],
  },
  {
    title: "stopped controllers",
    isStopped: true,
    async create(fleet) {
      await fleet.cluster("east", "True Connected");
      await fleet.releases(3, "east", (i) => i === 0 ? { Applied: "False ApplyFailed Forbidden" } : {});
      await fleet.repository(`False HostUnreachable ${NO_GIT}`);
    },
    expected: [["shop", 1, "This is the last result"], ["app0", 3, "controller manager has no recent heartbeat"]],
  },
];

/**
 * Parses the problems that `convoy status` prints, and formats their subjects as the Fleet page does. It skips the
 * `Observed:` entries, which are for applications that match Git, because the page does not list those.
 */
function parseEntries(report: string): { subject: string; text: string }[] {
  return report.split("\n\n").filter((text) => /^(?!Observed)\w+: /.test(text)).map((text) => {
    const [, count, name, first] = /^\w+: (?:(\d+) .*\n +([^,]+)|\w+ (\S+))/.exec(text)!;
    // Remove the kind and namespace. The CLI names a Release that was converted from Argo CD or Flux after the original
    // object, as in `HelmRelease apps/web`.
    return { subject: formatSubject((name ?? first!).replace(/^(HelmRelease )?apps\//, ""), Number(count ?? 1)), text };
  });
}

function formatSubject(name: string, count: number): string {
  return count > 1 ? `${name} and ${count - 1} more` : name;
}

Deno.test("the CLI and the Fleet page list the same problems", (t) => {
  const clock = new FakeClock();
  return withServer({ monitorObserver: true, clock }, (server, as) =>
    withTempDir(async (folder) => {
      const admin = await as("admin", "system:masters");
      const kubeconfig = join(folder, "kubeconfig");
      await Deno.writeTextFile(kubeconfig, await server.adminKubeconfig());
      await using browser = await startBrowser();
      const page = await browser.open(await server.adminKubeconfig());
      const entries = page.getByRole("list", { name: "Needs attention" }).getByRole("listitem");
      const flatten = (text: string): string => text.replace(/\s+/g, " ");

      for (const [index, { title, create, expected, link, isStopped }] of CASES.entries()) {
        await t.step(title, async () => {
          const namespace = `fleet-${index}`;
          await addTenant(admin, namespace, "ann");
          await create(new Fleet(admin, namespace));
          if (isStopped) await clock.advance(120_000);
          await page.goto(new URL(`/ui/?namespace=${namespace}&view=list`, page.url()).href);
          const { out } = await runConvoy(kubeconfig, "status", "-n", namespace);
          const printed = parseEntries(out);
          const subjects = expected.map(([name, count]) => formatSubject(name, count));
          assert.deepEqual(printed.map(({ subject }) => subject), subjects, out);
          for (const [i, [, , text]] of expected.entries()) {
            assert.ok(flatten(printed[i]!.text).includes(text), out);
            await entries.nth(i).filter({ hasText: new RegExp(text.split(" ").map(RegExp.escape).join("\\s*")) })
              .waitFor();
          }
          await entries.nth(expected.length).waitFor({ state: "detached" });
          const shown = await entries.locator(".subject").allInnerTexts();
          assert.deepEqual(shown.map((text) => flatten(text).replace(/^[A-Z]\w+ |apps\/| on east/g, "")), subjects);
          assert.doesNotMatch(out + await page.locator("main").innerText(), /NGHTTP2/);
          if (!link) return;
          await page.getByRole("link", { name: link[0] }).click();
          await page.getByRole("button", { name: /^Problem: / }).waitFor();
          assert.deepEqual(await page.locator("tbody a").allInnerTexts(), link[1]);
          await checkAccessibility(page, `problems-${index}`);
        });
      }

      await t.step("the Clusters page shows no old result as current, and no transport error", async () => {
        await page.goto(new URL("/ui/clusters", page.url()).href);
        await page.getByText("the controller manager has no recent heartbeat").waitFor();
        await page.getByText("Last result: Cluster east cannot be reached: the connection breaks").waitFor();
        assert.doesNotMatch(await page.locator("main").innerText(), /Connected|NGHTTP2/);
      });
    }));
});
