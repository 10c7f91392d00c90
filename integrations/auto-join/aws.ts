import { AwsV4Signer } from "aws4fetch";
import { awsCredentials, instanceMetadata } from "./aws-credentials.ts";
import { type CloudRequest, formRequest, type Lookup, refuseSettings } from "./lookup.ts";

type Send = (request: CloudRequest) => Promise<string>;

/** The XML element for each address type. Within an instance, the first such element has the instance's own address. */
const addressElements: ReadonlyMap<string, string> = new Map([
  ["private_v4", "privateIpAddress"],
  ["public_v4", "ipAddress"],
  ["public_v6", "ipv6Address"],
]);

interface Task {
  readonly lastStatus: string;
  readonly tags?: readonly Readonly<Record<"key" | "value", string>>[];
  readonly attachments?: readonly { readonly details?: readonly Readonly<Record<"name" | "value", string>>[] }[];
}

export async function* addresses(lookup: Lookup): AsyncGenerator<string | undefined> {
  const [service, type] = [lookup.setting("service") || "ec2", lookup.setting("addr_type") || "private_v4"];
  const element = addressElements.get(type) ?? refuseSettings("addr_type must be private_v4, public_v4 or public_v6");
  if (service !== "ec2" && service !== "ecs") refuseSettings("service must be ec2 or ecs");
  if (service === "ecs" && type !== "private_v4")
    refuseSettings("the tasks of ECS have only addresses of the type private_v4");
  const send = await connect(lookup, service);
  yield* service === "ec2" ? instanceAddresses(lookup, element, send) : taskAddresses(lookup, send);
}

async function connect(lookup: Lookup, service: string): Promise<Send> {
  const region =
    lookup.setting("region", "AWS_REGION", "AWS_DEFAULT_REGION") ||
    (await instanceMetadata(lookup, "placement/region"));
  // The region becomes a part of the host name, so an arbitrary string could send the request to another server.
  if (!/^[a-z]+(-[a-z]+)+-\d+$/.test(region)) refuseSettings("region must be a name such as eu-west-1");
  const url =
    lookup.setting("endpoint", `AWS_ENDPOINT_URL_${service.toUpperCase()}`, "AWS_ENDPOINT_URL") ||
    `https://${service}.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  const credentials = await awsCredentials(lookup);
  return async ({ headers = {}, body = "" }) => {
    const signed = await new AwsV4Signer({
      ...credentials,
      service,
      region,
      url,
      method: "POST",
      headers,
      body,
    }).sign();
    return lookup.text(url, { method: "POST", headers: Object.fromEntries(signed.headers), body });
  };
}

/** See https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_DescribeInstances.html */
async function* instanceAddresses(lookup: Lookup, element: string, send: Send): AsyncGenerator<string | undefined> {
  const form = {
    Action: "DescribeInstances",
    Version: "2016-11-15",
    MaxResults: "200",
    "Filter.1.Name": `tag:${lookup.setting("tag_key")}`,
    "Filter.1.Value.1": lookup.setting("tag_value"),
    "Filter.2.Name": "instance-state-name",
    "Filter.2.Value.1": "running",
  };
  let token = "";
  do {
    const page = await send(formRequest({ ...form, NextToken: token }));
    for (const instance of page.split("<instanceId>").slice(1)) yield contentOf(instance, element);
    token = contentOf(page, "nextToken") ?? "";
  } while (token !== "");
}

/** Returns the content of the first element with this name. Addresses and page tokens need no unescaping. */
function contentOf(xml: string, name: string): string | undefined {
  return new RegExp(`<${name}>([^<]+)</${name}>`).exec(xml)?.[1];
}

/** See https://docs.aws.amazon.com/AmazonECS/latest/APIReference/API_DescribeTasks.html */
async function* taskAddresses(lookup: Lookup, send: Send): AsyncGenerator<string | undefined> {
  const [named, family] = [lookup.setting("ecs_cluster"), lookup.setting("ecs_family") || undefined];
  const isTagged = ({ tags }: Task): boolean =>
    (tags ?? []).some(({ key, value }) => key === lookup.setting("tag_key") && value === lookup.setting("tag_value"));
  for await (const clusters of named ? [[named]] : ecsPages(send, "ListClusters", "clusterArns", {}))
    for (const cluster of clusters)
      for await (const tasks of ecsPages(send, "ListTasks", "taskArns", { cluster, family })) {
        const described = await callEcs<{ tasks: Task[] }>(send, "DescribeTasks", {
          cluster,
          tasks,
          include: ["TAGS"],
        });
        yield* described.tasks.filter((task) => task.lastStatus === "RUNNING" && isTagged(task)).map(addressOfTask);
      }
}

function addressOfTask({ attachments = [] }: Task): string | undefined {
  return attachments.flatMap(({ details }) => details ?? []).find(({ name }) => name === "privateIPv4Address")?.value;
}

async function* ecsPages(
  send: Send,
  action: string,
  member: "clusterArns" | "taskArns",
  input: object,
): AsyncGenerator<string[]> {
  type Page = Record<typeof member, string[]> & { nextToken?: string };
  let nextToken: string | undefined;
  do {
    const page: Page = await callEcs<Page>(send, action, { ...input, nextToken });
    if (page[member].length > 0) yield page[member];
    nextToken = page.nextToken;
  } while (nextToken);
}

async function callEcs<T>(send: Send, action: string, input: object): Promise<T> {
  const headers = {
    "content-type": "application/x-amz-json-1.1",
    "x-amz-target": `AmazonEC2ContainerServiceV20141113.${action}`,
  };
  return JSON.parse(await send({ headers, body: JSON.stringify(input) })) as T;
}
