/** `convoy health` assesses the objects in files, without a server. @module */
import type { Command } from "commander";
import { getField, getString } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { assess, type Assessment, crdExpectsStatus, type HealthContext } from "../../../shared/cluster/health/mod.ts";
import { parseApiVersion } from "../../../shared/kube/client/mod.ts";
import { collect } from "../../common/flags.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { readObjectFiles } from "../../local/object_files.ts";
import { formatTable, parseFormat, serialize, UsageError } from "../../common/output.ts";
import { readHealthRules } from "../../local/rule_files.ts";
import type { CommandIo } from "../common/shared.ts";
import { endWithRule, getRuleSuffix } from "../../../shared/api/state/mod.ts";

interface HealthOptions {
  filename: string[];
  rules?: string[];
  output: string;
}

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Test health rules on objects in a file",
  examples: {
    "Assess an object with your own rules": "convoy health -f database.yaml --rules rules.yaml",
  },
};

export function addHealth(program: Command, { print, clock }: CommandIo): void {
  addCommand(program, "health", HELP)
    .description("Assess the health of the objects in a file, without a server. Exits with 0 whatever their health is.")
    .requiredOption("-f, --filename <file>", "YAML or JSON file with objects, or - for stdin (repeatable)", collect)
    .option("--rules <file>", "file with HealthRules, or a Release with spec.healthRules (repeatable)", collect)
    .option("-o, --output <format>", "output format: table|json|yaml", "table")
    .action(async ({ filename, rules = [], output }: HealthOptions) => {
      const format = parseFormat(output, ["table", "json", "yaml"]);
      if ([...filename, ...rules].filter((file) => file === "-").length > 1) {
        throw new UsageError("Cannot read stdin twice: pass - to only one of --filename and --rules");
      }
      const items = await readObjectFiles(filename);
      const objects = items.map(({ value }) => value);
      const ctx = { ...deriveContext(objects), now: clock.now(), rules: await readHealthRules(rules) };
      const results = items.map(({ value, location }): Assessment & { unverified?: boolean } => {
        if (!isObject(value) || !getString(value, "apiVersion") || !getString(value, "kind")) {
          return { state: "Unknown", message: `${location}: not a Kubernetes object; it needs apiVersion and kind` };
        }
        const { state, message, isUnverified } = assess(value, ctx);
        return {
          state,
          message: endWithRule(message, getRuleSuffix(message)),
          ...isUnverified && { unverified: true },
        };
      });
      print(format === "table" ? formatResults(objects, results) : serialize(results, format));
    });
}

/** Uses the CRDs and StorageClasses among the objects in place of a cluster. */
function deriveContext(objects: readonly JsonValue[]): HealthContext {
  const byKind = Map.groupBy(objects.filter(isObject), (object) => object.kind);
  const isDefault = (object: JsonObject): boolean =>
    getField(object, "metadata", "annotations", "storageclass.kubernetes.io/is-default-class") === "true";
  return {
    expectsStatus(object, isPartial) {
      const { group, version } = parseApiVersion(getString(object, "apiVersion"));
      const crd = byKind.get("CustomResourceDefinition")?.findLast(({ spec }) =>
        getField(spec, "group") === group && getField(spec, "names", "kind") === object.kind &&
        [getField(spec, "versions")].flat().some((served) => getField(served, "name") === version)
      );
      return crd && crdExpectsStatus(crd, version, isPartial);
    },
    storageClass(name) {
      const found = byKind.get("StorageClass")?.findLast((object) =>
        name === undefined ? isDefault(object) : getField(object, "metadata", "name") === name
      );
      return found && { volumeBindingMode: getString(found, "volumeBindingMode") };
    },
  };
}

function formatResults(objects: readonly JsonValue[], results: readonly Assessment[]): string {
  const paths = [["kind"], ["metadata", "namespace"], ["metadata", "name"]];
  return formatTable({
    columnDefinitions: ["Kind", "Namespace", "Name", "State", "Message"].map((name) => ({ name })),
    rows: results.map(({ state, message }, i) => ({
      cells: [...paths.map((path) => getString(objects[i], ...path)), state, message],
    })),
  });
}
