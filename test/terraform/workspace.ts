import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { checkout, component } from "#test/support";
import { type Providers, startProvider } from "./real-providers.ts";
import { startStandIn } from "./stand-in/server.ts";
import { parseState, type State } from "./state.ts";

const LIMIT_MS = 240_000;
const OUTPUT_BYTES_MAX = 64 * 2 ** 20;

export const terraform = component("terraform");
export const sources = join(checkout, "deploy/terraform");

type Environment = Readonly<Record<string, string | undefined>>;

/** A temporary copy of deploy/terraform, in which the real Terraform runs without a network. */
export class Workspace {
  readonly path: string;
  readonly #providers: readonly Providers[];

  private constructor(path: string, providers: readonly Providers[]) {
    this.path = path;
    this.#providers = providers;
  }

  static async create(): Promise<Workspace> {
    const path = mkdtempSync(join(tmpdir(), "drover-terraform-"));
    // Somebody may have applied an example in the checkout, and a test must never destroy what that created.
    cpSync(sources, path, {
      recursive: true,
      verbatimSymlinks: true,
      filter: (file) => !/^\.terraform|\.tfstate|\.tfvars(\.json)?$/.test(basename(file)),
    });
    const mirror = join(realpathSync(terraform as string), "../../plugins");
    writeFileSync(
      join(path, "terraformrc"),
      `provider_installation {\n  filesystem_mirror { path = "${mirror}" }\n}\n`,
    );
    const providers = [startStandIn(path), startProvider(mirror, "tls", path), startProvider(mirror, "random", path)];
    return new Workspace(path, await Promise.all(providers));
  }

  /** Returns a module or an example, such as `examples/laptop`, in which `terraform init` has not run yet. */
  root(folder: string, environment: Environment = {}): Root {
    return new Root(join(this.path, folder), {
      PATH: process.env["PATH"],
      HOME: this.path,
      CHECKPOINT_DISABLE: "1",
      // Terraform needs a quarter less processor time if it collects garbage less often.
      GOGC: "400",
      TF_CLI_ARGS: "-no-color",
      TF_CLI_CONFIG_FILE: join(this.path, "terraformrc"),
      TF_INPUT: "0",
      TF_REATTACH_PROVIDERS: JSON.stringify(Object.assign({}, ...this.#providers.map((each) => each.addresses))),
      ...environment,
    });
  }

  async init(folder: string, environment: Environment = {}): Promise<Root> {
    const root = this.root(folder, environment);
    await root.run("init");
    return root;
  }

  remove(): void {
    for (const each of this.#providers) each.stop();
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** A folder in which Terraform runs. */
export class Root {
  readonly path: string;
  readonly environment: Environment;

  constructor(path: string, environment: Environment) {
    this.path = path;
    this.environment = environment;
  }

  /** Runs a command of Terraform, and returns its standard output. If the command fails, the error has all its output. */
  run(...args: string[]): Promise<string> {
    const options = { cwd: this.path, env: this.environment, timeout: LIMIT_MS, maxBuffer: OUTPUT_BYTES_MAX };
    return new Promise((resolve, reject) => {
      execFile(terraform as string, args, options, (error, out) => {
        if (error) reject(new Error(`${error.message}\n${out}`));
        else resolve(out);
      });
    });
  }

  /** Sets the input variables of all later commands. */
  variables(values: object): void {
    writeFileSync(join(this.path, "test.auto.tfvars.json"), JSON.stringify(values));
  }

  /** Replaces text in a file of the copy. The path starts at this folder. */
  edit(path: string, pattern: RegExp, replacement: string): void {
    const text = readFileSync(join(this.path, path), "utf8");
    if (!pattern.test(text)) throw new Error(`${path} no longer contains ${pattern}, which the test wants to replace`);
    writeFileSync(join(this.path, path), text.replace(pattern, replacement));
  }

  state(): State {
    return parseState(readFileSync(join(this.path, "terraform.tfstate"), "utf8"));
  }

  outputs(): State["outputs"] {
    return this.state().outputs;
  }
}
