import { type ApiHandler, createApiHandler, inProcessTransport } from "../../apiserver/generic/mod.ts";
import { openAdmission } from "../../apiserver/convoy/mod.ts";
import { servedKinds } from "../../apiserver/mod.ts";
import { MemoryStorage } from "../../apiserver/storage/mod.ts";
import { getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { type Clock, silentLogger } from "../../shared/base/runtime/mod.ts";
import {
  createKubeClient,
  isKubeMessage,
  type KubeClient,
  parseKubeMessage,
  StatusError,
} from "../../shared/kube/client/mod.ts";
import { checkType, type FieldProblem } from "./object_type.ts";

interface Server {
  client: KubeClient;
  handler: ApiHandler;
  admission: { close(): Promise<void> };
}

/** Validates objects with a dry run against an API server in this process, which has no listener and no data. */
export class Validator {
  readonly #kinds = servedKinds();
  #server: Promise<Server> | undefined;

  constructor(private readonly clock: Clock) {}

  /** Returns the API server's error, or undefined if it accepts the object. */
  async findError(object: JsonObject, namespace: string): Promise<string | undefined> {
    return (await this.#create(object, namespace, "Strict")).error?.message;
  }

  /** Returns all problems of an object that is meant for Convoy, with the server's suggestions. */
  async listProblems(object: JsonObject): Promise<FieldProblem[]> {
    const typeProblems = checkType(object);
    if (typeProblems.length > 0) return typeProblems;
    // With Strict, an unknown field would hide all other errors.
    const { error, warnings } = await this.#create(object, getString(object.metadata, "namespace"), "Warn");
    const findHint = (field: string): string | undefined =>
      warnings.find((warning) => warning.startsWith(`${field}: `))?.slice(field.length + 2);
    const unknown = warnings.flatMap((warning) => parseKubeMessage(warning, "UnknownField")[0] ?? []).map((field) => ({
      field,
      message: `unknown field: ${findHint(field) ?? "remove it, or check its spelling and indentation"}`,
      isUnknown: true,
    }));
    if (!error) return unknown;
    const causes = error.status.details?.causes ?? [];
    if (causes.length === 0) return [...unknown, explainRejection(error)];
    const invalid = causes.map(({ field = "", message = "" }): FieldProblem => {
      if (field === "<nil>") return { field: "", message: parseKubeMessage(message, "InvalidObject")[0] ?? message };
      const hint = findHint(field) ?? suggestFix(message);
      return { field, message: hint ? `${message}: ${hint}` : message };
    });
    return [...unknown, ...invalid];
  }

  async close(): Promise<void> {
    const server = await this.#server;
    server?.client.close();
    await server?.handler.close();
    await server?.admission.close();
  }

  async #create(
    object: JsonObject,
    namespace: string,
    fieldValidation: "Strict" | "Warn",
  ): Promise<{ error?: StatusError; warnings: string[] }> {
    const { client } = await (this.#server ??= this.#start());
    const { namespaced, plural } = this.#kinds.find(({ kind }) => kind === object.kind)!;
    const group = `${object.apiVersion === "v1" ? "/api" : "/apis"}/${object.apiVersion}`;
    const scope = namespaced ? `/namespaces/${encodeURIComponent(namespace.toWellFormed() || "default")}` : "";
    const path = `${group}${scope}/${plural}?dryRun=All&fieldValidation=${fieldValidation}`;
    const warnings: string[] = [];
    try {
      await client.raw({ method: "POST", path, body: object, onWarning: (text) => void warnings.push(text) });
      return { warnings };
    } catch (error) {
      if (error instanceof StatusError) return { error, warnings };
      throw error;
    }
  }

  async #start(): Promise<Server> {
    const storage = new MemoryStorage({ clock: this.clock });
    const admission = await openAdmission({ storage, clock: this.clock, logger: silentLogger });
    const handler = createApiHandler({
      kinds: this.#kinds,
      storage,
      clock: this.clock,
      // The admission of a Plan is about its requester and its GitRepository, which are not known here.
      admit: (object, old, request) => request.kind === "Plan" ? undefined : admission.admit(object, old, request),
      explainUnknown: admission.explainUnknown,
      checkNamespaces: false,
      workers: false,
    });
    const client = createKubeClient(inProcessTransport(handler, { name: "convoy-validate", groups: [] }), {
      clock: this.clock,
    });
    return { client, handler, admission };
  }
}

/** kube-apiserver reports a wrong type in the metadata as a decoding error, which has no causes. */
function explainRejection({ message }: StatusError): FieldProblem {
  const [found, field, expected] = parseKubeMessage(message, "WrongMetadataType");
  if (!field) return { field: "", message };
  const fix = expected === "string" ? ": put quotes around the value" : "";
  return { field: `metadata.${field}`, message: `expected ${expected}, but found ${found}${fix}` };
}

/** Adds the fix to those messages of kube-apiserver that have none. */
function suggestFix(message: string): string | undefined {
  if (parseKubeMessage(message, "Required")[0] === "") return "add this field";
  if (isKubeMessage(message, "NeedsQuotes")) return "put quotes around the value";
  if (isKubeMessage(message, "NeedsNoQuotes")) return "write the value without quotes";
  if (/\$\{\w/.test(message)) return 'to substitute variables first, validate the output of "convoy render --set-var"';
  return undefined;
}
