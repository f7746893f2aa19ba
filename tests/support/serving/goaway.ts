/** A program that sends GOAWAY frames to idle sessions of one of Convoy's three users of HTTP/2. @module */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { formatKubeconfig } from "../../../apiserver/startup/kubeconfig.ts";
import { generateCertificates } from "../../../apiserver/serving/mod.ts";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { RANGE } from "../../../apiserver/storage/etcd/methods.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { json, startListener } from "./listener.ts";

/** Sends one request and resolves to the peer's session. */
type Exchange = () => Promise<http2.Http2Session>;

/** Responds to every request with an empty gRPC message. */
async function serve(
  server: http2.Http2Server | http2.Http2SecureServer,
  request: (address: string) => Promise<unknown>,
): Promise<Exchange> {
  let session: http2.Http2Session;
  server.on("stream", (stream: http2.ServerHttp2Stream) => {
    session = stream.session!;
    stream.resume().respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).end(Buffer.alloc(5));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return () => request(`127.0.0.1:${(server.address() as AddressInfo).port}`).then(() => session);
}

const SIDES: Record<string, () => Promise<Exchange>> = {
  async listener() {
    const listener = await startListener(() => json({}));
    return async () => {
      const session = listener.h2();
      await once(session.request({ ":path": "/" }).resume(), "close");
      return session;
    };
  },
  async kubernetes() {
    const { server, caPem } = await generateCertificates(["127.0.0.1"], systemClock);
    return serve(http2.createSecureServer({ cert: server.certPem, key: server.keyPem }), async (address) => {
      const kubeconfig = formatKubeconfig({
        server: `https://${address}`,
        caPem,
        user: "test",
        credential: { token: "test" },
      });
      const transport = kubeconfigTransport(kubeconfig, { label: "test" });
      await (await transport.request({ method: "GET", path: "/", headers: {} })).text();
    });
  },
  etcd: () =>
    serve(http2.createServer(), (address) => new EtcdConnection([`http://${address}`]).call(RANGE, {}, 60_000)),
};

const exchange = await SIDES[Deno.args[0]!]!();
for (const code of [http2.constants.NGHTTP2_NO_ERROR, http2.constants.NGHTTP2_INTERNAL_ERROR]) {
  for (let i = 0; i < 3; i++) {
    const session = await exchange();
    await new Promise((resolve) => session.on("error", () => {}).once("close", resolve).goaway(code));
  }
}
console.log("survived");
Deno.exit(0);
