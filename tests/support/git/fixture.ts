/** A real Git repository for tests. @module */
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

/** A bare repository and a clone to make commits in. */
export class GitFixture {
  #time = 1_700_000_000;
  private constructor(readonly folder: string, private readonly format: string) {}

  /** Path of the bare repository. */
  get bare(): string {
    return join(this.folder, "repo.git");
  }
  get url(): string {
    return `file://${this.bare}`;
  }

  static async create(format: "sha1" | "sha256" = "sha1"): Promise<GitFixture> {
    const fixture = new GitFixture(await mkdtemp(join(tmpdir(), "convoy-git-")), format);
    await fixture.run(fixture.folder, "init", "-q", `--object-format=${format}`, "--bare", "-b", "main", fixture.bare);
    await fixture.run(fixture.bare, "config", "uploadpack.allowFilter", "true");
    await fixture.run(fixture.folder, "init", "-q", `--object-format=${format}`, "-b", "main", "work");
    await fixture.git("remote", "add", "origin", fixture.bare);
    return fixture;
  }

  /** Runs git in the working copy and returns its output. */
  git(...args: string[]): Promise<string> {
    return this.run(join(this.folder, "work"), ...args);
  }

  /** Runs git in a folder, which is a bare repository if its name ends in `.git`. */
  async run(cwd: string, ...args: string[]): Promise<string> {
    const date = `${this.#time} +0000`;
    const location = cwd.endsWith(".git") ? ["--git-dir=."] : [];
    const { success, stdout, stderr } = await new Deno.Command("git", {
      args: [...location, "-c", "user.name=T", "-c", "user.email=t@example.org", ...args],
      cwd,
      // sshd can start an older git than the one on the PATH, which could not read reftables.
      env: {
        GIT_CONFIG_GLOBAL: "/dev/null",
        GIT_DEFAULT_REF_FORMAT: "files",
        GIT_AUTHOR_DATE: date,
        GIT_COMMITTER_DATE: date,
      },
    }).output();
    if (!success) throw new Error(`git ${args.join(" ")}: ${new TextDecoder().decode(stderr)}`);
    return new TextDecoder().decode(stdout).trim();
  }

  /**
   * Commits and pushes files and returns the commit hash. The content `-> x` creates a symlink. Each commit is dated
   * one minute after the previous one.
   */
  async commit(files: Record<string, string>, ...push: string[]): Promise<string> {
    this.#time += 60;
    for (const [path, content] of Object.entries(files)) {
      const file = join(this.folder, "work", path);
      await mkdir(dirname(file), { recursive: true });
      await rm(file, { force: true });
      if (content.startsWith("-> ")) await symlink(content.slice(3), file);
      else await writeFile(file, content);
    }
    await this.git("add", "-A");
    await this.git("commit", "-q", "--allow-empty", "-m", "change");
    await this.git("push", "-q", "--force", "origin", ...(push.length > 0 ? push : ["HEAD:main"]));
    return await this.git("rev-parse", "HEAD");
  }

  /** Creates a sibling repository `NAME.git` with one commit and returns the commit hash. */
  async createSibling(name: string, files: Record<string, string>): Promise<string> {
    const work = join(this.folder, name);
    await this.run(this.folder, "init", "-q", `--object-format=${this.format}`, "-b", "main", name);
    for (const [path, content] of Object.entries(files)) {
      await mkdir(dirname(join(work, path)), { recursive: true });
      await writeFile(join(work, path), content);
    }
    await this.run(work, "add", "-A");
    await this.run(work, "commit", "-q", "-m", "other");
    await this.run(this.folder, "clone", "-q", "--bare", name, `${name}.git`);
    await this.run(join(this.folder, `${name}.git`), "config", "uploadpack.allowFilter", "true");
    return await this.run(work, "rev-parse", "HEAD");
  }

  /** Stages submodules by path for the next commit, replacing `.gitmodules`. */
  async submodules(modules: Record<string, { url: string; commit: string }>): Promise<void> {
    const work = join(this.folder, "work");
    let text = "";
    for (const [path, { url, commit }] of Object.entries(modules)) {
      text += `[submodule "${path}"]\n\tpath = ${path}\n\turl = ${url}\n`;
      // Git treats an empty directory as a submodule that is not checked out.
      await mkdir(join(work, path), { recursive: true });
      await this.git("update-index", "--add", "--cacheinfo", `160000,${commit},${path}`);
    }
    await writeFile(join(work, ".gitmodules"), text);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}
