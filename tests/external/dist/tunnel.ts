/** Runs the commands and settings of `deploy/tunnel` in the image, which has no shell and few libraries. @module */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { startContainer } from "./container.ts";

// deno-lint-ignore no-explicit-any
type Manifest = any;

/** Writes the ConfigMap of one end to `volume`, and returns the command of its container. */
function unpackManifests(end: string, volume: string): string[] {
  const text = readFileSync(join(ROOT, `deploy/tunnel/${end}.yaml`), "utf8");
  const objects: Manifest[] = parseDocuments(text).map(({ value }) => value);
  const { data } = objects.find(({ kind }) => kind === "ConfigMap");
  for (const [name, content] of Object.entries<string>(data)) writeFileSync(join(volume, name), content);
  return objects.find(({ kind }) => kind === "Deployment").spec.template.spec.containers[0].command;
}

/** Connects the client to the server in one container, which has only a loopback interface. */
export async function testTunnel(dir: string): Promise<void> {
  const volume = await Deno.makeTempDir({ dir });
  const createKey = async (name: string): Promise<string> => {
    await run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", name], volume);
    return readFileSync(join(volume, `${name}.pub`), "utf8");
  };
  writeFileSync(join(volume, "known_hosts"), `hub ${await createKey("host_key")}`);
  writeFileSync(
    join(volume, "authorized_keys"),
    `restrict,port-forwarding,permitlisten="10001" ${await createKey("key")}`,
  );
  const entrypoint = unpackManifests("server", volume);
  const client = unpackManifests("client", volume).slice(2)
    .map((argument) => argument.replace("$(PORT)", "10001").replace("$(HUB)", "127.0.0.1:2222"));
  await run(["chgrp", "-R", "65532", "."], volume);
  await run(["chmod", "-R", "ug=rX", "."], volume);

  await using container = startContainer(dir, [], { entrypoint, volumes: { "/etc/ssh": volume } });
  const root = await eventually(container.root, { timeout: 60_000, every: 100 });
  // With -f, ssh returns when the server has opened the port.
  await eventually(() => container.exec(...client, "-f").then(() => true), { timeout: 60_000, every: 100 });
  // Port 10001 is listening on all interfaces.
  assert.match(await run(["cat", `${root}/proc/1/net/tcp`], dir), /00000000:2711 00000000:0000 0A/);
}
