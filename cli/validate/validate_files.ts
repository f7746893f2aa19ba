/** Validates the Convoy objects in files and folders. @module */
import { existsSync, statSync } from "node:fs";
import { quoteForShell } from "../../shared/base/format/mod.ts";
import { dirname, resolve } from "../../shared/base/paths/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { readFileStart } from "../../shared/base/text/mod.ts";
import { createEngines, type Engines, MissingRemoteError, RenderError } from "../../shared/render/pipeline/mod.ts";
import { findChart, type InputFile, listManifestFiles, mayDefineConvoyObjects, readInputFile } from "./input_files.ts";
import { buildKustomization, findKustomizations, type Kustomization } from "./kustomizations.ts";
import { describeObject, type FieldProblem, isMeantForConvoy } from "./object_type.ts";
import { Validator } from "./validator.ts";
import { isKubeMessage } from "../../shared/kube/client/mod.ts";

export interface Finding {
  file: string;
  line?: number;
  /** The kind, namespace and name. */
  object?: string;
  field?: string;
  message: string;
}

export interface ValidationReport {
  /** The number of Convoy objects that were checked. A base counts once for each overlay. */
  checked: number;
  skipped: { otherObjects: number; helmTemplates: number; unreadableFiles: number };
  errors: Finding[];
  /** Convoy objects that must be rendered before they can be checked. */
  notChecked: Finding[];
}

/** @throws UsageError if a path does not exist */
export async function validateFiles(
  paths: readonly string[],
  excluded: readonly string[],
  clock: Clock,
): Promise<ValidationReport> {
  const files = listManifestFiles(paths, excluded);
  const named = new Set(paths).intersection(new Set(files));
  await using run = new ValidationRun(clock);
  for (const kustomization of findKustomizations(files, [...named])) await run.build(kustomization);
  for (const path of files) await run.checkFile(path, named.has(path));
  return run.finish();
}

/** An error in the output of a kustomization. */
interface BuildError {
  key: string;
  finding: Finding;
  inputs: ReadonlySet<string>;
  /** Whether an input has the same error, which is reported there with its line. */
  isLocated?: boolean;
}

class ValidationRun {
  readonly #report: ValidationReport = {
    checked: 0,
    skipped: { otherObjects: 0, helmTemplates: 0, unreadableFiles: 0 },
    errors: [],
    notChecked: [],
  };
  readonly #validator: Validator;
  readonly #buildErrors: BuildError[] = [];
  readonly #patches = new Set<string>();
  /** The inputs of the kustomizations that were built. Their objects may be incomplete as they are written. */
  readonly #built = new Set<string>();
  #engines: Engines | undefined;

  constructor(clock: Clock) {
    this.#validator = new Validator(clock);
  }

  async build(kustomization: Kustomization): Promise<void> {
    const { path, inputs, patches, isComponent } = kustomization;
    for (const patch of patches) this.#patches.add(patch);
    if (![path, ...inputs].some((input) => existsSync(input) && mayDefineConvoyObjects(input))) return;
    if (isComponent) {
      this.#report.notChecked.push({ file: path, message: "validate a kustomization that uses this component" });
      return;
    }
    try {
      const objects = await buildKustomization(kustomization, this.#engines ??= createEngines({ workers: 1 }));
      for (const input of inputs) this.#built.add(input);
      for (const object of objects.filter(isMeantForConvoy)) {
        this.#report.checked++;
        for (const problem of await this.#validator.listProblems(object)) {
          this.#buildErrors.push({ key: identify(object, problem), finding: toFinding(path, object, problem), inputs });
        }
      }
    } catch (error) {
      if (!(error instanceof RenderError)) throw error;
      if (error instanceof MissingRemoteError || inputs.values().some(isEncrypted)) {
        const message = `its output needs a remote base or a SOPS key. ${advise(dirname(path))}`;
        this.#report.notChecked.push({ file: path, message });
      } else this.#report.errors.push({ file: path, message: `cannot be built: ${error.problems[0]?.message}` });
    }
  }

  async checkFile(path: string, isNamed: boolean): Promise<void> {
    const { skipped, errors, notChecked } = this.#report;
    const chart = findChart(path);
    if (chart !== undefined) {
      skipped.helmTemplates++;
      if (mayDefineConvoyObjects(path)) {
        notChecked.push({ file: path, message: `it is a Helm template. ${advise(chart)}` });
      }
      return;
    }
    const file = await readInputFile(path);
    skipped.otherObjects += file.foreign;
    if (file.error && (isNamed || mayDefineConvoyObjects(path))) errors.push({ file: nameFile(path), ...file.error });
    else if (file.error) skipped.unreadableFiles++;
    await this.#checkObjects(file);
  }

  async #checkObjects({ path, objects }: InputFile): Promise<void> {
    const absolute = resolve(path);
    const isPatch = this.#patches.has(absolute);
    const isComplete = !isPatch && !this.#built.has(absolute);
    const buildErrors = this.#buildErrors.filter(({ inputs }) => inputs.has(absolute));
    for (const { object, findLine } of objects) {
      if (isComplete) this.#report.checked++;
      const findings: (Finding & { line: number })[] = [];
      for (const problem of await this.#validator.listProblems(object)) {
        // A patch has directives such as $patch, and omits required fields and even its apiVersion.
        if (isPatch && (/^$|(^|\.)\$/.test(problem.field) || isKubeMessage(problem.message, "Required"))) continue;
        const matches = buildErrors.filter(({ key }) => key === identify(object, problem));
        for (const match of matches) match.isLocated = true;
        if (isComplete || problem.isUnknown || matches.length > 0) {
          findings.push({ ...toFinding(path, object, problem), line: findLine(problem.field) });
        }
      }
      this.#report.errors.push(...findings.sort((a, b) => Number(!a.field) - Number(!b.field) || a.line - b.line));
    }
  }

  finish(): ValidationReport {
    const remaining = this.#buildErrors.filter(({ isLocated }) => !isLocated).map(({ finding }) => finding);
    return { ...this.#report, errors: [...this.#report.errors, ...remaining] };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#engines?.close();
    await this.#validator.close();
  }
}

/** Omits the name, which a kustomization can change. */
function identify({ kind }: JsonObject, { field, message }: FieldProblem): string {
  return `${kind} ${field} ${message}`;
}

function toFinding(path: string, object: JsonObject, { field, message }: FieldProblem): Finding {
  return { file: nameFile(path), object: describeObject(object), ...(field && { field }), message };
}

function isEncrypted(path: string): boolean {
  return existsSync(path) && statSync(path).isFile() && readFileStart(path).includes("ENC[AES256_GCM,");
}

function nameFile(path: string): string {
  return path === "-" ? "stdin" : path;
}

function advise(folder: string): string {
  return `Run "convoy render ${quoteForShell(folder)} | convoy validate -"`;
}
