import type { Locator, Page } from "#test/tools";

const TAB_PRESSES_MAX = 120;

/** The way in which a person operates a page. */
export interface Hands {
  activate(target: Locator): Promise<void>;
  /** Replaces the text of a field or of the editor. */
  fill(target: Locator, text: string): Promise<void>;
  /** Opens a page of the navigation. */
  visit(title: string): Promise<void>;
}

export function mouse(page: Page): Hands {
  return {
    activate: (target) => target.click(),
    fill: (target, text) => target.click().then(() => replaceText(page, text)),
    visit: (title) => page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: title }).click(),
  };
}

/** Reaches everything with the Tab key or the command palette, and never sets the focus directly. */
export function keyboard(page: Page): Hands {
  const reach = async (target: Locator): Promise<void> => {
    await target.and(page.locator(":not(:disabled)")).waitFor();
    for (let presses = 0; (await target.and(page.locator(":focus")).count()) === 0; presses++) {
      if (presses === TAB_PRESSES_MAX) throw new Error(`the Tab key does not reach ${target.toString()}`);
      await page.keyboard.press("Tab");
    }
  };
  return {
    activate: (target) => reach(target).then(() => page.keyboard.press("Enter")),
    fill: (target, text) => reach(target).then(() => replaceText(page, text)),
    async visit(title) {
      await page.keyboard.press("Control+k");
      await page.getByRole("combobox", { name: "Search" }).waitFor();
      await page.keyboard.type(title);
      await page.getByRole("option", { name: title, selected: true }).waitFor();
      await page.keyboard.press("Enter");
      await page.getByRole("heading", { name: title, level: 1 }).waitFor();
    },
  };
}

async function replaceText(page: Page, text: string): Promise<void> {
  await page.keyboard.press("Control+a");
  await page.keyboard.insertText(text);
}
