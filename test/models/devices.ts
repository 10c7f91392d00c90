import { type Node, type NodeDeviceResource, type NodeResources, RequestedDevice } from "#core/model";
import { empty } from "#core/schema";
import { sampleNode } from "./samples.ts";

/** Returns a model `acme/gpu/NAME`. An id that ends with `!` stands for an unhealthy instance. */
export function sampleGpus(name: string, ids: string, attributes: Record<string, unknown> = {}): NodeDeviceResource {
  const instances = ids.split(" ").map((id) => {
    const healthy = !id.endsWith("!");
    return { id: id.replace("!", ""), healthy, healthDescription: healthy ? "" : "too hot", locality: null };
  });
  return { vendor: "acme", type: "gpu", name, instances, attributes };
}

export function nodeWithDevices(number: number, ...devices: readonly NodeDeviceResource[]): Node {
  return sampleNode(number, { nodeResources: { ...(sampleNode(number).nodeResources as NodeResources), devices } });
}

export function deviceRequest(name: string, count = 1, known: Partial<RequestedDevice> = {}): RequestedDevice {
  return empty(RequestedDevice, { name, count, ...known });
}
