/** Runs the h2spec conformance suite in strict mode against Convoy's API server. */
import assert from "node:assert/strict";
import { goProgram } from "../kube/binaries.ts";
import { canRun, run, startTarget } from "./target.ts";

/** Cases in which nghttp2, the library behind node:http2, differs from h2spec. It has no options to change them. */
const KNOWN_DEVIATIONS = [
  // nghttp2 ignores frames for closed streams.
  "closed: Sends a DATA frame after sending RST_STREAM frame",
  "closed: Sends a HEADERS frame after sending RST_STREAM frame",
  "closed: Sends a DATA frame",
  "closed: Sends a HEADERS frame",
  "Sends stream identifier that is numerically smaller than previous",
  // These cases fail only when the response has already closed the stream before the extra frame arrives.
  "half closed (remote): Sends a DATA frame",
  "half closed (remote): Sends a HEADERS frame",
  `Sends a DATA frame on the stream that is not in "open" or "half-closed (local)" state`,
  // nghttp2 ignores PRIORITY frames, which RFC 9113 deprecates.
  "Sends PRIORITY frame that depend on itself",
  "Sends a PRIORITY frame with 0x0 stream identifier",
  // The server closes the connection where h2spec expects it to stay open.
  "Sends a PING frame with ACK",
  "Sends multiple WINDOW_UPDATE frames increasing the flow control window to above 2^31-1 on a stream",
];

const go = await canRun("go", "version");

Deno.test({
  name: `h2spec: the server passes all cases except known deviations${go ? "" : " (skipped: no go on PATH)"}`,
  ignore: !go,
  async fn() {
    const program = await goProgram("h2spec");
    const target = await startTarget();
    try {
      const [, host, port] = /server: "?https:\/\/([^:"\s]+):(\d+)/.exec(await Deno.readTextFile(target.kubeconfig))!;
      const { out } = await run(program, [host!, port!], {});
      const failures = [...(out.split("Failures:")[1] ?? "").matchAll(/× \d+: (.*)/g)].map((match) => match[1]!);
      assert.deepEqual(failures.filter((name) => !KNOWN_DEVIATIONS.includes(name)), [], out);
      assert.ok(out.includes(`146 tests, ${146 - failures.length} passed, 0 skipped`), out);
    } finally {
      await target.stop();
    }
  },
});
