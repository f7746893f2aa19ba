/** A local server for checks. It follows the documentation of Prometheus' HTTP API, but evaluates no PromQL. @module */

export class CheckEndpoint implements AsyncDisposable {
  readonly requests: { url: URL; headers: Headers }[] = [];
  /** Returns the value of each series of a query at a time in ms since the epoch. */
  values: (query: string, time: number) => Record<string, number> = () => ({ a: 0 });
  /** Whether Prometheus had scraped shortly before a time. The result of `values` does not depend on it. */
  hasData: (time: number) => boolean = () => true;
  /** The clock of Prometheus, in ms since the epoch. */
  now: () => number = () => Date.now();
  /** How long before the current time an instant query is evaluated, as in VictoriaMetrics. */
  latencyOffsetMs = 0;
  /** Answers a request first. An HTTP check needs it. */
  respond: (url: URL) => Response | undefined | Promise<Response | undefined> = () => undefined;

  readonly #server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const url = new URL(request.url);
    this.requests.push({ url, headers: request.headers });
    const response = await this.respond(url);
    return response ?? (url.pathname.endsWith("/api/v1/query") ? this.#queryInstant() : this.#queryRange(url));
  });
  readonly url: string = `http://127.0.0.1:${this.#server.addr.port}`;

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
  }

  #queryInstant(): Response {
    const result = [{ metric: {}, value: [this.now() / 1000, String((this.now() - this.latencyOffsetMs) / 1000)] }];
    return Response.json({ status: "success", data: { resultType: "vector", result } });
  }

  #queryRange({ pathname, searchParams }: URL): Response {
    if (!pathname.endsWith("/api/v1/query_range")) return new Response("404 page not found", { status: 404 });
    const query = searchParams.get("query")!;
    const read = (name: string): number => Number(searchParams.get(name));
    if (!(read("step") > 0 && (read("end") - read("start")) / read("step") <= 11_000)) {
      return Response.json({ status: "error", errorType: "bad_data", error: "invalid range" }, { status: 400 });
    }
    const series = new Map<string, [number, string][]>();
    for (let time = read("start"); time <= read("end"); time += read("step")) {
      const values = !query.startsWith("count(last_over_time(")
        ? this.values(query, time * 1000)
        : this.hasData(time * 1000)
        ? { count: 1 }
        : {};
      for (const [name, value] of Object.entries(values)) {
        if (!series.has(name)) series.set(name, []);
        series.get(name)!.push([time, String(value).replace(/^Infinity/, "+Inf").replace("Infinity", "Inf")]);
      }
    }
    const result = [...series].map(([pod, values]) => ({ metric: { pod }, values }));
    return Response.json({ status: "success", data: { resultType: "matrix", result } });
  }
}
