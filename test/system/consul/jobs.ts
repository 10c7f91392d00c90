import { type AgentProcess, type AllocRow, type ConsulProcess, until } from "#test/support";

export interface Instance {
  readonly Service: {
    readonly ID: string;
    readonly Port: number;
    readonly Tags: readonly string[];
    readonly Meta: Readonly<Record<string, string>>;
  };
  readonly Checks: readonly { readonly Name: string; readonly Status: string; readonly Output: string }[];
}

type Alloc = AllocRow & {
  readonly NodeID: string;
  readonly DeploymentStatus: { readonly Healthy: boolean | null } | null;
};

export function instances(consul: ConsulProcess, name: string): Promise<Instance[]> {
  return consul.call(`/health/service/${name}`);
}

/** Waits until the catalogue has exactly this number of instances, and all their checks pass. */
export function passing(consul: ConsulProcess, name: string, count: number): Promise<Instance[]> {
  const look = async () => {
    const all = await instances(consul, name);
    return all.length === count && all.every(({ Checks }) => Checks.every(({ Status }) => Status === "passing")) && all;
  };
  return until(`${count} instances of ${name} pass`, look, 30_000);
}

export function allocOf(
  agent: AgentProcess,
  job: string,
  isMeant: (alloc: Alloc) => boolean = () => true,
): Promise<Alloc> {
  return until(
    `the allocation of ${job}`,
    async () => (await agent.call<Alloc[]>(`/v1/job/${job}/allocations`)).find(isMeant),
    30_000,
  );
}

export function scriptCheck(script: string, more: object = {}): object {
  return {
    Name: "script",
    Type: "script",
    Command: "/bin/sh",
    Args: ["-c", script],
    Interval: 1e9,
    Timeout: 20e9,
    ...more,
  };
}

/** Returns a script that exits when its test removes the folder, even if no agent is left to stop it. */
export function idleScript(folder: string): string {
  return `while [ -d ${folder} ]; do sleep 2; done`;
}
