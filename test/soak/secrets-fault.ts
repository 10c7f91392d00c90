import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { DatabaseJob, SecretsWorld, until } from "#test/support";
import { type Fault, Skip, type Trial } from "./fault.ts";

/** Vault stays sealed for at least this many lease durations. */
const SEALED_LEASES = 3;
/**
 * The share of the client's kills that also kill the server. It is small, because the server holds no secrets and is
 * costly to start.
 */
const SERVER_KILL_SHARE = 0.1;

export const secretsMatrix: Fault = {
  name: "secrets",
  what: "Vault is sealed, Consul fails, and the agent is killed at each step: no ghost service, orphaned lease or needless restart",
  async run(trial) {
    if (!SecretsWorld.isInstalled()) throw new Skip("OpenBao, Consul or PostgreSQL is missing; run .ci/components");
    const world = await SecretsWorld.start(trial.folder);
    trial.afterwards(() => world.stop());
    await world.connect();
    for (let round = 1; round <= (trial.rounds ?? 1); round++) {
      await new MatrixPass(world, trial, round).run();
      trial.figures.count("passes of the matrix");
    }
  },
};

/** One pass through all faults. Most steps disturb Vault and Consul together, because each start of the agent is costly. */
class MatrixPass {
  readonly #world: SecretsWorld;
  readonly #trial: Trial;
  readonly #round: number;
  readonly #leaseSeconds: number;
  readonly #all: DatabaseJob[] = [];
  readonly #running = new Set<DatabaseJob>();
  /** The two tasks of this job share a long lease, and would restart at any change of their token or credentials. */
  readonly #steady: DatabaseJob;
  readonly #rotating: DatabaseJob;

  constructor(world: SecretsWorld, trial: Trial, round: number) {
    this.#world = world;
    this.#trial = trial;
    this.#round = round;
    this.#leaseSeconds = world.shortLeaseSeconds;
    this.#steady = this.#job("steady");
    this.#rotating = this.#job("rotating");
  }

  async run(): Promise<void> {
    await this.#start();
    await this.#check();
    await this.#rotateAndRestartConsul();
    await this.#check();
    await this.#sealVaultAndWipeConsul();
    await this.#check();
    await this.#revokeTokens();
    await this.#check();
    await this.#stopAll();
  }

  /** Starts the jobs, and kills the agent right after the first login, when the leases are being requested. */
  async #start(): Promise<void> {
    const steady = this.#steady;
    await Promise.all([
      steady.run([steady.task("main"), steady.task("side")]),
      this.#rotating.runRotating(this.#leaseSeconds + 1),
    ]);
    await until("a task has logged in", () => this.#world.grantFiles().length > 0);
    await this.#killAgentWithin(0.1);
    await this.#world.startAgents();
    await Promise.all([steady.starts(), steady.starts(1, "side")]);
  }

  async #rotateAndRestartConsul(): Promise<void> {
    const world = this.#world;
    const leaving = await this.#started("restart");
    this.#trial.figures.count("requests during rotations", await this.#rotating.servesThroughRotation());
    await world.consul.kill();
    this.#running.delete(leaving);
    this.#trial.figures.time("from the end of a task until its user is gone", await leaving.stopAndTimeRevocation());
    await this.#killAgentWithin(0.7);
    await Promise.all([world.consul.run(), world.startAgents()]);
  }

  async #sealVaultAndWipeConsul(): Promise<void> {
    const world = this.#world;
    const strict = this.#job("strict");
    await strict.run([strict.task("main", { OnOutage: "stop" })], this.#leaseSeconds);
    const [leaving] = await Promise.all([this.#started("sealed"), strict.starts()]);
    await world.vault.seal();
    const leasesPassed = sleep(SEALED_LEASES * this.#leaseSeconds * 1000);
    await this.#stop(leaving);
    await this.#killAgentWithin(1.2);
    await Promise.all([world.consul.wipe(), world.startAgents()]);
    await world.consul.trust(world.server.address);
    this.#running.delete(strict);
    await this.#checkCatalogue();
    await Promise.all([strict.reaches("failed"), leaving.reaches("complete"), leasesPassed]);
    await strict.event(/The task stops because on_outage is "stop"/);
    await this.#rotating.event(/keeps its secrets, and its first lease ended/);
    // The revocation must not depend on the files of the allocation.
    assert.ok((await fetch(`${world.client.address}/v1/client/gc`, { method: "PUT" })).ok);
    assert.equal((await leaving.users()).length, 1);
    await world.vault.unseal();
    await Promise.all([this.#rotating.servesWithNewUser(), leaving.isRevoked(), strict.isRevoked()]);
  }

  async #revokeTokens(): Promise<void> {
    const { consul, vault } = this.#world;
    const rotating = this.#rotating;
    const leaving = await this.#started("revoked");
    await this.#checkCatalogue();
    const logins = (await consul.call<{ AccessorID: string; AuthMethod?: string }[]>("/acl/tokens")).filter(
      ({ AuthMethod }) => AuthMethod,
    );
    assert.notEqual(logins.length, 0);
    for (const { AccessorID } of logins) await consul.call(`/acl/token/${AccessorID}`, undefined, "DELETE");
    await consul.revokeAgentToken();
    const token = rotating.file("secrets/vault_token");
    await vault.call("auth/token/revoke", { token });
    await this.#stop(leaving);
    await this.#killAgentWithin(0.1);
    await this.#world.startAgents();
    await consul.createAgentToken();
    await this.#checkCatalogue();
    await rotating.until("it has a new token", () => rotating.file("secrets/vault_token") !== token);
    await rotating.servesWithNewUser();
  }

  async #stopAll(): Promise<void> {
    const world = this.#world;
    const token = this.#steady.file("secrets/vault_token");
    await Promise.all([...this.#running].map((job) => this.#stop(job)));
    await this.#killAgentWithin(0.02);
    await world.startAgents();
    await this.#checkCatalogue();
    await until("the agent has forgotten all secrets", () => world.grantFiles().length === 0);
    for (const job of this.#all) await job.isRevoked();
    await assert.rejects(world.vault.call("auth/token/lookup-self", undefined, token), /403/);
  }

  async #check(): Promise<void> {
    await this.#checkCatalogue();
    await this.#steady.isUndisturbed("main", "side");
    assert.equal((await this.#rotating.starts()).length, 1, "the rotating service was restarted");
  }

  async #checkCatalogue(): Promise<void> {
    const startMs = performance.now();
    await this.#world.expectServices([...this.#running].map(({ id }) => id));
    this.#trial.figures.time("until the catalogue is correct", performance.now() - startMs);
  }

  /**
   * Kills the client, and sometimes the server, after a random delay of up to `leases` lease durations. Leases are
   * longer on a slow machine, so the delay is too.
   */
  async #killAgentWithin(leases: number): Promise<void> {
    await sleep(this.#trial.random.fraction() * leases * this.#leaseSeconds * 1000);
    const { server, client } = this.#world;
    assert.ok(server.isAlive && client.isAlive, "an agent has ended by itself");
    const killsServer = this.#trial.random.fraction() < SERVER_KILL_SHARE;
    await Promise.all((killsServer ? [client, server] : [client]).map((agent) => agent.kill()));
    this.#trial.figures.count("kills of the client");
    this.#trial.figures.count("kills of the server", Number(killsServer));
  }

  #job(name: string): DatabaseJob {
    const job = new DatabaseJob(this.#world, `${name}${this.#round}`);
    this.#all.push(job);
    this.#running.add(job);
    return job;
  }

  async #started(name: string): Promise<DatabaseJob> {
    const job = await this.#job(name).run();
    await job.starts();
    return job;
  }

  #stop(job: DatabaseJob): Promise<void> {
    this.#running.delete(job);
    return job.stop();
  }
}
