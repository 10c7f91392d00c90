import type { CelInput } from "@bufbuild/cel";
import type { JobChange, Requester } from "#core/admission";
import { assert } from "#core/base";
import { withCompletedProxies } from "#core/connect";
import { jobDiff } from "#core/diff";
import { Job, JobDiff, Namespace, Task, TaskGroup } from "#core/model";
import type { AdmissionRule } from "./rules.ts";
import { View } from "./view.ts";

/** The part of a job for which a rule is evaluated once. */
export interface Subject {
  readonly group?: TaskGroup;
  readonly task?: Task;
}

/** Provides the variables of rules. Each is computed when the first rule needs it. */
export class RuleInput {
  readonly #change: JobChange;
  readonly #job: Job;
  readonly #previous: Job | undefined;
  readonly #namespace: Namespace;
  readonly #requester: Requester;
  readonly #guarded = new View(false);
  readonly #asWritten = new View(true);
  #diff: JobDiff | undefined;

  constructor(change: JobChange, namespace: Namespace, requester: Requester) {
    this.#change = change;
    this.#job = withCompletedProxies(change.job);
    this.#previous = change.previous && withCompletedProxies(change.previous);
    this.#namespace = namespace;
    this.#requester = requester;
  }

  subjects({ each }: AdmissionRule): Subject[] {
    const groups = this.#job.taskGroups ?? [];
    if (each === "task") return groups.flatMap((group) => (group.tasks ?? []).map((task) => ({ group, task })));
    return each === "group" ? groups.map((group) => ({ group })) : [{}];
  }

  variable(name: string, { allowsInterpolation }: AdmissionRule, { group, task }: Subject): CelInput {
    const { job, previous, operation } = this.#change;
    const view = allowsInterpolation ? this.#asWritten : this.#guarded;
    if (name === "job") return view.of(Job, this.#job);
    if (name === "group") return view.of(TaskGroup, group);
    if (name === "task") return view.of(Task, task);
    if (name === "previous") return this.#asWritten.of(Job, this.#previous);
    if (name === "diff") return this.#asWritten.of(JobDiff, (this.#diff ??= jobDiff(previous ?? null, job, null)));
    if (name === "ns") return this.#asWritten.of(Namespace, this.#namespace);
    if (name === "operation") return operation;
    assert(name === "caller", "rules with other variables are refused when they are read");
    return callerOf(this.#requester);
  }
}

function callerOf({ kind, name, roles, policies, isManagement }: Requester): CelInput {
  const caller = { Kind: kind, Name: name, Roles: [...roles], Policies: [...policies], Management: isManagement };
  return new Map<string, CelInput>(Object.entries(caller));
}
