/** Runs Traefik as an ingress controller does: it terminates TLS and forwards to a Service over plain HTTP. @module */
import { join } from "node:path";
import { sendRequest } from "../../../shared/base/net/mod.ts";
import { createTestCa } from "../base/certs.ts";
import { eventually } from "../base/mod.ts";
import { freePort } from "../base/ports.ts";
import { condaBin } from "../programs/conda.ts";

export interface Ingress extends AsyncDisposable {
  url: string;
  ca: string;
}

export async function startIngress(dir: string, backend: string): Promise<Ingress> {
  const authority = await createTestCa();
  const { cert, key } = await authority.server("127.0.0.1");
  const file = join(dir, "traefik-routes.yaml");
  await Deno.writeTextFile(
    file,
    JSON.stringify({
      http: {
        routers: { ui: { rule: "PathPrefix(`/`)", tls: {}, service: "ui" } },
        services: { ui: { loadBalancer: { servers: [{ url: backend }] } } },
      },
      tls: { stores: { default: { defaultCertificate: { certFile: cert, keyFile: key } } } },
    }),
  );
  const program = join(await condaBin("traefik"), "traefik");
  const port = await freePort();
  const process = new Deno.Command(program, {
    args: [
      `--entryPoints.https.address=127.0.0.1:${port}`,
      `--providers.file.filename=${file}`,
      "--global.checkNewVersion=false",
      "--global.sendAnonymousUsage=false",
    ],
    stdout: "null",
  }).spawn();
  async function stop(): Promise<void> {
    process.kill("SIGKILL");
    await process.status;
  }
  const url = `https://127.0.0.1:${port}`;
  const { ca } = authority;
  await eventually(async () => (await sendRequest(url, { ca })).status === 200, { on: "Traefik", timeout: 60_000 })
    .catch((error) => stop().then(() => Promise.reject(error)));
  return { url, ca, [Symbol.asyncDispose]: stop };
}
