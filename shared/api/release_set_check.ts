/** Schemas of the checks of a ReleaseSet's step, and of their results. @module */
import * as z from "zod";
import { label } from "./rules.ts";

export const check = z.object({
  name: label().describe("Name of the check, unique within its step."),
  when: z.enum(["Before", "Soak"]).default("Soak").describe(
    "Whether the check must pass before the step updates a cluster, or during its soak period.",
  ),
});

export const checkStatus = z.object({
  name: z.string().describe("Name of the check."),
  revision: z.string().describe("The revision that the result is for."),
  state: z.enum(["Pending", "Passed", "Failed", "NoData", "Error", "Waived"]).describe("The result."),
  cluster: z.string().optional().describe("The cluster that decided the result."),
  message: z.string().optional().describe("Details of the result."),
});

export type StepCheck = z.output<typeof check>;
export type CheckStatus = z.output<typeof checkStatus>;
