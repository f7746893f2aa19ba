/** Runs the guide to following an image with a real registry, and checks what staging and production run. */
import assert from "node:assert/strict";
import { SECRETS } from "../../shared/api/mod.ts";
import { DockerRegistry, LOGIN } from "../external/services/docker_registry.ts";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, NS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const CLUSTERS = ["staging", "prod"];

Deno.test("guide: follow an image", async () => {
  await using registry = await DockerRegistry.start();
  await using guide = await startGuide("docs/guides/follow-an-image.md", { clusters: CLUSTERS });
  const host = `127.0.0.1:${registry.port}`;
  const images = new Map<string, string>();
  async function push(tag: string): Promise<void> {
    const digest = await registry.push(
      "team/web",
      tag,
      "application/vnd.oci.image.layer.v1.tar",
      new TextEncoder().encode(tag),
    );
    images.set(tag, `${host}/team/web:${tag}@${digest}`);
  }
  async function expectTags(...tags: string[]): Promise<void> {
    const deployments = await Promise.all(CLUSTERS.map((cluster) => guide.read(cluster, DEPLOYMENTS, "web", "web")));
    assert.deepEqual(
      deployments.map(({ spec }) => spec.template.spec.containers[0].image),
      tags.map((tag) => images.get(tag)),
    );
  }
  await push("1.4.0");
  const manifest = deployment("web", { image: `${host}/team/web:dev`, namespace: "web" });
  await guide.system.repository.commit({ "apps/web/web.yaml": manifest.replace("name: c,", "name: web,") });
  guide.replace("registry.example.com", host);
  for (const name of CLUSTERS) guide.replace(`- name: ${name}\n`, `- name: ${name}\n        soak: 1s\n`);
  Object.assign(guide.env, { REGISTRY_USER: LOGIN.username, REGISTRY_PASSWORD: LOGIN.password });
  guide.after("kubectl create secret", async () => {
    const body = { stringData: { "ca.crt": registry.authority.ca } };
    await guide.system.client.patch(SECRETS, { namespace: NS, name: "registry-login" }, { type: "merge", body });
  });
  guide.before("convoy sync", async () => {
    await expectTags("1.4.0", "1.4.0");
    for (const tag of ["1.5.0", "2.0.0"]) await push(tag);
  });
  guide.before(
    "convoy diff",
    () => guide.system.until("web-prod", ({ status }) => !!status?.setPreview?.renderRef, "the preview"),
  );
  guide.expectExit("convoy diff", 1);
  guide.before("staging looks good", () => expectTags("1.5.0", "1.4.0"));
  guide.after("staging looks good", () => expectTags("1.5.0", "1.5.0"));
  await guide.run();
  await expectTags("1.5.0", "1.4.0");
});
