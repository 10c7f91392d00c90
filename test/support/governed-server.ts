import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AgentProcess } from "./agent-process.ts";
import { type CommandResult, drover } from "./drover.ts";

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
}

/** A server with access control and without a client. Requests use its management token unless they name another. */
export class GovernedServer {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-governed-"));
  readonly secret: string = randomUUID();
  agent!: AgentProcess;

  async start(configuration = ""): Promise<void> {
    writeFileSync(join(this.folder, "agent.hcl"), `server { enabled = true } acl { enabled = true } ${configuration}`);
    await this.restart();
    await this.put("/v1/acl/bootstrap", { BootstrapSecret: this.secret });
  }

  async restart(): Promise<void> {
    const args = ["-config", "agent.hcl", "-data-dir", join(this.folder, "data")];
    this.agent = await AgentProcess.start(args, this.folder, undefined, "health");
  }

  async send(
    method: string,
    path: string,
    body?: object,
    secret = this.secret,
  ): Promise<{ status: number; text: string }> {
    const answer = await fetch(this.agent.address + path, {
      method,
      headers: { "X-Nomad-Token": secret },
      ...(body && { body: JSON.stringify(body) }),
    });
    return { status: answer.status, text: await answer.text() };
  }

  /** Throws unless the write succeeds. */
  async put(path: string, body: object): Promise<string> {
    const { status, text } = await this.send("PUT", path, body);
    if (status !== 200) throw new Error(`PUT ${path}: ${status} ${text}`);
    return text;
  }

  /** Creates an ACL policy, a role and a token, all with the same name. */
  async tokenWith(Name: string, Rules: string): Promise<Token> {
    await this.put(`/v1/acl/policy/${Name}`, { Name, Rules });
    await this.put("/v1/acl/role", { Name, Policies: [{ Name }] });
    return JSON.parse(await this.put("/v1/acl/token", { Name, Type: "client", Roles: [{ Name }] })) as Token;
  }

  command(noun: string, verb: string, ...args: string[]): Promise<CommandResult> {
    return drover([noun, verb, "-token", this.secret, ...args], this.folder, this.agent.address);
  }

  async remove(): Promise<void> {
    await this.agent.stop();
    rmSync(this.folder, { recursive: true });
  }
}
