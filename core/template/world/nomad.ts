import { sha256 } from "@noble/hashes/sha2.js";
import { toHex } from "#core/base";
import { chooseInstances } from "#core/values";
import type { Dependency, DependencyOf } from "../data/dependency.ts";
import { nomadServiceSnippetType, nomadServiceType, variableMetaType, variableOf } from "../data/objects.ts";
import type { Answer } from "../data/snapshot.ts";
import { compareText } from "../values/bytes.ts";
import { Int, int, Struct, strings } from "../values/value.ts";
import { absent, found, listAnswer, unsupported } from "./answers.ts";

interface VariableData {
  readonly path: string;
  readonly namespace?: string;
  readonly items: Readonly<Record<string, string>> | null;
  readonly createIndex?: number;
  readonly modifyIndex?: number;
  readonly createTimeMs?: number;
  readonly modifyTimeMs?: number;
}

export interface RegistrationData {
  readonly Port: number;
  readonly AllocID: string;
  readonly ID: string;
  readonly Namespace?: string;
  readonly Address: string;
  readonly ServiceName: string;
  readonly Tags: readonly string[] | null;
  readonly NodeID: string;
  readonly Datacenter: string;
  readonly JobID: string;
}

export interface NomadData {
  readonly variables?: readonly VariableData[];
  readonly services?: readonly RegistrationData[];
}

/** Every object from a data file has this index, because such a file has no history of changes. */
const INDEX = 10;

/** Answers requests for Nomad services and variables from a data file. */
export class NomadWorld {
  readonly #variables: readonly VariableData[];
  readonly #services: readonly RegistrationData[];

  constructor({ variables = [], services = [] }: NomadData) {
    this.#variables = variables.toSorted(
      (left, right) =>
        compareText(left.namespace ?? "default", right.namespace ?? "default") || compareText(left.path, right.path),
    );
    this.#services = services.toSorted((left, right) => compareText(left.ID, right.ID));
  }

  answerTo(dependency: Dependency): Answer | undefined {
    switch (dependency.kind) {
      case "nomadService":
        return serviceAnswer(this.#services, dependency);
      case "nomadServices":
        return serviceNamesAnswer(this.#services);
      case "variable":
        return this.#variable(dependency);
      case "variableList":
        return this.#list(dependency);
      default:
        return unsupported;
    }
  }

  #variable({ path, namespace }: DependencyOf<"variable">): Answer {
    const variable = this.#variables.find((one) => one.path === path && (one.namespace ?? "default") === namespace);
    return variableAnswer(variable);
  }

  #list({ prefix, namespace }: DependencyOf<"variableList">): Answer {
    const listed = this.#variables.filter(
      (one) => one.path.startsWith(prefix) && (namespace === "*" || (one.namespace ?? "default") === namespace),
    );
    return variableListAnswer(listed);
  }
}

export function variableAnswer(variable: VariableData | undefined): Answer {
  if (variable === undefined) return absent;
  const items = variable.items ?? {};
  return found(variableOf(items, metaOf(variable)), Object.values(items));
}

export function variableListAnswer(variables: readonly VariableData[]): Answer {
  return listAnswer(variables.map(metaOf), "*dependency.NomadVarMeta");
}

export function serviceAnswer(
  services: readonly RegistrationData[],
  { service, tag, choose: wanted }: DependencyOf<"nomadService">,
): Answer | undefined {
  const instances = services.filter(
    (one) => one.ServiceName === service && (tag === "" || one.Tags?.includes(tag) === true),
  );
  // Give no answer for an empty hash key. A real agent rejects such a request, and the template then waits forever.
  if (wanted?.key === "") return undefined;
  const kept = wanted === undefined ? instances : choose(instances, wanted.count, wanted.key);
  return listAnswer(kept.map(registrationValue), "*dependency.NomadService");
}

function choose(rows: readonly RegistrationData[], count: number, key: string): RegistrationData[] {
  const instances = rows.map((row) => ({
    row,
    port: row.Port,
    allocId: row.AllocID,
    id: row.ID,
    namespace: row.Namespace ?? "default",
    address: row.Address,
    serviceName: row.ServiceName,
    tags: row.Tags,
  }));
  return chooseInstances(instances, { count, key }, (bytes) => toHex(sha256(bytes))).map(({ row }) => row);
}

export function serviceNamesAnswer(services: readonly Pick<RegistrationData, "ServiceName" | "Tags">[]): Answer {
  const tags = new Map<string, string[]>();
  for (const { ServiceName, Tags } of services)
    tags.set(ServiceName, [...(tags.get(ServiceName) ?? []), ...(Tags ?? [])]);
  const snippets = [...tags.keys()]
    .sort(compareText)
    .map((name) => new Struct(nomadServiceSnippetType, { Name: name, Tags: sortedTags(new Set(tags.get(name))) }));
  return listAnswer(snippets, "*dependency.NomadServicesSnippet");
}

function nanoseconds(timeMs = 0): Int {
  return new Int("int64", timeMs === 0 ? 0 : BigInt(timeMs) * 1_000_000n);
}

function metaOf({ path, namespace = "default", ...history }: VariableData): Struct {
  return new Struct(variableMetaType, {
    Namespace: namespace,
    Path: path,
    CreateIndex: new Int("uint64", history.createIndex ?? INDEX),
    ModifyIndex: new Int("uint64", history.modifyIndex ?? INDEX),
    CreateTime: nanoseconds(history.createTimeMs),
    ModifyTime: nanoseconds(history.modifyTimeMs),
  });
}

function sortedTags(tags: Iterable<string>) {
  return strings([...tags].sort(compareText), "dependency.ServiceTags");
}

function registrationValue(one: RegistrationData): Struct {
  return new Struct(nomadServiceType, {
    ID: one.ID,
    Name: one.ServiceName,
    Node: one.NodeID,
    Address: one.Address,
    Port: int(one.Port),
    Datacenter: one.Datacenter,
    Tags: sortedTags(one.Tags ?? []),
    JobID: one.JobID,
    AllocID: one.AllocID,
  });
}
