/** Drives the web UI in Chromium with Playwright, and checks it with axe. @module */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { startLoopbackUi } from "../../../apiserver/ui/mod.ts";
import { kubeconfigTransport } from "../../../shared/kube/client/mod.ts";

export type { Page };

/** Without these flags, Chromium contacts Google's servers at every start. */
const FLAGS = [
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** In order of preference. The headless shell has the same engine, and starts much faster. */
const PROGRAMS = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

function findChromium(): string {
  const folders = (Deno.env.get("PATH") ?? "").split(delimiter);
  const path = PROGRAMS.flatMap((name) => folders.map((folder) => join(folder, name)))
    .find((file) => existsSync(file));
  if (!path) throw new Error("Cannot find chromium on the PATH: install it, for example with apt-get install chromium");
  return path;
}

/** Starts Chromium. Use `await using`, which also fails on script errors, CSP violations and external requests. */
export async function startBrowser(): Promise<UiBrowser> {
  return new UiBrowser(await chromium.launch({ executablePath: findChromium(), args: FLAGS }));
}

export class UiBrowser {
  readonly #problems: string[] = [];
  readonly #cleanups: (() => Promise<void>)[] = [];

  constructor(private readonly browser: Browser) {}

  /** Opens an empty page with its own storage. */
  async newPage(options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
    context.setDefaultTimeout(Number(Deno.env.get("CONVOY_BROWSER_SECONDS") ?? 90) * 1000);
    context.on("weberror", (error) => this.#problems.push(error.error().stack ?? error.error().message));
    context.on("console", (message) => {
      if (/Content Security Policy|Trusted ?(Type|HTML)/.test(message.text())) this.#problems.push(message.text());
    });
    context.on("request", (request) => {
      if (new URL(request.url()).hostname !== "127.0.0.1") this.#problems.push(`External request: ${request.url()}`);
    });
    return await context.newPage();
  }

  /** Serves the UI as `convoy ui` does for the text of a kubeconfig, and opens a path such as `/ui/clusters`. */
  async open(kubeconfig: string, path = "/ui/", options?: BrowserContextOptions): Promise<Page> {
    const transport = kubeconfigTransport(kubeconfig, { label: "test" });
    const ui = startLoopbackUi({ transport });
    this.#cleanups.push(() => ui.close().finally(() => transport.close()));
    const page = await this.newPage(options);
    await page.goto(ui.url.replace("/ui/", path));
    return page;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.browser.close();
    for (const cleanup of this.#cleanups) await cleanup();
    assert.deepEqual(this.#problems, []);
  }
}

/** Runs axe in the dark and the light theme. If CONVOY_SCREENSHOTS names a folder, saves NAME-THEME.png there. */
export async function checkAccessibility(page: Page, name: string): Promise<void> {
  if (!await page.evaluate("'axe' in window")) await page.evaluate(axe.source);
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    const folder = Deno.env.get("CONVOY_SCREENSHOTS");
    if (folder) await page.screenshot({ path: join(folder, `${name}-${colorScheme}.png`) });
    const { violations } = await page.evaluate<axe.AxeResults>(
      "axe.run({ preload: false, resultTypes: ['violations'] })",
    );
    const found = violations.flatMap(({ id, nodes }) => nodes.map((n) => `${id}: ${n.html}: ${n.failureSummary}`));
    assert.deepEqual(found, [], `${name} in the ${colorScheme} theme:\n${found.join("\n")}`);
  }
}
