import type * as z from "zod";
import type { labelSelector } from "../schema/label_selector.ts";

export function matchesLabels(selector: z.output<typeof labelSelector>, labels: Record<string, string>): boolean {
  const getLabel = (key: string) => Object.hasOwn(labels, key) ? labels[key] : undefined;
  return Object.entries(selector.matchLabels ?? {}).every(([key, value]) => getLabel(key) === value) &&
    (selector.matchExpressions ?? []).every(({ key, operator, values = [] }) => {
      const value = getLabel(key);
      if (operator === "Exists") return value !== undefined;
      if (operator === "DoesNotExist") return value === undefined;
      return (value !== undefined && values.includes(value)) === (operator === "In");
    });
}
