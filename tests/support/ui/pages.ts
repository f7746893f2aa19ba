/** Navigates the UI's pages and performs actions as a user would. @module */
import type { Locator } from "playwright-core";
import type { System } from "../../harness/system.ts";
import type { Page } from "./browser.ts";

export const see = (page: Page, text: string | RegExp): Promise<void> =>
  page.getByText(text).filter({ visible: true }).first().waitFor();
export const openTab = (page: Page, name: string): Promise<void> =>
  page.getByRole("navigation", { name: "Sections" }).getByRole("link", { name }).click();
export const openSection = (page: Page, name: string): Promise<void> =>
  page.getByRole("navigation", { name: "Main" }).getByRole("link", { name }).click();

/** Opens an action's dialog with the keyboard, and waits for a text in its preview. */
export async function preview(page: Page, name: string, text: string | RegExp): Promise<void> {
  await page.getByRole("button", { name, exact: true }).first().press("Enter");
  await reviewUntil(page, page.getByRole("dialog").getByText(text).filter({ visible: true }));
}

export async function confirm(page: Page, name: string): Promise<void> {
  const button = page.getByRole("dialog").getByRole("button", { name, exact: true, disabled: false });
  await reviewUntil(page, button);
  await button.click();
  await page.getByRole("dialog").waitFor({ state: "hidden" });
}

/**
 * Waits for an element of a dialog. A Release and its inventory arrive on separate watches, so a dialog may have opened
 * on an earlier state and ask for another review.
 */
export async function reviewUntil(page: Page, expected: Locator): Promise<void> {
  const review = page.getByRole("dialog").getByRole("button", { name: "Review again" });
  for (;;) {
    await expected.or(review).first().waitFor();
    if (!await review.isVisible()) return;
    await review.click();
  }
}

export const adminKubeconfig = (system: System): Promise<string> => Deno.readTextFile(system.ready.kubeconfig!);
