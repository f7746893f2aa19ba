/** Schemas of the checks of a ReleaseSet's step, and of their results. @module */
import * as z from "zod";
import { int, secretRef } from "../schema/common_schemas.ts";
import { duration, forbidPattern, label, oneOf, pattern, text, withRules } from "../schema/rules.ts";

const service = z.object({
  namespace: label().describe("Namespace of the Service."),
  name: label().describe("Name of the Service."),
  port: int(1, 65535).describe("Port of the Service."),
  path: text(128, pattern("^(/[-A-Za-z0-9_]+)+$", "must be a path such as /prometheus")).optional().describe(
    "Path that precedes /api/v1, if Prometheus has a route prefix.",
  ),
  headers: z.record(z.string(), text(1024)).meta({ maxProperties: 20 }).optional().describe(
    "Request headers, such as X-Scope-OrgID for the tenant of Mimir.",
  ),
});

const prometheus = withRules(
  z.object({
    service: service.optional().describe(
      "The Service of Prometheus in each cluster. It is called through the service proxy with the Release's identity.",
    ),
    secretRef: secretRef.optional().describe(
      "A Secret with the url of Prometheus, and optionally token or username and password, headers and TLS keys.",
    ),
    query: text(4096, forbidPattern("^$", "must not be empty")).describe(
      "A PromQL query. The value of a label matcher can contain expressions such as ${{ cluster.name }}.",
    ),
  }),
  oneOf(["service", "secretRef"], 1),
);

const http = z.object({
  secretRef: secretRef.describe(
    "A Secret with the url to GET, and optionally token or username and password, headers and TLS keys.",
  ),
});

export const check = withRules(
  z.object({
    name: label().describe("Name of the check, unique within its step."),
    when: z.enum(["Before", "Soak"]).default("Soak").describe(
      "Whether the check must pass before the step updates a cluster, or during its soak period.",
    ),
    prometheus: prometheus.optional().describe("Takes the samples from a Prometheus query."),
    http: http.optional().describe("Takes each sample with an HTTP request."),
    pass: text(1024, forbidPattern("^$", "must not be empty")).describe(
      "A CEL expression that is true for a passing sample, over value (prometheus) or status and body (http).",
    ),
    interval: duration().optional().describe(
      "Time between samples, by default 30s. After three intervals without a sample, the check reports NoData.",
    ),
    delay: duration().optional().describe("Time at the start of the soak period whose samples are ignored."),
    maxFailures: int(0, 1000).optional().describe(
      "Number of failing samples that each series may have within one soak period. Defaults to 0.",
    ),
    onNoData: z.enum(["Wait", "Pass"]).optional().describe(
      "Whether a query with missing samples or NaN waits (the default) or passes. A failed request always waits.",
    ),
  }),
  oneOf(["prometheus", "http"], 1),
);

export const checkStatus = z.object({
  name: z.string().describe("Name of the check."),
  revision: z.string().describe("The revision that the result is for."),
  state: z.enum(["Pending", "Passed", "Failed", "NoData", "Error", "Waived"]).describe("The result."),
  cluster: z.string().optional().describe("The cluster that decided the result."),
  message: z.string().optional().describe("Details of the result."),
  query: z.string().optional().describe("The Prometheus query, with its expressions expanded for that cluster."),
  worstValue: z.string().optional().describe(
    "The worst value that the query returned. While the state stays the same, this field is updated at most once every 5 minutes.",
  ),
  digest: z.string().optional().describe(
    "Identifies the definition of the check, so that an edit discards the result.",
  ),
});

export type StepCheck = z.output<typeof check>;
export type CheckStatus = z.output<typeof checkStatus>;
