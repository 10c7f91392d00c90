import { nearest } from "#core/base";
import type { NetworkResource, Task, TaskGroup } from "#core/model";
import { type Problems, quoted } from "./problems.ts";
import { portsOf } from "./validate-network.ts";

const PORT_VARIABLE = /\$\{(NOMAD_(?:HOST_|ALLOC_)?(?:PORT|ADDR|IP)_([\w-]+))\}/g;
/** The maximum number of warnings for one group. Each suggestion is compared with all labels of the group. */
const WARNINGS_MAX = 5;

/** Warns about variables such as `${NOMAD_PORT_htp}` in `config` and `env` that name no port of the group. */
export function portWarnings(group: TaskGroup): Problems {
  const tasks = group.tasks ?? [];
  const labels = new Set([...labelsOf(group.networks), ...tasks.flatMap(ownLabelsOf)].map(asVariable));
  // Nomad accepts such variables in a group without any port silently, and scripts may compare its warnings.
  if (labels.size === 0) return [];
  const unknown = tasks.flatMap((task) => {
    const used = new Map(
      [...JSON.stringify([task.config, task.env]).matchAll(PORT_VARIABLE)].map(([, name = "", label = ""]) => [
        name,
        label,
      ]),
    );
    return [...used]
      .filter(([name, label]) => !labels.has(asVariable(label)) && !Object.hasOwn(task.env ?? {}, name))
      .map(([name, label]) => ({ task, name, label }));
  });
  return unknown.slice(0, WARNINGS_MAX).map(({ task, name, label }) => {
    const meant = nearest(label, labels);
    const advice = meant === undefined ? "add it to the network block" : `did you mean ${quoted(meant)}?`;
    return `task ${quoted(task.name)} uses \${${name}}, but group ${quoted(group.name)} has no port ${quoted(label)}; ${advice}`;
  });
}

function labelsOf(networks: readonly NetworkResource[] | null | undefined): string[] {
  return (networks ?? []).flatMap(portsOf).map(({ label }) => label);
}

/** Returns the labels of a task's deprecated network. Other tasks use them with the task's name in front. */
function ownLabelsOf({ name, resources }: Task): string[] {
  return labelsOf(resources?.networks).flatMap((label) => [label, `${name}_${label}`]);
}

function asVariable(label: string): string {
  return label.replaceAll(/\W/g, "_");
}
