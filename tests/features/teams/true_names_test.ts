/** A commit is named only for what it has changed, and only where it has arrived. */
import assert from "node:assert/strict";
import { APPROVAL, testIncident, version } from "../incidents/on_call.ts";
import { folder, inOwnNamespace, testShop } from "./shop.ts";

const short = (commit: string): string => commit.slice(0, 7);

testShop("a commit is not blamed for a new application whose path does not exist yet", {}, async (shop, fleet) => {
  const [unrelated] = await shop.push(folder("cart", "2"));
  await fleet.applySet("news", inOwnNamespace("news"));
  await fleet.applyRelease("blog", "c1", inOwnNamespace("blog"));
  await fleet.run(30);
  const list = async (commit: string | undefined): Promise<string> =>
    (await shop.run(`status --revision ${commit}`)).match(/^\w+: \w+/gm)!.sort().join(", ");
  assert.equal(await list(unrelated), "cart: Deployed");
  for (const name of ["releaseset/news", "blog"]) {
    assert.match(await fleet.output(`wait ${name} --revision ${unrelated}`), /^error: .*not exist/m);
  }
  const [between] = await shop.push(folder("pay", "2"));
  await fleet.run(30);
  const [own] = await shop.push({ ...folder("news", "1"), ...folder("blog", "1") });
  await shop.run(`wait releaseset/news --revision ${own}`);
  assert.equal(await list(unrelated), "cart: Deployed");
  assert.equal(await list(own), "blog: Deployed, news: Deployed");
  await shop.expectStatus(unrelated, "success");
  assert.equal(await list(between), "pay: Deployed");
});

testIncident("a revert does not rename what a later step runs", { prod: APPROVAL }, async (team, fleet) => {
  const running = short(await team.ship(version("2")));
  await team.push(version("broken"));
  await fleet.run(40);
  const revert = short(await team.push(version("2")));
  const steps = RegExp(`^1 staging .* ${revert}\\n2 prod .* ${running}$`, "m");
  assert.match(await team.run("status releaseset/web"), steps);
  await team.expectState(/^Succeeded/);
  assert.match(await team.run("status releaseset/web"), steps);
  assert.match(
    await team.run("rollback releaseset/web --step prod"),
    RegExp(`changes from \\w+ \\(${running}\\) to .*\\n.*\\n +Undoes: +${running}\\n(?! +\\w{7}\\n)`),
  );
});
