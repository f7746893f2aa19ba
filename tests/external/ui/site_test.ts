import assert from "node:assert/strict";
import { run } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { startBrowser } from "../../support/ui/browser.ts";

const TYPES: Record<string, string> = { html: "text/html", js: "text/javascript", css: "text/css" };

Deno.test("the site finds a section, shows expressions as text, has the schemas and needs no other host", async () => {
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
  await page.goto(`${base}/docs/reference/set-templates.html`, { waitUntil: "networkidle" });
  assert.match(await page.getByRole("main").innerText(), /\$\{\{ cluster\.name \}\}/);
  await page.getByRole("button", { name: "Search" }).click();
  await page.getByRole("searchbox").fill("how do I move an object between Releases");
  await page.locator('a.result[href$="#moving-objects-between-releases"]').click();
  await page.getByRole("heading", { name: "Moving objects between Releases" }).waitFor();
  assert.match(await (await fetch(`${base}/schemas/all.json`)).text(), /ReleaseSet/);
});
