import { expect, test } from "vitest";
import { parseJobFile, validateJob } from "#core/jobspec";
import { missingFeatures } from "#core/features";
import { Allocation, type Job, type Node, type Service, takesAnyEnvoy, type Task, type TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { sampleNode } from "#test/models";
import { chooseEnvoyDriver, connectVariables, ENVOY_IMAGE, proxyDefinition, withEnvoyDriver } from "./mod.ts";

function stored(mode: string, proxy: string, more = ""): { job: Job; group: TaskGroup; errorText: string } {
  const connect = `connect {\nsidecar_service {\nproxy {\n${proxy}\n}\n}\n${more}\n}`;
  const body = `network {\nmode = "${mode}"\n}\nservice {\nname = "web"\nport = "8080"\n${connect}\n}`;
  const { job: draft } = parseJobFile(`job "j" {\ngroup "g" {\n${body}\ntask "t" {\ndriver = "exec"\n}\n}\n}`);
  const { job, errorText } = validateJob(draft as NonNullable<typeof draft>, { newId: () => "id" });
  return { job, errorText, group: job.taskGroups?.[0] as TaskGroup };
}

/** Gives each dynamic port of the group a number from 20000 upwards. */
function placed(group: TaskGroup) {
  const ports = (group.networks?.[0]?.dynamicPorts ?? []).map((port, at) => ({
    ...port,
    value: 20_000 + at,
    hostIp: "10.0.0.1",
  }));
  const allocation = { ...empty(Allocation), allocatedResources: { shared: { ports } } } as unknown as Allocation;
  return { allocation, group, nodeAddress: "10.0.0.9", text: (written: string) => written };
}

function nodeWith(drivers: readonly string[], image = ENVOY_IMAGE): Node {
  const infos = Object.fromEntries(drivers.map((name) => [name, { healthy: true }]));
  return { ...sampleNode(1), drivers: infos, meta: { "connect.sidecar_image": image } } as unknown as Node;
}

const upstreams =
  'upstreams {\ndestination_name = "my-db"\n}\nupstreams {\ndestination_name = "api"\nlocal_bind_port = 9000\n}';

test("in host mode, upstreams take ports of the node, and the admin interface has no address", () => {
  const { group, errorText } = stored("host", upstreams);
  expect([errorText, group.networks?.[0]?.reservedPorts?.map(({ value }) => value)]).toEqual(["", [9000]]);
  const env = connectVariables(placed(group));
  expect(env).toMatchObject({ NOMAD_UPSTREAM_ADDR_my_db: "127.0.0.1:20001", NOMAD_UPSTREAM_PORT_api: "9000" });
  expect(env).not.toHaveProperty("NOMAD_ENVOY_ADMIN_ADDR_web");
  const definition = proxyDefinition(group.services?.[0] as Service, placed(group));
  expect(definition).toMatchObject({ bindAddress: "10.0.0.1", port: 20_000, localPort: 8080 });
});

test("an upstream in bridge mode needs a port, and a transparent proxy needs a network of its own", () => {
  expect(stored("bridge", upstreams).errorText).toContain('upstream "my-db" of service "web" needs a local_bind_port');
  expect(stored("host", "transparent_proxy {}").errorText).toContain("a transparent proxy needs network mode");
});

test("nested blocks in the settings of an upstream become objects", () => {
  const { group } = stored(
    "host",
    'upstreams {\ndestination_name = "db"\nconfig {\nlimits {\nmax_connections = 3\n}\n}\n}',
  );
  const definition = proxyDefinition(group.services?.[0] as Service, placed(group));
  expect(definition).toMatchObject({ upstreams: [{ config: { limits: { max_connections: 3 } } }] });
});

test("a node prefers its own Envoy, unless its operator has chosen an image", () => {
  const { group } = stored("host", "");
  const nodes = [
    nodeWith(["docker", "envoy"]),
    nodeWith(["docker", "envoy"], "own:1"),
    nodeWith(["envoy"], "own:1"),
    nodeWith(["docker"]),
  ];
  expect(nodes.map((node) => chooseEnvoyDriver(group, node))).toEqual(["envoy", "docker", "envoy", "docker"]);
  const [, proxy] = withEnvoyDriver(group, "docker", nodeWith([], "own:1")).tasks ?? [];
  expect(proxy?.config).toMatchObject({ image: "own:1", network_mode: "host" });
});

test.each([
  ["resources {\ncpu = 500\n}", true],
  ['env {\nLD_PRELOAD = "x"\n}', false],
  ['config {\nargs = ["-c", "x"]\n}', false],
  ['user = "root"', false],
])("a sidecar task with %j may run outside a container: %s", (settings, isAllowed) => {
  const { group } = stored("bridge", "", `sidecar_task {\n${settings}\n}`);
  expect(takesAnyEnvoy(group.tasks?.[1] as Task)).toBe(isAllowed);
});

test("settings that have no effect are reported", () => {
  const effects = (proxy: string) => missingFeatures(stored("host", proxy).job, () => true).map(({ effect }) => effect);
  expect(effects(`${upstreams}\nconfig {\nprotocol = "http"\n}`)).toEqual([]);
  expect(effects('config {\nenvoy_statsd_url = "x"\n}')).toEqual(["ignored"]);
  expect(effects('upstreams {\ndestination_name = "db"\ndestination_peer = "other"\n}')).toEqual(["fails"]);
});

test.each([
  ["default", "mesh-gateway", "[2001:db8::1]:443", ""],
  ["default", "mesh-gateway", "${meta.public_ip}", ""],
  ["shop", "mesh-gateway", "", 'must be in the namespace "default"'],
  ["default", "bridge", "", 'must have the name "mesh-gateway"'],
  ["default", "mesh-gateway", "gateway.example:443", "must be an IP address"],
])("a native mesh gateway in %s with the name %s and the address %j is checked", (namespace, name, wan, problem) => {
  const service = `name = "${name}"\nprovider = "nomad"\ntagged_addresses = { wan = "${wan.replace("$", "$$$$")}" }`;
  const group = `network {}\nservice {\n${service}\nconnect {\ngateway {\nmesh {}\n}\n}\n}`;
  const { job } = parseJobFile(`job "j" {\nnamespace = "${namespace}"\ngroup "g" {\n${group}\n}\n}`);
  const { errors } = validateJob(job!, { newId: () => "id" });
  expect(errors).toEqual(problem ? [expect.stringContaining(problem)] : []);
});
