/** Collects the result of converting one object. @module */
import { canonicalJson, isObject, type JsonObject } from "../base/json/mod.ts";
import { API_VERSION, type ConvertedFrom, type SwitchBlocker } from "../api/mod.ts";
import { removeCredentials } from "./credentials.ts";
import { createName } from "./names.ts";
import { Fields, type Impact, type Remark } from "./fields.ts";

export type SourceKind = "GitRepository" | "HelmRegistry" | "OCIRegistry";

/** A spec in which undefined fields are allowed. They are omitted from the output. */
export type Spec = Record<string, unknown>;

export interface OutputObject extends JsonObject {
  kind: string;
  metadata: JsonObject & { name: string };
}

/** A Secret of the other tool that Convoy needs in its own namespace. */
export interface SecretOrigin {
  namespace: string;
  name: string;
  /** Distinguishes Secrets of the same name on several clusters. */
  cluster?: string | undefined;
  part?: SecretPart;
  /** The other tool's key for each of Convoy's, if they differ. */
  keys?: Record<string, string>;
}

/** A copy of a Secret with other keys. */
export interface SecretPart {
  /** Distinguishes its name from that of other copies. */
  suffix: string;
  /** A jq expression for its data. */
  data: string;
}

/** Names the objects that Releases share. */
export interface Naming {
  /** Returns the name of a Secret's copy. */
  claim(identity: string, ...parts: (string | undefined)[]): string;
  /** Replaces the name of a source. One that `exists` is not added to the output. */
  placeSource?(kind: SourceKind, spec: Spec & { url: string }, name: string): { name: string; exists?: boolean };
}

/** Metadata that only the server or the other tool's own bookkeeping uses. */
const BOOKKEEPING =
  /^(kubectl\.kubernetes\.io\/|reconcile\.fluxcd\.io\/|(kustomize|helm)\.toolkit\.fluxcd\.io\/(name|namespace)$|meta\.helm\.sh\/|argocd\.argoproj\.io\/(tracking-id|instance|refresh)$|app\.kubernetes\.io\/(instance|managed-by)$)/;
/** Labels and annotations that instruct the other tool. They are reported unless the converter reads them. */
const INSTRUCTIONS = /(^|\.)(fluxcd\.io|argoproj\.io)\//;

/** Nothing in it is printed unless the whole conversion succeeds. */
export class Conversion {
  /** The object that is converted. Every field that is not read through it is reported. */
  readonly fields: Fields;
  readonly outputs: OutputObject[] = [];
  readonly notes: Remark[] = [];
  /** Notes that apply to many objects, and are printed once. */
  readonly reminders: Remark[] = [];
  /** Instructions for the user by the name of the Secret in Convoy's namespace. */
  readonly secrets = new Map<string, string>();
  /** The Secrets to copy, by the name of the copy. */
  readonly secretOrigins = new Map<string, SecretOrigin>();
  /** Why a following root must not deploy the object. */
  readonly blockers: SwitchBlocker[] = [];
  /** The parents, as `KIND NAMESPACE/NAME`, whose removal from Git leaves what the object has deployed. */
  readonly keptWithout: string[] = [];
  /**
   * How Argo CD or Flux applies this application's objects, for example with `force`. The settings are stored in the
   * Release's `spec.convertedFrom`. They are not turned into annotations on the objects, because Convoy's manifests
   * would then differ from those that the tool applies.
   */
  readonly applying: Pick<
    ConvertedFrom,
    "force" | "serverSideApply" | "noTimeout" | "trackingLabel" | "storageNamespace" | "kindDifferences"
  > = {};
  /** For `convertedFrom.argocd`. */
  argocd: ConvertedFrom["argocd"];

  constructor(object: JsonObject, private readonly namespace: string | undefined, private readonly naming: Naming) {
    this.fields = new Fields(object);
    this.fields.ignore("apiVersion", "kind", "status");
  }

  /** Returns a conversion of the same object whose outcome is discarded. */
  createDraft(): Conversion {
    return new Conversion(this.fields.peek() as JsonObject, this.namespace, this.naming);
  }

  /** Adds information for the user that is not about a dropped field. */
  note(message: string, impact: Impact = "Deployment"): void {
    this.notes.push({ reason: message, impact });
  }

  /** Reports a source without objects. The import does not set `allowEmpty`, because that removes a protection. */
  noteEmpty(subject = "it"): void {
    this.note(
      `${subject} renders no objects, so its Release fails with EmptyRender: remove it, or set allowEmpty: true in the ` +
        "Release's spec, which also lets a later empty render prune everything",
    );
  }

  /** Adds information that is printed once, however many objects add it. */
  remind(message: string, impact: Impact = "Deployment"): void {
    this.reminders.push({ reason: message, impact });
  }

  /** Adds a Convoy object. Get its name from `Importer.names`. */
  add(kind: string, name: string, spec: Spec, metadata: Spec = {}): void {
    const meta = { name, namespace: kind === "HealthRule" ? undefined : this.namespace, ...metadata };
    this.outputs.push(withoutUndefined({ apiVersion: API_VERSION, kind, metadata: meta, spec }) as OutputObject);
  }

  /** Adds a source and returns its name. Equal specs share one object. Credentials are removed from the URL. */
  addSource(kind: SourceKind, spec: Spec & { url: string }): string {
    const url = removeCredentials(spec.url);
    const clean = { ...spec, url };
    if (url !== spec.url.trim()) {
      const reason = `the credentials or the query in the URL of ${url} were removed: put them in a Secret, and ` +
        `reference it in spec.secretRef of the ${kind}`;
      this.fields.report("url", reason);
    }
    const title = url.replace(/(\.git)?\/*$/, "").split(/[/:]/).findLast((part) => /[a-z]/i.test(part));
    const name = createName([title?.slice(0, 40)], canonicalJson(withoutUndefined(clean)));
    const placed = this.naming.placeSource?.(kind, clean, name) ?? { name };
    if (!placed.exists) this.add(kind, placed.name, clean);
    return placed.name;
  }

  /** Returns the name that a Secret or ConfigMap has in Convoy's namespace, and reports how to copy it there. */
  needSecret(origin: SecretOrigin, kind = "Secret"): string {
    const { namespace, name, cluster, part } = origin;
    const identity = `${kind}/${cluster}/${namespace}/${name}${part ? `/${part.suffix}` : ""}`;
    const copy = this.naming.claim(identity, cluster, namespace, name, part?.suffix);
    if (kind === "Secret") this.secretOrigins.set(copy, origin);
    const filter = `{apiVersion, kind, ${part ? `data: ${part.data}` : "type, data"}, metadata: {name: "${copy}"}}`;
    this.secrets.set(
      copy,
      `copy it from ${
        cluster ? `cluster ${cluster}` : "the cluster"
      }: kubectl get ${kind.toLowerCase()} -n ${namespace} ${name} ` +
        `-o json | jq '${filter}' | kubectl --kubeconfig "$CONVOY_KUBECONFIG" create` +
        `${this.namespace ? ` -n ${this.namespace}` : ""} -f -`,
    );
    return copy;
  }

  /** Returns the user's own labels and annotations, for the metadata of the Release or ReleaseSet. */
  copyMetadata(): Spec {
    return Object.fromEntries(["labels", "annotations"].map((field) => {
      const map = this.fields.at(`metadata.${field}`);
      const keys = Object.keys(map.peek() ?? {}).filter((key) => !BOOKKEEPING.test(key) && !INSTRUCTIONS.test(key));
      const entries = keys.map((key) => [key, String(map.key(key).value() ?? "")]);
      return [field, entries.length > 0 ? Object.fromEntries(entries) : undefined];
    }));
  }

  /** Marks the metadata that has no meaning to carry over. Finalizers stay unread, because some select a behavior. */
  ignoreBookkeeping(): void {
    const metadata = this.fields.at("metadata");
    for (const key of Object.keys(metadata.peek() ?? {})) {
      if (key !== "labels" && key !== "annotations") {
        if (key !== "finalizers") metadata.key(key).value();
        continue;
      }
      for (const name of Object.keys(metadata.peek(key) ?? {})) {
        const entry = metadata.at(key).key(name);
        if (BOOKKEEPING.test(name)) entry.value();
      }
      if (Object.keys(metadata.peek(key) ?? {}).length === 0) metadata.ignore(key);
    }
  }
}

function withoutUndefined(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutUndefined);
  if (!isObject(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  return Object.fromEntries(entries.map(([key, item]) => [key, withoutUndefined(item)]));
}

/** Returns undefined for an empty list, or a map in which no field is set, so that it is omitted from the output. */
export function unlessEmpty<T extends object>(value: T | undefined): T | undefined {
  return value && Object.values(value).some((item) => item !== undefined) ? value : undefined;
}
