import {
  type Constraint,
  deviceInstanceName,
  deviceModelName,
  type Node,
  type NodeDeviceResource,
  type RequestedDevice,
  type TaskDevices,
  type TaskGroup,
} from "#core/model";
import type { UsageChanges } from "#core/store";
import type { Search } from "./constraint.ts";
import { idTest, isAboutIds, isNamed, modelMeets, resolveDeviceTarget } from "./device-conditions.ts";
import { type Instance, matchOffers, type Offer } from "./device-matching.ts";

export const MISSING_DEVICES = "missing devices";

/** Instances with longer names are never given out, because an allocation stores the names of its instances. */
export const INSTANCE_NAME_LENGTH_MAX = 256;

/** The reason why a node could not serve a `device` block even if all its instances were healthy and free. */
export interface MissingDevice {
  readonly kind: "device";
  /** The name in the block. */
  readonly device: string;
  /** The number of instances that the group needs, and the largest number that one suitable model has. */
  readonly needed: number;
  readonly total: number;
  /** The constraint that rules out a model with the right name, if no model is suitable. */
  readonly unmet?: { readonly model: string; readonly constraint: Constraint; readonly actual: string | undefined };
}

/** A `device` block that a node cannot serve now. */
export interface BusyDevice {
  readonly kind: "busy-device";
  readonly device: string;
  /** The names of the suitable, healthy instances that allocations hold, or that the plan gives out. */
  readonly taken: readonly string[];
  readonly unhealthy: readonly Instance[];
}

/** Says whether a healthy instance may be given out. */
export type IsFree = (instance: string) => boolean;

export function freeAfter(changes: UsageChanges, slot: number): IsFree {
  return (instance) => !changes.isDeviceTaken(slot, instance);
}

/** Finds instances on nodes for the `device` blocks of a group. */
export class DeviceNeeds {
  /** The number of instances that one allocation needs. */
  readonly count: number;
  /** The name under which placement metrics count the nodes that have too few free instances. */
  readonly dimension: string;
  /** Whether a constraint names instances, so that nodes of the same computed class may differ. */
  readonly escapesClass: boolean;
  readonly #blocks: readonly DeviceBlock[];
  readonly #weights: number;
  readonly #offers = new Map<Node, readonly (readonly Offer[])[]>();

  /** Returns undefined if the group asks for no devices. */
  static of({ tasks }: TaskGroup, search: Search): DeviceNeeds | undefined {
    const blocks: DeviceBlock[] = [];
    for (const { name, resources } of tasks ?? [])
      for (const request of resources?.devices ?? [])
        if (request.count > 0) blocks.push(new DeviceBlock(name, request, search));
    return blocks.length === 0 ? undefined : new DeviceNeeds(blocks);
  }

  private constructor(blocks: readonly DeviceBlock[]) {
    const requests = blocks.map(({ request }) => request);
    this.#blocks = blocks;
    this.#weights = sumOf(requests, ({ affinities }) => sumOf(affinities ?? [], ({ weight }) => Math.abs(weight)));
    this.count = sumOf(requests, ({ count }) => count);
    this.dimension = `devices: ${[...new Set(requests.map(({ name }) => name))].join(", ")}`;
    this.escapesClass = requests.some(({ constraints }) => constraints?.some(isAboutIds));
  }

  get hasAffinities(): boolean {
    return this.#weights > 0;
  }

  /** Whether the node could serve all blocks if all its instances were healthy and free. */
  suits(node: Node): boolean {
    return matchOffers(this.#offersOn(node)) !== undefined;
  }

  fits(node: Node, isFree: IsFree): boolean {
    return matchOffers(this.#freeOffers(node, isFree)) !== undefined;
  }

  /** Chooses healthy, free instances for all blocks. Returns undefined if there are too few. */
  assign(node: Node, isFree: IsFree): readonly TaskDevices[] | undefined {
    return matchOffers(this.#freeOffers(node, isFree))?.map(({ task, model: { vendor, type, name }, instances }) => ({
      task,
      device: { vendor, type, name, deviceIds: instances.map(({ device }) => device.id) },
    }));
  }

  /**
   * Returns how well the instances that `assign` would choose meet the affinities, from -1 to 1. If too few are free,
   * the score is that of the instances that evictions could free.
   */
  score(node: Node, isFree: IsFree): number {
    const chosen = matchOffers(this.#freeOffers(node, isFree)) ?? matchOffers(this.#freeOffers(node, () => true));
    return sumOf(chosen ?? [], weightOf) / this.#weights;
  }

  /** Returns the names of the healthy instances that could serve at least one block. */
  usableOn(node: Node): ReadonlySet<string> {
    const offers = this.#freeOffers(node, () => true).flat();
    return new Set(offers.flatMap(({ instances }) => instances.map(({ name }) => name)));
  }

  /** Says why `suits` is false, if it is. */
  missingOn(node: Node): MissingDevice | undefined {
    const offers = this.#offersOn(node);
    const at = firstUnserved(offers);
    const block = this.#blocks[at];
    if (!block) return undefined;
    const own = block.offersOn(node);
    const total = Math.max(0, ...own.map(({ instances }) => instances.length));
    // If the block alone could be served, the earlier blocks that compete for its models are part of the problem.
    const rivals = offers.slice(0, at).flatMap((others) => others.find((other) => sharesModel(other, own)) ?? []);
    const needed = block.request.count + (total < block.request.count ? 0 : sumOf(rivals, ({ count }) => count));
    const unmet = total === 0 ? block.unmetOn(node) : undefined;
    return { kind: "device", device: block.request.name, needed, total, ...(unmet && { unmet }) };
  }

  /** Says why `fits` is false on a node that suits the group, if it is. */
  busyOn(node: Node, isFree: IsFree): BusyDevice | undefined {
    const at = this.suits(node) ? firstUnserved(this.#freeOffers(node, isFree)) : -1;
    const block = this.#blocks[at];
    if (!block) return undefined;
    const instances = (this.#offersOn(node)[at] ?? []).flatMap((offer) => offer.instances);
    return {
      kind: "busy-device",
      device: block.request.name,
      taken: instances.filter(({ name, device }) => device.healthy && !isFree(name)).map(({ name }) => name),
      unhealthy: instances.filter(({ device }) => !device.healthy),
    };
  }

  #offersOn(node: Node): readonly (readonly Offer[])[] {
    const offers = this.#offers.get(node) ?? this.#blocks.map((block) => block.offersOn(node).filter(isLargeEnough));
    this.#offers.set(node, offers);
    return offers;
  }

  /** Returns the offers of each block that have enough healthy, free instances, the most preferred first. */
  #freeOffers(node: Node, isFree: IsFree): readonly (readonly Offer[])[] {
    const isAvailable = ({ name, device }: Instance): boolean => device.healthy && isFree(name);
    return this.#offersOn(node).map((offers) =>
      offers
        .map((offer) => ({ ...offer, instances: offer.instances.filter(isAvailable) }))
        .filter(isLargeEnough)
        .sort((one, other) => weightOf(other) - weightOf(one)),
    );
  }
}

/** One `device` block of a task. */
class DeviceBlock {
  readonly request: RequestedDevice;
  readonly #task: string;
  readonly #search: Search;
  readonly #idConstraints: readonly ((id: string) => boolean)[];
  readonly #idAffinities: readonly { readonly isMet: (id: string) => boolean; readonly weight: number }[];
  /** The results of `#weigh` for the models of a node, by its computed class. */
  readonly #modelWeights = new Map<string, readonly (number | undefined)[]>();

  constructor(task: string, request: RequestedDevice, search: Search) {
    this.request = request;
    this.#task = task;
    this.#search = search;
    this.#idConstraints = (request.constraints ?? []).filter(isAboutIds).map((each) => idTest(each, search));
    this.#idAffinities = (request.affinities ?? [])
      .filter(isAboutIds)
      .map((each) => ({ isMet: idTest(each, search), weight: each.weight }));
  }

  /** Returns an offer for each suitable model, however few instances it has. */
  offersOn({ computedClass, nodeResources }: Node): Offer[] {
    const models = nodeResources?.devices ?? [];
    const weights = this.#modelWeights.get(computedClass) ?? models.map((model) => this.#weigh(model));
    this.#modelWeights.set(computedClass, weights);
    return models.flatMap((model, at) => {
      const weight = weights[at];
      if (weight === undefined) return [];
      return { task: this.#task, count: this.request.count, model, instances: this.#instancesOf(model, weight) };
    });
  }

  /** Returns a constraint that rules out the first model with the requested name. */
  unmetOn({ nodeResources }: Node): MissingDevice["unmet"] {
    const model = nodeResources?.devices?.find((each) => isNamed(each, this.request.name));
    const constraint = model && (this.#unmetBy(model) ?? this.request.constraints?.find(isAboutIds));
    if (!model || !constraint) return undefined;
    return { model: deviceModelName(model), constraint, actual: resolveDeviceTarget(model, constraint.lTarget) };
  }

  /** Returns the total weight of the affinities that a model meets, or undefined if the model is not suitable. */
  #weigh(model: NodeDeviceResource): number | undefined {
    if (!isNamed(model, this.request.name) || this.#unmetBy(model)) return undefined;
    return sumOf(this.request.affinities ?? [], (each) =>
      !isAboutIds(each) && modelMeets(model, each, this.#search) ? each.weight : 0,
    );
  }

  #unmetBy(model: NodeDeviceResource): Constraint | undefined {
    return this.request.constraints?.find((each) => !isAboutIds(each) && !modelMeets(model, each, this.#search));
  }

  #instancesOf(model: NodeDeviceResource, modelWeight: number): Instance[] {
    // A plugin may report an id twice. It still names only one instance.
    const byName = new Map<string, Instance>();
    for (const device of model.instances ?? []) {
      const name = deviceInstanceName(model, device.id);
      if (name.length > INSTANCE_NAME_LENGTH_MAX || !this.#idConstraints.every((isMet) => isMet(device.id))) continue;
      const ownWeight = sumOf(this.#idAffinities, ({ isMet, weight }) => (isMet(device.id) ? weight : 0));
      byName.set(name, { name, device, weight: modelWeight + ownWeight });
    }
    return [...byName.values()].sort((one, other) => other.weight - one.weight);
  }
}

/** Returns the position of the first block that cannot be served together with those before it, or -1. */
function firstUnserved(blocks: readonly (readonly Offer[])[]): number {
  return matchOffers(blocks) ? -1 : blocks.findIndex((_, at) => !matchOffers(blocks.slice(0, at + 1)));
}

function sharesModel({ model }: Offer, offers: readonly Offer[]): boolean {
  return offers.some((offer) => offer.model === model);
}

function isLargeEnough({ instances, count }: Offer): boolean {
  return instances.length >= count;
}

/** Returns the mean weight of the best instances of an offer. */
function weightOf({ instances, count }: Offer): number {
  return sumOf(instances.slice(0, count), ({ weight }) => weight) / count;
}

function sumOf<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}
