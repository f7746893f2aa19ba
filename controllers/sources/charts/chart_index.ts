/** Downloads and caches chart repository indexes. Only the entries of requested charts are retained. @module */
import { LRUCache } from "lru-cache";
import { type HttpClient, requireOk, streamBody } from "../registry/mod.ts";
import { isObject } from "../../../shared/base/json/mod.ts";
import { parseVersion } from "../../../shared/base/semver/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { type ChartVersion, parseIndexEntry } from "./chart_versions.ts";
import { scanIndex } from "./index_scan.ts";

/** Maximum size of a decompressed index. */
const MAX_BYTES = 100 * 2 ** 20;
/** How long a cached index is used without revalidation, so that consecutive reconciles share one request. */
const FRESH_MS = 30_000;
/** Maximum number of invalid entries that are reported individually per index. */
const MAX_WARNINGS = 10;

interface CachedIndex {
  validatedAt: number;
  /** The `If-None-Match` or `If-Modified-Since` header for the next request. */
  validators: Record<string, string>;
  charts: Map<string, ChartVersion[]>;
}

interface IndexRequest {
  http: HttpClient;
  url: URL;
  authorization: string | undefined;
  signal: AbortSignal;
  /** Revalidates the index even if the cached copy is still fresh. */
  refresh?: boolean | undefined;
  /** Reports index entries that are skipped because they are invalid. */
  warn(message: string): void;
}

export class ChartIndexes {
  readonly #cache = new LRUCache<string, CachedIndex>({ max: 1000 });

  /** @param freshMs Age at which a cached index is revalidated. */
  constructor(private readonly clock: Clock, private readonly freshMs = FRESH_MS) {}

  /**
   * Returns the versions of the named charts, in index order.
   * @param id Cache key, which must change when the registry's spec changes.
   * @throws SourceFailure
   */
  async get(
    id: string,
    chartNames: readonly string[],
    request: IndexRequest,
  ): Promise<ReadonlyMap<string, ChartVersion[]>> {
    const cached = this.#cache.get(id);
    const hasAllCharts = cached !== undefined && chartNames.every((name) => cached.charts.has(name));
    const now = this.clock.monotonic();
    if (hasAllCharts && !request.refresh && now - cached.validatedAt < this.freshMs) return cached.charts;
    const { http, url, authorization, signal } = request;
    const headers = { ...(hasAllCharts ? cached.validators : {}) };
    if (request.refresh) {
      // The index may have changed within the second of its Last-Modified time, and a proxy may have cached it.
      delete headers["if-modified-since"];
      headers["cache-control"] = "no-cache";
    }
    const response = await http.send(url, { headers, authorization, signal });
    if (response.status === 304 && hasAllCharts) {
      await response.body?.cancel();
      cached.validatedAt = now;
      return cached.charts;
    }
    await requireOk(response, "index.yaml");
    const charts = await readIndex(response, chartNames, request.warn);
    const validators: Record<string, string> = {};
    const etag = response.headers.get("etag");
    const modified = response.headers.get("last-modified");
    if (etag) validators["if-none-match"] = etag;
    else if (modified) validators["if-modified-since"] = modified;
    this.#cache.set(id, { validatedAt: now, validators, charts });
    return charts;
  }
}

async function readIndex(
  response: Response,
  chartNames: readonly string[],
  warn: (message: string) => void,
): Promise<Map<string, ChartVersion[]>> {
  const charts = new Map<string, ChartVersion[]>(chartNames.map((name) => [name, []]));
  let skipped = 0;
  await scanIndex(streamBody(response, MAX_BYTES, "index.yaml"), new Set(chartNames), (chart, value, versionText) => {
    const version = parseIndexEntry(value);
    if (typeof version !== "string") return void charts.get(chart)!.push(version);
    // Without a record of this version, a range would silently select an older one.
    const name = isObject(value) ? value["version"] : versionText;
    if (typeof name === "string" && parseVersion(name)) {
      charts.get(chart)!.push({ version: name, url: "", created: 0, problem: version });
    }
    if (++skipped <= MAX_WARNINGS) warn(`Skipped an entry of chart ${chart} in index.yaml: ${version}`);
  });
  if (skipped > MAX_WARNINGS) warn(`Skipped ${skipped - MAX_WARNINGS} more invalid entries in index.yaml`);
  return charts;
}
