import assert from "node:assert/strict";
import { join } from "node:path";
import { checkout } from "./checkout.ts";
import { postgresProgram } from "./postgres-process.ts";
import { recordingTask, SecretsJob } from "./secrets-job.ts";

const LONG_LEASE_SECONDS = 3600;
const REVOCATION_MS = 5_000;

/** A job that is registered in Consul and gets its credentials from a database role of its own. */
export class DatabaseJob extends SecretsJob {
  /** Returns a task that gets the credentials both in a file and in its environment. */
  task(name: string, vault: object = {}, template: object = {}, script?: string): object {
    const block = (DestPath: string, text: string, Envvars: boolean) => {
      const EmbeddedTmpl = `{{with secret "database/creds/${this.id}"}}${text}{{end}}`;
      return { DestPath, EmbeddedTmpl, Envvars, Splay: 0 };
    };
    const Templates = [
      { ...block("secrets/database", "{{.Data.username}} {{.Data.password}}", false), ...template },
      { ...block("secrets/env", "SHOWN={{.Data.username}}", true), ChangeMode: "noop" },
    ];
    return recordingTask(name, { Vault: { Role: "database", ...vault }, Templates }, script);
  }

  async run(tasks = [this.task("main")], ttlSeconds = LONG_LEASE_SECONDS, maxTtlSeconds?: number): Promise<this> {
    await this.world.vault.addDatabaseRole(this.id, ttlSeconds, maxTtlSeconds);
    return this.register(tasks, { Services: [{ Name: this.id, Tags: ["job"] }] });
  }

  /** Runs an HTTP service whose database user is replaced after about one lease. */
  runRotating(leaseSeconds: number): Promise<this> {
    const program = join(checkout, "test/support/database-service.cjs");
    const script = `exec ${process.execPath} ${program} ${postgresProgram("psql")} ${this.world.postgres.port}`;
    const task = this.task("main", { ChangeMode: "noop" }, { ChangeMode: "signal", ChangeSignal: "SIGWINCH" }, script);
    return this.run([task], leaseSeconds, leaseSeconds + 1);
  }

  userInFile(task = "main"): string {
    return this.file("secrets/database", task).split(" ")[0] ?? "";
  }

  users(): Promise<string[]> {
    return this.world.postgres.query(`SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-${this.id}-%'`);
  }

  leases(): Promise<string[]> {
    return this.world.vault.list(`sys/leases/lookup/database/creds/${this.id}`);
  }

  /** Waits until the service works with a database user that was issued after this call, and returns that user. */
  async servesWithNewUser(): Promise<string> {
    await this.starts();
    const old = this.userInFile();
    await this.until("the file has a new user", () => this.userInFile() !== old);
    return this.until("it serves", async () => {
      const user = await this.#ask();
      return user === this.userInFile() && user;
    });
  }

  /**
   * Sends requests until the current user has been replaced and dropped. None may fail. Returns the number of requests.
   */
  async servesThroughRotation(): Promise<number> {
    const first = await this.servesWithNewUser();
    let requests = 0;
    await this.until("the first user is dropped", async () => {
      const isDropped = this.userInFile() !== first && !(await this.users()).includes(first);
      assert.match(await this.#ask(), /^v-\S+$/);
      requests++;
      return isDropped;
    });
    return requests;
  }

  /** Stops the job, and returns the time from the end of its task until its database user was seen to be gone. */
  async stopAndTimeRevocation(): Promise<number> {
    assert.equal((await this.users()).length, 1);
    await this.stop();
    await this.isRevoked();
    const goneMs = Date.now();
    await this.reaches("complete");
    const state = (await this.allocation()).TaskStates?.["main"] as { FinishedAt?: string };
    const tookMs = goneMs - Date.parse(state.FinishedAt ?? "");
    assert.ok(tookMs <= REVOCATION_MS, `the user of ${this.id} was dropped after ${tookMs} ms`);
    return tookMs;
  }

  /** Waits until Vault has no lease for the job, and checks that no database user is left. */
  async isRevoked(): Promise<void> {
    await this.until("Vault has no lease", async () => (await this.leases()).length === 0);
    assert.deepEqual(await this.users(), [], `${this.id} has left a database user for which Vault has no lease`);
  }

  /** Checks that the tasks have started only once, and still have the only user and the only lease of the job. */
  async isUndisturbed(...tasks: readonly string[]): Promise<void> {
    await this.until("Vault has one lease", async () => (await this.leases()).length === 1);
    const users = await this.users();
    for (const task of tasks) {
      assert.deepEqual(await this.starts(1, task), users, `${this.id}/${task} was restarted, or has another user`);
      assert.deepEqual([this.userInFile(task)], users);
    }
    await this.reaches("running");
  }

  async #ask(): Promise<string> {
    const port = await this.until("it listens", () => this.file("local/port") || undefined);
    const answer = await fetch(`http://127.0.0.1:${port}`, { headers: { connection: "close" } });
    return (await answer.text()).trim();
  }
}
