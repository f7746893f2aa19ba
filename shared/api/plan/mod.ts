/** The report of a Plan, for the controllers, the API server, the CLI and the web UI. @module */
export * from "./report.ts";
export * from "./pull_request_plans.ts";
