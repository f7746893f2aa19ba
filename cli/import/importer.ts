/** Runs the conversions of an import, and collects their output and the report. @module */
import type { JsonObject } from "../../shared/base/json/mod.ts";
import type { GroupKind } from "../../shared/convert/objects.ts";
import { Collector, type OutputOptions } from "../../shared/convert/collector.ts";
import type { OutputObject } from "../../shared/convert/conversion.ts";
import type { Input } from "./input.ts";
import { Names } from "../../shared/convert/names.ts";
import { ReleaseFolders } from "./release_folders.ts";
import { RemoteChecker } from "./remotes.ts";
import { Report } from "./report.ts";
import { findDeployed } from "./unreadable.ts";
import type { Validator } from "../validate/validator.ts";

export interface ImportOptions extends OutputOptions {
  /** The files and folders that were read. */
  filename?: string[];
}

/** A tool whose objects can be imported. */
export interface Tool {
  /** The subcommand. */
  name: string;
  title: string;
  /** What is converted, for the help text. */
  converts: string;
  /** The kinds to list in a live cluster. */
  kinds: readonly GroupKind[];
  /** Names further Secrets to read from a live cluster, if they are readable. */
  listSecrets?(objects: readonly JsonObject[]): { namespace: string; name: string }[];
  convert(importer: Importer): Promise<void>;
}

export class Importer extends Collector {
  /** The names of Releases and ReleaseSets. */
  readonly names = new Names();
  readonly report = new Report();
  protected readonly naming = new Names();

  constructor(readonly input: Input, readonly options: ImportOptions, private readonly validator: Validator) {
    super();
  }

  protected findError(object: OutputObject): Promise<string | undefined> {
    return this.validator.findError(object, this.options.namespace ?? "default");
  }

  /** Reports the files that could not be parsed, and the missing sources of remotes. Call it after the last conversion. */
  async checkFolders(): Promise<void> {
    const { checkouts, unreadable } = this.input;
    const folders = new ReleaseFolders(checkouts, this.listOutputs());
    const checker = new RemoteChecker(folders, this.listOutputs());
    for (const { object, from, cluster } of this.releases) {
      for (const note of await checker.listNotes(object)) this.report.addNote(from, note, cluster);
    }
    if (unreadable.length === 0) return;
    const deployed = await findDeployed(
      unreadable,
      checkouts,
      this.releases.flatMap(({ object }) => folders.list(object)),
    );
    for (const item of unreadable) {
      if (deployed.has(item)) this.report.addUnreadable(item.message);
      else {
        const text = `skipped, because no Release needs it as a manifest: ${item.message}`;
        this.report.addReminder(text, "Minor", item.file);
      }
    }
  }
}
