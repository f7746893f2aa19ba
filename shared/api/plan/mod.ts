/** The report of a Plan, for the controllers, the API server, the CLI and the web UI. @module */
export * from "./report.ts";
export * from "./pull_request_plans.ts";
export { formatHeadline, type PlanOutcome, toPlanOutcome } from "./headline.ts";
export { formatPlanMarkdown } from "./markdown.ts";
export { readReportOrigin } from "./origin.ts";
export * from "./planned_objects.ts";
export * from "./restrict.ts";
export * from "./summary.ts";
export { formatPlanText } from "./text.ts";
export { formatImageChange, formatVersions } from "./versions.ts";
