import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { BUSYBOX_IMAGE, ContainerDaemon, drover, eventLines, until } from "#test/support";
import { canRun, hostAddress, Machine } from "./machine.ts";

const CLIENT = `bridge_network_name = "apps"
bridge_network_subnet = "10.50.0.0/24"
bridge_network_subnet_ipv6 = "fd50::/64"
bridge_network_hairpin_mode = true
cni_allow_address_args = true
meta { side = "private" }
host_network "private" {
  cidr = "10.2.0.0/24"
  reserved_ports = "20000-31999"
}`;

let machine: Machine;
let docker: ContainerDaemon;

const command = async (...args: string[]) => (await drover(args, machine.folder, machine.agent.address)).out;
const service = (Name: string, AddressMode: string, more = {}) => ({
  Name,
  AddressMode,
  Provider: "nomad",
  PortLabel: "http",
  ...more,
});

function addressOf(name: string): Promise<string> {
  return until(`the service ${name} is registered`, async () => {
    const [found] = await machine.agent.call<{ Address: string; Port: number }[]>(`/v1/service/${name}`);
    return found && `${found.Address.includes(":") ? `[${found.Address}]` : found.Address}:${found.Port}`;
  });
}

function isolatedTask(Driver: string, script: string, config = {}): object {
  const Config = {
    command: "/bin/sh",
    args: ["-c", script],
    ...(Driver === "docker" && { image: BUSYBOX_IMAGE }),
    ...config,
  };
  const LogConfig = { MaxFiles: 1, MaxFileSizeMB: 1 };
  return { Name: Driver, Driver, Config, LogConfig, KillSignal: "SIGKILL", Resources: { CPU: 100, MemoryMB: 32 } };
}

describe.runIf(canRun && ContainerDaemon.isAvailable("docker"))("the networks of groups", () => {
  beforeAll(async () => {
    docker = await ContainerDaemon.start("docker");
    machine = new Machine();
    await machine.start(CLIENT, docker.pluginBlock());
  });
  afterAll(() => Promise.all([machine.stop(), docker.stop()]));

  test.concurrent("five services find each other on one bridge", async () => {
    const names = ["a", "b", "c", "d", "e"];
    for (const name of names)
      await machine.serve(name, { Mode: "bridge" }, undefined, { Services: [service(name, "alloc")] });
    const addresses = await Promise.all(names.map(addressOf));
    for (const address of addresses) expect(address).toMatch(/^10\.50\.0\.\d+:80$/);
    for (const name of names) {
      const { ID } = await machine.allocation(name);
      expect(await Promise.all(addresses.map((address) => machine.page(address, ID)))).toEqual(names);
    }
  });

  test.concurrent("a task has its own host name, DNS and addresses, and its mapped port is reachable", async () => {
    const DNS = { Servers: ["${attr.unique.network.ip-address}"], Searches: ["shop.test"], Options: ["ndots:2"] };
    const script =
      "hostname; cat /etc/resolv.conf; grep -m1 web-0 /etc/hosts; echo $NOMAD_ALLOC_ADDR_http $NOMAD_ADDR_http";
    const Checks = [{ Type: "tcp", PortLabel: "80", AddressMode: "alloc_ipv6", Interval: 1e9, Timeout: 1e9 }];
    const Services = [service("web", "auto"), service("web6", "alloc_ipv6", { Checks })];
    await machine.serve("web", { Mode: "bridge", Hostname: "web-${NOMAD_ALLOC_INDEX}", DNS }, script, { Services });
    const web = await machine.allocation("web");
    const { Address, AddressIPv6, InterfaceName } = web.NetworkStatus;
    const page = `web-0\nnameserver 10.1.0.1\nsearch shop.test\noptions ndots:2\n${Address} web-0\n${Address}:80 ${hostAddress(web)}`;
    for (const from of [undefined, "neighbour", web.ID])
      expect(await machine.page(await addressOf("web"), from)).toBe(page);
    expect([InterfaceName, await addressOf("web6")]).toEqual(["eth0", `[${AddressIPv6}]:80`]);
    expect(await machine.page(`[${AddressIPv6}]:80`)).toBe(page);
    await until("the check passes", async () => {
      const checks = await machine.agent.call<Record<string, { Status: string }>>(
        `/v1/client/allocation/${web.ID}/checks`,
      );
      return Object.values(checks)[0]?.Status === "success";
    });
    // The neighbour has no route to the bridge, so it can only answer a masqueraded packet.
    const inside = await command("alloc", "exec", web.ID, "/bin/sh", "-c", "hostname; busybox ping -c1 10.1.0.2");
    expect(inside).toMatch(/^web-0\n.*1 packets received/s);
  });

  test.concurrent("a port in a host network answers only there, and avoids the reserved ports", async () => {
    await machine.serve("private", { Mode: "bridge", DynamicPorts: [{ Label: "http", HostNetwork: "${meta.side}" }] });
    expect(hostAddress(await machine.allocation("private"))).toBe("10.2.0.1:32000");
    expect(await machine.page("10.2.0.1:32000", "neighbour")).toBe("private");
    expect(await machine.get("10.1.0.1:32000", "neighbour")).toBeUndefined();
    expect(machine.agent.output).not.toContain("has no effect");
  });

  test.concurrent("mode none has only loopback, and mode host can have its own DNS servers", async () => {
    await machine.serve("alone", { Mode: "none" }, "ip -o link show up | cut -d: -f2");
    const host = { DNS: { Servers: ["10.1.0.2"] }, DynamicPorts: [{ Label: "http" }] };
    await machine.serve("host", host, "grep nameserver /etc/resolv.conf");
    expect(await machine.page("127.0.0.1:80", (await machine.allocation("alone")).ID)).toBe("lo");
    expect(await machine.page(hostAddress(await machine.allocation("host")))).toBe("nameserver 10.1.0.2");
    expect(await machine.shell("cat /etc/resolv.conf")).not.toContain("10.1.0.2");
  });

  test.concurrent("a job waits until its CNI network exists, and the plugins get the job's arguments", async () => {
    await machine.serve(
      "lab",
      { Mode: "cni/lab", CNI: { Args: { IP: "10.60.0.77" } } },
      "grep nameserver /etc/resolv.conf",
    );
    expect(await command("job", "why", "lab")).toContain("network mode cni/lab is missing");
    machine.addNetwork("lab", "10.60.0.0/24", { dns: { nameservers: ["10.60.0.1"] } });
    expect((await machine.allocation("lab")).NetworkStatus.Address).toBe("10.60.0.77");
    expect(await machine.page("10.60.0.77:80")).toBe("nameserver 10.60.0.1");
  });

  test.concurrent("the error of a plugin becomes an event of the task", async () => {
    await machine.serve("refused", { Mode: "bridge", CNI: { Args: { IP: "nonsense" } } });
    const events = eventLines(await machine.allocation("refused", "failed")).join("\n");
    expect(events).toMatch(/cannot set up the network "bridge": the CNI plugin bridge failed: .*nonsense/);
  });

  test.concurrent("a container shares loopback and its host name with the other tasks of its group", async () => {
    const fetch = "until busybox wget -qO local/index.html 127.0.0.1:81; do sleep 0.1; done";
    const Tasks = [
      isolatedTask("docker", "hostname >/local/index.html; exec httpd -f -p 127.0.0.1:81 -h /local"),
      isolatedTask("raw_exec", `${fetch}; exec busybox httpd -f -p 80 -h $NOMAD_TASK_DIR`),
    ];
    await machine.serve("mixed", { Mode: "bridge", Hostname: "together" }, undefined, { Tasks });
    expect(await machine.page(hostAddress(await machine.allocation("mixed")), "neighbour")).toBe("together");
  });

  test.concurrent("a service can have the address that Docker has given to its container", async () => {
    const Tasks = [
      { ...isolatedTask("docker", "exec sleep 600"), Services: [service("own", "driver", { PortLabel: "81" })] },
    ];
    await machine.serve("own", {}, undefined, { Tasks });
    const [container = ""] = await docker.containers((await machine.allocation("own")).ID);
    expect(await addressOf("own")).toBe(
      await docker.command("inspect", "-f", "{{.NetworkSettings.IPAddress}}:81", container),
    );
  });

  test("nothing is left when the jobs have stopped", async () => {
    expect((await machine.traces()).length).toBeGreaterThan(100);
    await machine.stopJobs();
    await expect.poll(() => machine.traces(), { timeout: 120_000, interval: 500 }).toEqual([]);
    await expect.poll(() => docker.containers(), { timeout: 60_000, interval: 500 }).toEqual([]);
  });
});
