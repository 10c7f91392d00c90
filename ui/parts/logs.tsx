import { useEffect, useMemo, useState } from "preact/hooks";
import type { TaskLog } from "#core/api";
import { hasEnded } from "#core/model";
import { Checkbox, Search, Select } from "../design/controls.tsx";
import { Empty, Loading, Notice, Panel } from "../design/layout.tsx";
import { type Line, Lines } from "../design/lines.tsx";
import { counted, numberText } from "../design/text.tsx";
import { useApp, useParameter, useRegion } from "../state/app.ts";
import { activeFirst, type AllocationRow } from "./allocations.tsx";
import { KEPT_LINES_MAX, LogFollower } from "./log-follower.ts";

/** The logs of more allocations than this are left to `drover job logs`. */
const ALLOCATIONS_MAX = 100;
const STREAMS = [
  ["", "All output"],
  ["stdout", "Standard output"],
  ["stderr", "Error output"],
] as const;

interface LogsProps {
  readonly namespace: string;
  readonly allocations: readonly AllocationRow[];
}

/** Shows the merged logs of allocations. */
export function Logs({ namespace, allocations }: LogsProps) {
  const [[task, setTask], [stream, setStream], [search, setSearch]] = [
    useParameter("task"),
    useParameter("stream"),
    useParameter("search"),
  ];
  const [isFollowing, setFollowing] = useState(true);
  const all = logsOf(allocations);
  const logs = all.filter((log) => ["", log.task].includes(task) && ["", log.type].includes(stream));
  const follower = useFollower(namespace, logs, `${task} ${stream}`);
  const lines = useHeld(follower.lines.value, !isFollowing);
  const shown = useMemo(() => matching(lines ?? [], search), [lines, search]);
  const tasks = [...new Set(all.map((log) => log.task))].map((name) => [name, name] as const);
  const tools = (
    <>
      <Checkbox label="Follow" value={isFollowing} change={setFollowing} />
      <Select label="Task" value={task} change={setTask} options={[["", "All tasks"], ...tasks]} />
      <Select label="Output" value={stream} change={setStream} options={STREAMS} />
      <Search label="Search logs" value={search} change={setSearch} />
    </>
  );
  const count = `${search && `${numberText(shown.length)} of `}${lines?.length === KEPT_LINES_MAX ? "the last " : ""}${counted(lines?.length ?? 0, "line")}`;
  return (
    <Panel title="Logs" note={<span class="tag">{count}</span>} tools={tools}>
      {follower.problem.value && (
        <Notice tone="warn">
          <p>{follower.problem.value}</p>
        </Notice>
      )}
      {allocations.length > ALLOCATIONS_MAX && (
        <Notice tone="idle">
          <p>
            These are the logs of {ALLOCATIONS_MAX} allocations. <code>drover job logs</code> reads those of all.
          </p>
        </Notice>
      )}
      {shown.length > 0 && (
        <Lines label="Log lines" lines={shown} highlight={search} isFollowing={isFollowing} follow={setFollowing} />
      )}
      {shown.length === 0 &&
        (lines ? (
          <Empty
            icon="list"
            title={search ? "No line matches." : "Nothing has been written yet."}
            advice="New lines appear here as they are written."
          />
        ) : (
          <Loading />
        ))}
    </Panel>
  );
}

function useFollower(namespace: string, logs: readonly TaskLog[], selection: string): LogFollower {
  const [app, region] = [useApp(), useRegion()];
  const follower = useMemo(
    () => new LogFollower(app, region, namespace),
    [region, namespace, selection, app.session.secret.value],
  );
  useEffect(() => follower.setLogs(logs), [follower, JSON.stringify(logs)]);
  useEffect(() => follower.start(), [follower]);
  return follower;
}

/** Keeps the lines from moving while the user reads them, once new lines would push old ones out. */
function useHeld(lines: readonly Line[] | undefined, isReading: boolean): readonly Line[] | undefined {
  return useMemo(() => lines, [isReading && lines?.length === KEPT_LINES_MAX ? "held" : lines]);
}

function logsOf(allocations: readonly AllocationRow[]): TaskLog[] {
  return activeFirst(allocations)
    .slice(0, ALLOCATIONS_MAX)
    .flatMap(({ id: allocId, name: allocName, nodeId, taskStates, clientStatus }) =>
      Object.keys(clientStatus === "lost" ? {} : (taskStates ?? {})).flatMap((task) =>
        ["stdout", "stderr"].map((type) => ({
          allocId,
          allocName,
          nodeId,
          task,
          type,
          isFinal: hasEnded(clientStatus),
        })),
      ),
    );
}

function matching(lines: readonly Line[], search: string): readonly Line[] {
  const wanted = search.toLowerCase();
  return wanted === "" ? lines : lines.filter(({ prefix, text }) => `${prefix} ${text}`.toLowerCase().includes(wanted));
}
