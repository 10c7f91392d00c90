import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { component, GovernedServer, scriptJob } from "#test/support";
import type { Browser, Page } from "#test/tools";
import { launchChromium, shows, Visitor } from "./browser.ts";

describe.skipIf(!component("chromium"))("a session of the web UI", () => {
  const server = new GovernedServer();
  let browser: Browser;
  let visitor: Visitor;

  beforeAll(async () => {
    [browser] = await Promise.all([launchChromium(), server.start()]);
    await server.put("/v1/jobs", scriptJob("web", "true"));
  });
  afterAll(() => Promise.all([browser?.close(), server.remove()]));
  afterEach(() => visitor.context.close());

  async function open(path: string, token = server.secret): Promise<Page> {
    visitor = await Visitor.of(browser, server.agent.address, token);
    return visitor.open(path);
  }

  test("offers commands that do not depend on the variables of the user's shell", async () => {
    const page = await open("/ui/jobs/web@default");
    await page.getByRole("button", { name: "Stop", exact: true }).click();
    expect(await page.getByRole("dialog").locator(".copyable code").innerText()).toBe(
      `drover job stop -address=${server.agent.address} -region=global -namespace=default web`,
    );
  });

  test("hides the secret of a new token when the user signs out in another tab", async () => {
    await server.tokenWith("guest", 'node { policy = "read" }');
    const page = await open("/ui/tokens");
    await page.getByRole("button", { name: "Create" }).click();
    for (const field of ["Name", "Policies"]) await page.getByRole("dialog").getByLabel(field).first().fill("guest");
    await page.keyboard.press("Enter");
    await shows(page, "This is the secret of the new token.");
    await (await visitor.open("/ui/settings/tokens")).getByRole("button", { name: "Sign out" }).click();
    await shows(page, "Sign in to see this.");
    await page.getByText("This is the secret of the new token.").waitFor({ state: "detached" });
  });

  test("unlocks an editor that appeared before the user was known", async () => {
    const page = await open("/ui/jobs/run", "");
    await shows(page, '"example"');
    const other = await visitor.open("/ui/settings/tokens");
    await other.getByLabel("Secret ID").fill(server.secret);
    await other.keyboard.press("Enter");
    await page.getByRole("button", { name: "Plan" }).waitFor();
    expect(await page.getByRole("textbox", { name: "Job file" }).getAttribute("aria-readonly")).toBeNull();
  });

  test("can be ended although its token no longer works", async () => {
    const page = await open("/ui/settings/tokens", "deleted");
    await shows(page, "Your token no longer works.");
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByText("Your token no longer works.").waitFor({ state: "detached" });
    expect(await page.evaluate("localStorage.getItem('drover.token')")).toBeNull();
  });

  test("notices a sign-out that happened while the page waited in the history", async () => {
    const page = await open("/ui/jobs");
    await shows(page, /^web$/);
    await page.evaluate(
      "localStorage.clear(); dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))",
    );
    await shows(page, "Sign in to see this.");
  });

  test("begins in a tab that was opened before the agent was upgraded", async () => {
    const { SecretID } = await server.tokenWith("viewer", 'namespace "default" { policy = "read" }');
    const page = await open("/ui/settings/tokens", "");
    await page.route(/\/assets\/rules-/, (route) => route.fulfill({ status: 404 }));
    await page.getByLabel("Secret ID").fill(SecretID);
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "viewer" }).waitFor();
  });
});
