import { mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { checkout, component } from "#test/support";
import type { Browser, BrowserContext, BrowserType, Page } from "#test/tools";

const WAIT_MS = 60_000;
const tools = createRequire(join(checkout, "test/tools/package.json"));

export const SCREENSHOTS = process.env["DROVER_SCREENSHOTS"] ?? join(checkout, "dist/screenshots");

export function launchChromium(): Promise<Browser> {
  const { chromium } = tools("playwright-core") as { chromium: BrowserType };
  return chromium.launch({ executablePath: component("chromium") ?? "", args: ["--no-sandbox"] });
}

/** One person with one browser profile, whose tabs share a token and a worker. */
export class Visitor {
  /** The errors in the consoles of all tabs, which include violations of the content security policy. */
  readonly errors: string[] = [];
  readonly context: BrowserContext;
  readonly #address: string;

  private constructor(context: BrowserContext, address: string) {
    this.context = context;
    this.#address = address;
    context.setDefaultTimeout(WAIT_MS);
    context.on("console", (message) => message.type() === "error" && this.errors.push(message.text()));
    context.on("weberror", (error) => this.errors.push(error.error().stack ?? ""));
    context.on("dialog", (dialog) => void dialog.dismiss().finally(() => this.errors.push("a script opened a dialog")));
  }

  static async of(browser: Browser, address: string, token = ""): Promise<Visitor> {
    const origins = token === "" ? [] : [{ origin: address, localStorage: [{ name: "drover.token", value: token }] }];
    const options = { viewport: { width: 1440, height: 900 }, ignoreHTTPSErrors: true };
    const context = await browser.newContext({ ...options, baseURL: address, storageState: { cookies: [], origins } });
    await context.grantPermissions(["clipboard-read", "clipboard-write"]);
    return new Visitor(context, address);
  }

  async open(path: string): Promise<Page> {
    const page = await this.context.newPage();
    await page.goto(new URL(path, this.#address).href);
    return page;
  }
}

/** Waits until the page shows all these texts, and nothing on it is still loading. */
export async function shows(page: Page, ...texts: readonly (string | RegExp)[]): Promise<void> {
  for (const text of texts)
    await page
      .getByRole("main")
      .getByText(text)
      .first()
      .waitFor()
      .catch(async (error: Error) => {
        throw new Error(`${page.url()} does not show ${text}:\n${await page.locator("body").innerText()}`, {
          cause: error,
        });
      });
  await page.locator("[aria-busy]").first().waitFor({ state: "detached" });
}

/** Returns the violations of accessibility rules that axe-core finds. */
export async function violationsOn(page: Page): Promise<string[]> {
  if (await page.evaluate("!window.axe"))
    await page.evaluate(readFileSync(tools.resolve("axe-core/axe.min.js"), "utf8"));
  const describe = "({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`)";
  const found = await page.evaluate<string[]>(
    `axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations.flatMap(${describe}))`,
  );
  return found.map((text) => `${new URL(page.url()).pathname} ${text}`);
}

/** Takes a screenshot in each colour scheme, and returns the violations in both. */
export async function portray(page: Page, name: string): Promise<string[]> {
  const violations: string[] = [];
  mkdirSync(SCREENSHOTS, { recursive: true });
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    violations.push(...(await violationsOn(page)));
    await page.screenshot({ path: join(SCREENSHOTS, `${name}-${colorScheme}.png`) });
  }
  return violations;
}
