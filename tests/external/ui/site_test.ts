import assert from "node:assert/strict";
import { run } from "../../../scripts/build/run.ts";
import { findFiles, ROOT } from "../../../scripts/repository.ts";
import { codeBlocks, readPage } from "../../support/docs/markdown.ts";
import { startBrowser } from "../../support/ui/browser.ts";

const TYPES: Record<string, string> = { html: "text/html", js: "text/javascript", css: "text/css" };

/**
 * Maps a search query to the page that answers it. The queries come from public issue trackers, or are terms from other
 * tools.
 */
const QUESTIONS = {
  "how do I move an object between Releases": "pruning",
  "How do I enlarge a StatefulSet's volume?": "enlarge-a-volume",
  "How do I test a feature branch on staging?": "test-a-branch",
  "How does a private submodule authenticate?": "sources",
  "how do I disable helm hooks": "hooks",
  "rollback": "rollbacks",
  "roll back": "roll-back",
  "install": "installation",
  "argo cd": "migration/README",
  "argocd": "migration/README",
  "flux": "migration/README",
  "helm": "helm",
  "prune": "pruning",
  "app of apps": "faq",
};

Deno.test("the built site works without another host", async (t) => {
  await run([Deno.execPath(), "task", "site", "--build", "--base", "/site/"], ROOT);
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    ({ url }) =>
      Deno.readFile(`${ROOT}/dist${new URL(url).pathname}`).then(
        (data) => new Response(data, { headers: { "content-type": TYPES[url.split(".").at(-1)!] ?? "" } }),
        () => new Response(null, { status: 404 }),
      ),
  );
  const base = `http://127.0.0.1:${server.addr.port}/site`;
  await using browser = await startBrowser();
  const page = await browser.newPage();
  const open = async (file: string): Promise<void> => {
    await page.goto(`${base}/${file.replace(/\.md$/, ".html")}`, { waitUntil: "networkidle" });
  };
  const countOverflows = (selector: string): Promise<number> =>
    page.evaluate(
      `[...document.querySelectorAll("${selector}")].filter((one) => one.scrollWidth > one.clientWidth).length`,
    );

  await t.step("it shows expressions as text, has the schemas, and says where its commands run", async () => {
    await open("docs/reference/set-templates.md");
    assert.match(await page.getByRole("main").innerText(), /\$\{\{ cluster\.name \}\}/);
    assert.match(await (await fetch(`${base}/schemas/all.json`)).text(), /ReleaseSet/);
    await open("index.md");
    const home = await page.getByRole("main").innerText();
    assert.match(home, /a clone of Convoy's repository/);
    assert.doesNotMatch(home, /task site/);
  });

  await t.step("one of the first two results answers a question", async () => {
    await page.getByRole("button", { name: "Search" }).click();
    for (const [question, answer] of Object.entries(QUESTIONS)) {
      await page.getByRole("searchbox").fill(question);
      await page.locator(`#localsearch-list > li:nth-child(-n+2) a.result[href*="/${answer}.html"]`).first().waitFor();
    }
    await page.getByRole("searchbox").fill("spec.render.helm");
    await page.locator('a.result[href$="#release-specrenderhelm"]').click();
    await page.getByRole("heading", { name: /^Release spec.render.helm\W+Permalink/ }).waitFor();
  });

  await t.step("the API reference fits a laptop and a phone", async () => {
    await open("docs/reference/api.md");
    for (const width of [390, 1400]) {
      await page.setViewportSize({ width, height: 900 });
      assert.equal(await countOverflows("html, .vp-doc :is(ul, table, h3, h4)"), 0, `at a width of ${width}`);
    }
  });

  await t.step("each diagram is a picture that is readable on a phone, in both themes", async () => {
    await page.setViewportSize({ width: 390, height: 900 });
    const count = (file: string): number => codeBlocks(readPage(file), "mermaid").length;
    const files = findFiles(/\.md$/, "docs/").filter(count);
    assert.ok(files.length > 0);
    for (const file of files) {
      await open(file);
      for (const [colorScheme, theme] of [["dark", "dark"], ["light", "neutral"]] as const) {
        await page.emulateMedia({ colorScheme });
        await page.locator(`.diagram[data-theme=${theme}]:has(svg .node)`).nth(count(file) - 1).waitFor();
      }
      assert.doesNotMatch(await page.getByRole("main").innerText(), /flowchart/);
      assert.equal(await countOverflows("html, .diagram"), 0, file);
      const scales: number[] = await page.evaluate(
        `[...document.querySelectorAll(".diagram svg")].map((one) => one.clientWidth / one.viewBox.baseVal.width)`,
      );
      assert.ok(Math.min(...scales) >= 0.6, `${file}: ${scales}`);
    }
  });
});
