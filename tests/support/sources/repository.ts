/** A local Git repository in which tests commit manifests. @module */
import { basename, dirname, join } from "node:path";

/** Scenarios expect `sha1:` in revisions, and the harness reads branches from their files. Git 3 has other defaults. */
const FORMATS: Record<string, string> = { GIT_DEFAULT_HASH: "sha1", GIT_DEFAULT_REF_FORMAT: "files" };

/** A repository on disk with the branch `main`. */
export class TestRepository {
  constructor(readonly folder: string) {}

  /** Creates a repository in a new directory under `parent`. */
  static async create(parent: string): Promise<TestRepository> {
    const repository = new TestRepository(await Deno.makeTempDir({ dir: parent, prefix: "repository-" }));
    await repository.git("init", "--quiet", "--initial-branch=main");
    return repository;
  }

  /** The repository's `file://` URL. */
  get url(): string {
    return `file://${this.folder}`;
  }

  /** The name of the repository's directory. */
  get name(): string {
    return basename(this.folder);
  }

  /** The commit that `main` points to. */
  async head(): Promise<string> {
    return (await this.git("rev-parse", "HEAD")).trim();
  }

  /** Commits files and returns the commit hash. A null content deletes the path. */
  async commit(files: Record<string, string | null>, message = "change", flags: string[] = []): Promise<string> {
    for (const [path, text] of Object.entries(files)) {
      const file = join(this.folder, path);
      if (text === null) await Deno.remove(file, { recursive: true });
      else {
        await Deno.mkdir(dirname(file), { recursive: true });
        await Deno.writeTextFile(file, text);
      }
    }
    await this.git("add", "--all");
    await this.git(
      ...["-c", "user.name=test", "-c", "user.email=test@convoy.invalid", "-c", "commit.gpgsign=false"],
      ...["commit", "--quiet", "--allow-empty", "-m", message, ...flags],
    );
    return await this.head();
  }

  /** Starts `branch` again at `main`, commits files to it, and returns the commit hash. `main` stays checked out. */
  async commitToBranch(branch: string, files: Record<string, string | null>): Promise<string> {
    await this.git("checkout", "--quiet", "-B", branch, "main");
    const commit = await this.commit(files);
    await this.git("checkout", "--quiet", "main");
    return commit;
  }

  /** Runs git in the repository. @throws Error with git's stderr if the command fails. */
  async git(...args: string[]): Promise<string> {
    const command = new Deno.Command("git", { args, cwd: this.folder, env: FORMATS });
    const { success, stdout, stderr } = await command.output();
    if (!success) throw new Error(`git ${args.join(" ")}: ${new TextDecoder().decode(stderr)}`);
    return new TextDecoder().decode(stdout);
  }
}
