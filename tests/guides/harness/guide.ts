/** Runs the commands of a page of the manual against simulated clusters. See tests/guides/README.md. @module */
import assert from "node:assert/strict";
import { appendFile, mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { SimCluster } from "../../../apiserver/simcluster/cluster.ts";
import { type SimClusters, startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { kubectl } from "../../external/kube/binaries.ts";
import { type FencedBlock, fencedBlocks, readPage } from "../../support/docs/markdown.ts";
import { startSystem, type System, type SystemOptions } from "../../harness/system.ts";
import { containsOutput } from "./output.ts";
import { quote, Shell } from "./shell.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

/** The URL that stands for the test repository. */
export const REPOSITORY_URL = "https://git.example.com/team/apps.git";

/** Commands in a block of any other language would not run. */
const LANGUAGES: readonly string[] = ["sh", "text", "yaml", "json", "diff", "mermaid"];

export interface GuideOptions extends SystemOptions {
  /** Further simulated clusters, which have a kubeconfig context but no Cluster object. */
  unregistered?: string[];
  /** A running Convoy to use instead of starting one. The guide stops it. */
  system?: System;
}

/** A block, identified by a part of its text. If several blocks contain it, `[text, n]` selects the nth, from 1. */
export type BlockRef = string | [text: string, occurrence: number];

/** A step of the fixture. A returned string counts as output, such as the message that a webhook received. */
type Step = () => unknown;

interface Block extends FencedBlock {
  before: Step[];
  after: Step[];
  ready?: RegExp;
}

type Kubeconfig = Record<"clusters" | "users" | "contexts", { name: string }[]>;

/** Starts Convoy and the clusters for a page, given relative to the root. Use `await using` to stop them. */
export async function startGuide(page: string, options: GuideOptions = {}): Promise<Guide> {
  return await startGuideFromText(page, readPage(page), options);
}

export async function startGuideFromText(name: string, markdown: string, options: GuideOptions = {}): Promise<Guide> {
  const blocks = fencedBlocks(markdown).map((block): Block => ({ ...block, before: [], after: [] }));
  for (const { language, line } of blocks) {
    assert.ok(LANGUAGES.includes(language), `${name}:${line}: the language must be one of ${LANGUAGES.join(", ")}`);
  }
  const convoy = await bundledConvoy();
  const system = options.system ?? await startSystem(options);
  const unregistered = options.unregistered &&
    await startSimClusters({ names: options.unregistered, delays: { ready: 20, job: 20, ...options.delays } });
  const guide = new Guide(name, blocks, system, unregistered);
  await guide.prepare(convoy);
  return guide;
}

export class Guide {
  readonly system: System;
  /** The home directory of the commands. */
  readonly home: string;
  /** The working directory of the commands, which `run` turns into a clone of `system.repository`. */
  readonly cwd: string;
  /** The complete environment of the commands. Change it before `run`. */
  readonly env: Record<string, string>;
  readonly #name: string;
  readonly #blocks: Block[];
  readonly #unregistered: SimClusters | undefined;
  readonly #replacements = new Map<string, string>();
  #shell: Shell | undefined;

  constructor(name: string, blocks: Block[], system: System, unregistered: SimClusters | undefined) {
    this.system = system;
    this.home = join(system.dir, "home");
    this.cwd = join(this.home, "apps");
    this.env = {
      HOME: this.home,
      PATH: `${join(this.home, "bin")}:${Deno.env.get("PATH")}`,
      KUBECONFIG: join(this.home, ".kube", "config"),
      CONVOY_KUBECONFIG: join(this.home, "convoy.kubeconfig"),
      CONVOY_LAUNCHER: join(this.home, "bin", "convoy"),
      LANG: "C.UTF-8",
      NO_COLOR: "1",
    };
    this.#name = name;
    this.#blocks = blocks;
    this.#unregistered = unregistered;
  }

  /** Creates the home directory with its programs and kubeconfigs. `startGuide` calls it. */
  async prepare(convoy: string[]): Promise<void> {
    for (const dir of ["bin", ".kube", "apps"]) await mkdir(join(this.home, dir), { recursive: true });
    await this.addProgram("convoy", ...convoy);
    const program = await kubectl();
    if (program !== "kubectl") await this.addProgram("kubectl", program);
    await writeFile(join(this.home, ".gitconfig"), "[user]\nname = Ada\nemail = ada@example.com\n");

    const admin = await Deno.readTextFile(this.system.ready.kubeconfig!);
    const targets = [...this.system.sim.clusters.values(), ...this.#unregistered?.clusters.values() ?? []];
    const configs = [admin, ...targets.map((cluster) => cluster.kubeconfig())]
      .map((text) => [...parseDocuments(text)][0]!.value as unknown as Kubeconfig);
    const merged = (["clusters", "users", "contexts"] as const).map((key) => [key, configs.flatMap((c) => c[key])]);
    await writeFile(this.env["KUBECONFIG"]!, JSON.stringify({ ...configs[0], ...Object.fromEntries(merged) }));
    await writeFile(this.env["CONVOY_KUBECONFIG"]!, admin);
  }

  /** Standard output and standard error of the commands so far. */
  get output(): string {
    return this.#shell?.output ?? "";
  }

  /** Returns a simulated cluster, registered or not. */
  cluster(name: string): SimCluster {
    return this.#unregistered?.clusters.get(name) ?? this.system.cluster(name);
  }

  /** Reads an object from a simulated cluster. Returns undefined if it does not exist. */
  // deno-lint-ignore no-explicit-any
  async read<T = any>(cluster: string, resource: Resource, namespace: string, name: string): Promise<T | undefined> {
    const client = await this.cluster(cluster).client();
    try {
      const { items } = await client.list<KubeObject>(resource);
      return items.find(({ metadata }) => metadata.name === name && (metadata.namespace ?? "") === namespace) as T;
    } finally {
      await client.close();
    }
  }

  /** Puts a program on the PATH of the commands. */
  async addProgram(name: string, ...command: string[]): Promise<void> {
    const script = `#!/bin/sh\nexec ${command.map(quote).join(" ")} "$@"\n`;
    await writeFile(join(this.home, "bin", name), script, { mode: 0o755 });
  }

  /** Replaces an example URL, name or duration in all blocks that have not run yet. */
  replace(example: string, actual: string): void {
    assert.ok(this.#blocks.some(({ text }) => text.includes(example)), `${this.#name}: no block contains "${example}"`);
    this.#replacements.set(example, actual);
  }

  /** Runs a step before a shell block. */
  before(block: BlockRef, step: Step): void {
    this.#find(block).before.push(step);
  }

  /** Runs a step after a shell block. */
  after(block: BlockRef, step: Step): void {
    this.#find(block).after.push(step);
  }

  /** Runs a command of the fixture after each command of the page. Call it before `expectExit`. */
  afterEachCommand(command: string): void {
    for (const block of this.#blocks.filter(({ language }) => language === "sh")) {
      block.text = block.text.replace(/^(convoy|kubectl|git) .*(?<!\\)$/gm, (line) => `${line}\n${command}`);
    }
  }

  /** Requires the command that contains the text to exit with `code`, instead of 0. */
  expectExit(command: BlockRef, code: number): void {
    const block = this.#find(command);
    const text = typeof command === "string" ? command : command[0];
    const commands = block.text.split(/(?<!\\)\n/);
    const index = commands.findIndex((line) => line.includes(text));
    assert.ok(index >= 0, `${this.#name}: "${text}" must be part of a single command`);
    commands[index] = `exited=0; {\n${commands[index]}\n} || exited=$?\n` +
      `[ $exited = ${code} ] || { echo "expected the exit code ${code}, got $exited"; exit 1; }`;
    block.text = commands.join("\n");
  }

  /** Runs a block that does not end, such as `convoy run`, as if in another terminal. Continues once it prints `ready`. */
  background(block: BlockRef, ready: RegExp = /"kubeconfig":/): void {
    this.#find(block).ready = ready;
  }

  /** Stops the blocks that run in the background, as a reader does with Ctrl-C. */
  async stopBackground(): Promise<void> {
    await this.#shell!.stopJobs();
  }

  /** Runs commands of the fixture in the guide's shell and returns their output. Use it in a step or after `run`. */
  async sh(script: string): Promise<string> {
    const from = this.output.length;
    await this.#shell!.run(script).catch((error: Error) => {
      throw new Error(`${error.message}\n${script}\n${this.output.slice(from)}`);
    });
    return this.output.slice(from);
  }

  /** Clones the repository, and starts the shell in it. */
  async openShell(remote?: string): Promise<Shell> {
    const { repository } = this.system;
    await repository.git("config", "receive.denyCurrentBranch", "updateInstead");
    await repository.head().catch(() => repository.commit({}, "Initial commit"));
    await repository.git("clone", "--quiet", remote ?? repository.url, this.cwd);
    return this.#shell = new Shell(this.system.dir, this.cwd, this.env);
  }

  /**
   * Runs the page from top to bottom.
   * @param remote the repository to clone instead of `system.repository`
   * @throws Error with a transcript if a command fails or output is missing
   */
  async run(remote?: string): Promise<void> {
    assert.ok(this.#blocks.some(({ language }) => language === "sh"), `${this.#name} has no commands`);
    const shell = await this.openShell(remote);
    let transcript = "";
    let output = "";
    for (const block of this.#blocks) {
      const from = shell.output.length;
      try {
        if (block.language === "sh") output = await this.#runCommands(block);
        else if (block.language === "yaml") await this.#writeFile(block);
        else if (block.language === "text") {
          assert.ok(containsOutput(output, this.#substitute(block)), `the output does not contain:\n${block.text}`);
        }
      } catch (error) {
        const commands = block.language === "sh" ? `$ ${block.text}${shell.output.slice(from)}` : "";
        const message = `${this.#name}:${block.line}: ${(error as Error).message}`;
        throw new Error(`${message}\n\nTranscript:\n${transcript}${commands}`, { cause: error });
      }
      if (block.language === "sh") transcript += `$ ${block.text}${output}\n`;
    }
    // `deno test --quiet` discards the console's output.
    if (Deno.env.get("CONVOY_TRANSCRIPT")) await appendFile("/dev/stderr", transcript);
  }

  async #runCommands(block: Block): Promise<string> {
    const shell = this.#shell!;
    for (const step of block.before) await step();
    const from = shell.output.length;
    if (block.ready) await shell.start(this.#substitute(block), block.ready);
    else await shell.run(this.#substitute(block));
    let output = shell.output.slice(from);
    for (const step of block.after) {
      const result = await step();
      if (typeof result === "string") output += `${result}\n`;
    }
    return output;
  }

  async #writeFile(block: Block): Promise<void> {
    const text = this.#substitute(block);
    const file = /^# (\S+\.ya?ml)\n/.exec(text)?.[1];
    if (file) await this.#shell!.run(`mkdir -p ${quote(dirname(file))}\nprintf %s ${quote(text)} >${quote(file)}`);
  }

  #substitute({ text }: Block): string {
    const replacements = new Map([[REPOSITORY_URL, this.system.repository.url], ...this.#replacements]);
    const examples = [...replacements.keys()].sort((a, b) => b.length - a.length).map(RegExp.escape);
    return text.replace(new RegExp(examples.join("|"), "g"), (example) => replacements.get(example)!);
  }

  #find(ref: BlockRef): Block {
    const [text, occurrence] = typeof ref === "string" ? [ref, undefined] : ref;
    const found = this.#blocks.filter((block) => block.language === "sh" && block.text.includes(text));
    const block = occurrence ? found[occurrence - 1] : found.length === 1 ? found[0] : undefined;
    assert.ok(block, `${this.#name}: ${found.length} shell blocks contain "${text}"; select one with [text, n]`);
    return block;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#shell?.close();
    await this.system[Symbol.asyncDispose]();
    await this.#unregistered?.close();
  }
}
