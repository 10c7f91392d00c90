/** Decides whether `offeredServices` can have produced a service that a node reports. */
import { isTrialKey, TRIAL_DEPLOYMENT_KEY } from "#core/mesh";
import {
  connectRoleOf,
  type Job,
  type MeshEndpoint,
  type OfferedService,
  type Service,
  type TaskGroup,
} from "#core/model";
import { malformedValue } from "./malformed.ts";
import { keyPrefix, nativeServices } from "./offered.ts";
import { fitsPattern, type InstanceFacts, patternMaker, type TextPattern } from "./text-pattern.ts";

export interface OfferingFacts extends InstanceFacts {
  /** Whether a deployment belongs to the job of the allocation. */
  readonly isOwnDeployment: (id: string) => boolean;
}

/** A service of a job, with the patterns of its strings. */
class Declaration {
  readonly #job: Job;
  readonly #service: Service;
  readonly #keyPrefix: string;
  readonly #patternOf: (written: string) => TextPattern;
  readonly #patterns = new Map<string, TextPattern>();
  readonly #meta: readonly (readonly [key: string, value: string])[];

  constructor(job: Job, service: Service, prefix: string, patternOf: (written: string) => TextPattern) {
    this.#job = job;
    this.#service = service;
    this.#keyPrefix = prefix;
    this.#patternOf = patternOf;
    const { meta, canaryMeta, connect } = service;
    this.#meta = [meta, canaryMeta, connect?.sidecarService?.meta].flatMap((each) => Object.entries(each ?? {}));
  }

  allows(offered: OfferedService, facts: OfferingFacts): boolean {
    const { name, portLabel, address } = this.#service;
    if (!this.#fits(name, offered.name, facts)) return false;
    const prefix = `${this.#keyPrefix}-${offered.name}-`;
    return (
      offered.key.startsWith(prefix) &&
      this.#fits(portLabel, offered.key.slice(prefix.length), facts) &&
      (address === "" || this.#fits(address, offered.address, facts)) &&
      this.#allowsTags(offered.tags, facts) &&
      this.#allowsMesh(offered.mesh, facts) &&
      malformedValue(offered, this.#service) === undefined
    );
  }

  /** Both lists are allowed, because a node learns of a promotion later than the servers. */
  #allowsTags(offered: OfferedService["tags"], facts: InstanceFacts): boolean {
    const { tags, canaryTags } = this.#service;
    if (this.#allFit(tags ?? [], offered ?? [], facts)) return true;
    return canaryTags !== null && canaryTags.length > 0 && this.#allFit(canaryTags, offered ?? [], facts);
  }

  #allowsMesh(mesh: MeshEndpoint | null, facts: OfferingFacts): boolean {
    const { connect, weights, taggedAddresses } = this.#service;
    const kind = connectRoleOf(this.#service);
    if (!mesh) return kind === undefined || kind === "native";
    const tags = connect?.sidecarService?.tags ?? [];
    return (
      mesh.kind === kind &&
      mesh.weight === (weights?.passing ?? 1) &&
      (mesh.wan === "" || this.#fits(taggedAddresses?.["wan"] ?? "", mesh.wan, facts)) &&
      (tags.length > 0 ? this.#allFit(tags, mesh.tags ?? [], facts) : this.#allowsTags(mesh.tags, facts)) &&
      Object.entries(mesh.meta ?? {}).every(([key, value]) => this.#allowsMeta(key, value, facts))
    );
  }

  #allowsMeta(key: string, value: string, facts: OfferingFacts): boolean {
    if (key === "drover_job") return value === this.#job.id;
    if (key === "drover_job_version") return /^\d+$/.test(value) && Number(value) <= this.#job.version;
    if (key === TRIAL_DEPLOYMENT_KEY) return facts.isOwnDeployment(value);
    if (key === "drover_canary" || isTrialKey(key)) return /^[a-z]*$/.test(value);
    return this.#meta.some(([name, written]) => this.#fits(name, key, facts) && this.#fits(written, value, facts));
  }

  /** No tag may be missing either, because a tag can make a load balancer demand a password. */
  #allFit(written: readonly string[], texts: readonly string[], facts: InstanceFacts): boolean {
    return written.length === texts.length && written.every((each, at) => this.#fits(each, texts[at] ?? "", facts));
  }

  #fits(written: string, text: string, facts: InstanceFacts): boolean {
    if (!written.includes("${")) return written === text;
    const pattern = this.#patterns.get(written) ?? this.#patternOf(written);
    this.#patterns.set(written, pattern);
    return fitsPattern(pattern, text, facts);
  }
}

/** The job comes first, because jobs may share a group whose references mean something else in each of them. */
const declarations = new WeakMap<Job, Map<TaskGroup, readonly Declaration[]>>();

function declarationsOf(job: Job, group: TaskGroup): readonly Declaration[] {
  const ofJob = declarations.get(job) ?? new Map<TaskGroup, readonly Declaration[]>();
  const known = ofJob.get(group);
  if (known) return known;
  const found = [undefined, ...(group.tasks ?? [])].flatMap((task) => {
    const services = nativeServices((task ?? group).services);
    if (services.length === 0) return [];
    const patternOf = patternMaker(job, group, task);
    return services.map((service) => new Declaration(job, service, keyPrefix(task?.name, group), patternOf));
  });
  declarations.set(job, ofJob.set(group, found));
  return found;
}

/** Whether a reported service is well formed, and matches one that the group declares in this version of the job. */
export function isDeclaredService(job: Job, group: TaskGroup, offered: OfferedService, facts: OfferingFacts): boolean {
  return declarationsOf(job, group).some((each) => each.allows(offered, facts));
}
