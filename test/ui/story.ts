import { expect } from "vitest";
import type { FederatedRegion } from "#test/support";
import type { Page } from "#test/tools";
import { shows } from "./browser.ts";
import type { Hands } from "./hands.ts";
import { rolledOut } from "./world.ts";

function jobFile(name: string, script: string, more = ""): string {
  return `job "${name}" {
  group "web" {
    ${more}
    restart { attempts = 0 }
    reschedule {
      attempts  = 0
      unlimited = false
    }
    ephemeral_disk { size = 200 }
    task "app" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "${script}"]
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}`;
}

const serving = (greeting: string): string =>
  `echo ${greeting}; echo no config >&2; touch local/log; exec tail -f local/log`;
const rolling = (count: number): string =>
  `count = ${count}\n    update {\n      canary = 1\n      max_parallel = 2\n      min_healthy_time = "100ms"\n    }`;

/** An operator's day: run a job, scale it, roll out and promote, find a failure, read logs, enter a task, drain a node. */
export class Story {
  readonly #page: Page;
  readonly #hands: Hands;
  readonly #region: FederatedRegion;
  readonly #name: string;
  readonly #inspect: (moment: string) => Promise<void>;

  /** `inspect` is called at the moments that only the story reaches. */
  constructor(
    page: Page,
    hands: Hands,
    region: FederatedRegion,
    name: string,
    inspect: (moment: string) => Promise<void>,
  ) {
    [this.#page, this.#hands, this.#region, this.#name, this.#inspect] = [page, hands, region, name, inspect];
  }

  async tell(): Promise<void> {
    await this.#run();
    await this.#scale();
    await this.#rollOut();
    await this.#findFailure();
    await this.#readLogsAndEnter();
    await this.#drain();
  }

  async #run(): Promise<void> {
    await this.#follow("Run a job");
    await this.#hands.fill(
      this.#page.getByRole("textbox", { name: "Job file" }),
      jobFile(this.#name, "true", "cuont = 1"),
    );
    await shows(this.#page, "Unsupported argument", /Did you mean "count"/, "Line 3");
    await this.#inspect("diagnostics");
    await this.#submit(jobFile(this.#name, serving("first version"), rolling(1)), "1 allocation will start.");
    await shows(this.#page, /^1 of 1$/);
    // A job cannot be scaled during a rollout.
    await this.#rolloutEnds(0);
  }

  async #scale(): Promise<void> {
    await this.#press("Scale");
    const dialog = this.#page.getByRole("dialog");
    await this.#hands.fill(dialog.getByLabel("Count"), "2");
    await shows(this.#page);
    await dialog.getByText("This starts 1 allocation").waitFor();
    await this.#hands.activate(dialog.getByRole("button", { name: "Copy" }));
    await dialog.getByText("Copied").waitFor();
    const place = `-address=${this.#region.agent.address} -region=${this.#region.name} -namespace=default`;
    const command = `drover job scale ${place} ${this.#name} web 2`;
    expect(await this.#page.evaluate("navigator.clipboard.readText()")).toBe(command);
    await this.#inspect("scale");
    await this.#confirm("Scale");
    await shows(this.#page, /^2 of 2$/, "Group web from 1 to 2");
    await this.#rolloutEnds(1);
  }

  async #rollOut(): Promise<void> {
    await this.#follow("Definition");
    await this.#submit(
      jobFile(this.#name, serving("second version"), rolling(2)),
      "1 allocation will start as a canary.",
    );
    await shows(this.#page, "Rollout of version 2", "1 of 1 canaries healthy");
    await this.#press("Promote");
    await this.#confirm("Promote");
    await this.#rolloutEnds(2);
    await this.#follow("Versions");
    await shows(this.#page, /first version.*=>.*second version/);
    await this.#inspect("versions");
  }

  async #findFailure(): Promise<void> {
    const name = `${this.#name}-import`;
    await this.#hands.visit("Jobs");
    await this.#follow("Run a job");
    await this.#submit(jobFile(name, "echo the database refuses the password >&2; exit 3"), "1 allocation will start.");
    await this.#hands.visit("Overview");
    const concern = this.#page.getByRole("listitem").filter({ hasText: name }).filter({ hasText: "Exit Code: 3" });
    await concern.getByText("no attempt is left").waitFor();
    await this.#hands.activate(concern.getByRole("link", { name: "See the allocation" }));
    await shows(this.#page, "Exit Code: 3", "the database refuses the password");
    await this.#inspect("failure");
  }

  async #readLogsAndEnter(): Promise<void> {
    const page = this.#page;
    await this.#hands.visit("Jobs");
    await this.#follow(this.#name);
    await this.#follow("Logs");
    await shows(page, "first version", "second version", "no config");
    await this.#hands.fill(page.getByLabel("Search logs"), "SECOND");
    await shows(page, "2 of 8 lines");
    await this.#hands.activate(
      page.getByRole("navigation", { name: "Sections" }).getByRole("link", { name: "Allocations" }),
    );
    await this.#hands.activate(page.getByRole("row").filter({ hasText: "Running" }).first().getByRole("link").first());
    await this.#follow("Terminal");
    const logs = await page.context().newPage();
    await logs.goto(page.url().replace("/terminal", "/logs"));
    await shows(logs, "second version");
    await page.bringToFront();
    await this.#press("Open");
    await page.locator("textarea:focus").waitFor();
    await page.keyboard.type(
      "printf '\\033[38;2;250;120;0m%s\\033[m\\n' $((6 * 7))-$NOMAD_TASK_NAME | tee -a local/log\n",
    );
    await shows(page, "42-app");
    await this.#inspect("terminal");
    await page.keyboard.press("Shift+Tab");
    // The logs in the other tab were quiet until now.
    await shows(logs, "42-app");
    await logs.close();
  }

  async #drain(): Promise<void> {
    await this.#hands.visit("Nodes");
    await this.#hands.activate(
      this.#page
        .getByRole("row")
        .filter({ hasText: `${this.#region.name} / ` })
        .getByRole("link"),
    );
    await this.#press("Drain");
    await this.#hands.fill(this.#page.getByLabel("Deadline"), "1ms");
    await this.#confirm("Drain");
    await shows(this.#page, "It accepts no new allocations.");
    await this.#press("Make eligible");
    await this.#confirm("Make eligible");
    await this.#page.getByRole("button", { name: "Make ineligible" }).waitFor();
  }

  async #submit(text: string, effect: string): Promise<void> {
    await this.#hands.fill(this.#page.getByRole("textbox", { name: "Job file" }), text);
    await this.#page.getByRole("button", { name: "Plan" }).and(this.#page.locator(":enabled")).waitFor();
    await this.#press("Plan");
    await shows(this.#page, effect);
    await this.#inspect("plan");
    await this.#press("Run");
    await this.#confirm("Run");
  }

  async #rolloutEnds(version: number): Promise<void> {
    await rolledOut(this.#region, this.#name, version);
    await this.#page.getByRole("heading", { name: /^Rollout of/ }).waitFor({ state: "detached" });
  }

  #follow(name: string): Promise<void> {
    return this.#hands.activate(this.#page.getByRole("main").getByRole("link", { name, exact: true }).first());
  }

  #press(name: string): Promise<void> {
    return this.#hands.activate(this.#page.getByRole("main").getByRole("button", { name, exact: true }));
  }

  async #confirm(name: string): Promise<void> {
    const dialog = this.#page.getByRole("dialog");
    await this.#hands.activate(dialog.getByRole("button", { name, exact: true }));
    await dialog.waitFor({ state: "detached" });
  }
}
