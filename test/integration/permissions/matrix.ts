import { type AllocRow, until } from "#test/support";
import { type Answer, type Call, withToken } from "./api.ts";
import { type Caller, isAllowed, isForNodes } from "./callers.ts";
import { fillIn } from "./objects.ts";
import type { Region } from "./region.ts";
import { aclRows, type Row, rows } from "./table.ts";

type Agent = "server" | "client" | "task";
type Outcome = "allowed" | "denied" | "disabled" | "something else";
/** The parts of a row that name objects, with real ids. */
type Target = Pick<Row, "path" | "body" | "shows">;
export type Targets = ReadonlyMap<Row, Target>;

/** One request of the matrix: a caller sends one method of a row to one agent. */
interface Cell {
  readonly agent: Agent;
  readonly row: Row;
  readonly method: string;
  readonly caller: Caller;
}

/** The region counts as quiet after this long without a change. Nodes batch their reports for a shorter time. */
const QUIET_MS = 400;
const ATTEMPTS_MAX = 5;

export function cellsOf(agent: Agent, callers: readonly Caller[]): Cell[] {
  return rows.flatMap((row) => {
    const trying = callers.filter(({ tries }) => tries?.(row) ?? true);
    return row.methods.flatMap((method) => trying.map((caller) => ({ agent, row, method, caller })));
  });
}

/** Sends the requests of cells, and collects the answers that the table does not expect. */
export class Matrix {
  readonly #region: Region;
  readonly #lasting: ReadonlyMap<string, string>;
  readonly #tried = new Map<Cell, Outcome>();
  /** The names of the affected callers, keyed by the description of the unexpected answer. */
  readonly #surprises = new Map<string, Set<string>>();

  constructor(region: Region, lasting: ReadonlyMap<string, string>) {
    this.#region = region;
    this.#lasting = lasting;
  }

  count(outcome: Outcome): number {
    return [...this.#tried.values()].filter((each) => each === outcome).length;
  }

  takeSurprises(): string[] {
    const lines = [...this.#surprises].map(
      ([what, names]) => `${what} for ${names.size} callers: ${[...names].slice(0, 6).join("; ")}`,
    );
    this.#surprises.clear();
    return lines;
  }

  async createTargets(): Promise<Targets> {
    const targets = new Map<Row, Target>();
    for (const row of rows) targets.set(row, await this.#targetOf(row));
    return targets;
  }

  /** Tries cells concurrently on shared `targets`. The requests must not change those objects. */
  async tryOn(targets: Targets, cells: readonly Cell[]): Promise<void> {
    const queue = cells.values();
    const work = async (): Promise<void> => {
      for (const cell of queue) await this.#try(cell, targets.get(cell.row) as Target);
    };
    await Promise.all(Array.from({ length: 8 }, work));
  }

  /**
   * Tries the cells that should not be denied, each on new objects. To save time, only the management token tries POST.
   */
  async tryAllowed(cells: readonly Cell[]): Promise<void> {
    for (const cell of cells) {
      const isRepeated = cell.method === "POST" && !cell.caller.grants.has("is:management");
      if (this.#expected(cell) !== "denied" && !isRepeated) await this.#try(cell, await this.#targetOf(cell.row));
    }
  }

  /**
   * Tries the denied cells, and returns whether the state stayed the same. A late report from a node also changes the
   * state, so after a change it tries again with new objects. That cannot hide a bug, because a denied request that
   * wrongly changes the state would do so on every attempt.
   */
  async tryDenied(cells: readonly Cell[]): Promise<boolean> {
    const denied = cells.filter((cell) => this.#expected(cell) === "denied");
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const targets = await this.createTargets();
      const before = await this.#quietState();
      await this.tryOn(targets, denied);
      if ((await this.#quietState()) === before) return true;
      if (this.#surprises.size > 0) break;
    }
    return false;
  }

  #quietState(): Promise<string> {
    let last = { state: "", sinceMs: 0 };
    return until("the region is quiet", async () => {
      const state = await this.#state();
      const allocations = await this.#region.get<AllocRow[]>(`/v1/node/${this.#lasting.get("node")}/allocations`);
      const isStarting = allocations.some(({ ClientStatus }) => ClientStatus === "pending");
      if (isStarting || state !== last.state) last = { state, sinceMs: Date.now() };
      return Date.now() - last.sinceMs > QUIET_MS && state;
    });
  }

  /**
   * Returns the applied index of the log, and the state that requests can change without a log entry. Signals and
   * restarts cause task events, so they advance the index. Entries for timelines are subtracted from the index, because
   * the leader writes them with a delay.
   */
  async #state(): Promise<string> {
    const { client, managementToken } = this.#region;
    const { stats } = await this.#region.get<{ stats: { raft: { applied_index: string } } }>("/v1/agent/self");
    const { text } = await this.#region.server.get("/v1/metrics?format=prometheus", withToken(managementToken));
    const timelineEntries = /^drover_fsm_update_timelines_count.* (\d+)$/m.exec(text)?.[1] ?? 0;
    const paths = [
      "client/metadata",
      "agent/servers",
      `client/fs/cat/${this.#lasting.get("alloc")}?path=main/local/commands`,
    ];
    const local = await Promise.all(paths.map((path) => client.get(`/v1/${path}`, withToken(managementToken))));
    return JSON.stringify([
      String(BigInt(stats.raft.applied_index) - BigInt(timelineEntries)),
      local,
      await this.#region.get("/v1/agent/keyring/list"),
    ]);
  }

  async #targetOf({ path, body, shows }: Row): Promise<Target> {
    return JSON.parse(await fillIn(this.#region, this.#lasting, JSON.stringify({ path, body, shows }))) as Target;
  }

  #expected({ agent, caller, row }: Cell): Outcome {
    // The socket of a task requires a token for every endpoint, even without access control.
    if (agent === "task" && caller.name === "no token") return "denied";
    if (agent === "task" && row.path.startsWith("/v1/agent/channel")) return "denied";
    if (!this.#region.hasAccessControl && !isForNodes(row)) return aclRows.includes(row) ? "disabled" : "allowed";
    return isAllowed(caller, row) ? "allowed" : "denied";
  }

  async #try(cell: Cell, target: Target): Promise<void> {
    const { agent, row, method, caller } = cell;
    const answer = await this.#region[agent].send(callOf(cell, target), caller.credentials);
    const [expected, outcome] = [this.#expected(cell), outcomeOf(row, target, answer)];
    this.#tried.set(cell, outcome);
    if (outcome === expected) return;
    const detail = outcome === "allowed" ? "" : ` ${answer.text.replace(/[\da-f-]{36}/g, "ID").slice(0, 140)}`;
    const what = `${agent}: ${method} ${row.path} (${row.needs.slice(0, 50)}) should be ${expected}, but is ${outcome} (${answer.status}${detail})`;
    this.#surprises.set(what, (this.#surprises.get(what) ?? new Set<string>()).add(caller.name));
  }
}

function callOf({ method, caller: { claimedNamespace = "team" } }: Cell, { path, body }: Target): Call {
  return {
    method,
    path: path.replace("namespace=team", `namespace=${claimedNamespace}`),
    body: body && JSON.stringify(body),
  };
}

function outcomeOf(
  { isById, refusal, answers = /^20[04] / }: Row,
  { shows }: Target,
  { status, text }: Answer,
): Outcome {
  const line = `${status} ${text}`;
  if (line.startsWith("400 ACL support disabled")) return "disabled";
  if (status === 403 || line.startsWith("401 Unauthorized") || refusal?.test(line)) return "denied";
  if (answers.test(line)) return text.includes(shows ?? "") ? "allowed" : "denied";
  return isById && /^404 |^500 .*(not found|no such|does not exist)/i.test(line) ? "denied" : "something else";
}
