import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { useVisibleRows } from "./hooks.ts";
import { Ago } from "./text.tsx";

/** A longer table renders only its visible rows, and shortens its cells to one line. */
const SHORT_ROWS_MAX = 50;
/** This must equal the height of a row in data.css. */
const ROW_HEIGHT = 38;

export interface Column<T> {
  readonly title: string;
  /** The width in characters. Columns without one share the remaining space. */
  readonly width?: number;
  readonly isRight?: boolean;
  /** Whether every cell fits into the width. A long table scrolls faster if it need not clip them. */
  readonly alwaysFits?: boolean;
  /** Returns the value by which rows are sorted and searched. Without `cell`, it is also shown. */
  readonly value?: (row: T) => string | number;
  readonly cell?: (row: T) => ComponentChildren;
}

export function timeColumn<T>(title: string, timeMsOf: (row: T) => number): Column<T> {
  const cell = (row: T) => (
    <span class="muted">
      <Ago timeMs={timeMsOf(row)} />
    </span>
  );
  return { title, width: 11, isRight: true, alwaysFits: true, cell };
}

export interface TableProps<T> {
  readonly label: string;
  readonly columns: readonly (Column<T> | false)[];
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string;
}

interface Order {
  readonly title: string;
  readonly sign: number;
}

export function Table<T>({ label, columns: offered, rows, keyOf }: TableProps<T>) {
  const columns = offered.filter((column) => column !== false);
  const [order, setOrder] = useState<Order>({ title: "", sign: 1 });
  const sorted = useMemo(() => sortedBy(rows, columns, order), [rows, order]);
  const body = useRef<HTMLTableSectionElement>(null);
  const visible = useVisibleRows(body, rows.length, ROW_HEIGHT);
  const isLong = rows.length > SHORT_ROWS_MAX;
  const [first, end] = isLong ? visible : [0, rows.length];
  // Preact skips an element that it has already rendered, so scrolling renders only the rows that come into view.
  const shown = useMemo(() => ({ rows: new Map<number, ComponentChildren>() }), [sorted, offered]);
  shown.rows = new Map(
    sorted.slice(first, end).map((row, offset) => {
      const at = first + offset;
      return [at, shown.rows.get(at) ?? <Row key={keyOf(row)} row={row} at={at} columns={columns} />];
    }),
  );
  return (
    <div class="table-frame">
      <table
        class={isLong ? "table long" : "table"}
        style={{ "--columns": tracksOf(columns) }}
        aria-label={label}
        aria-rowcount={rows.length + 1}
      >
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <Heading key={column.title} column={column} order={order} sort={setOrder} />
            ))}
          </tr>
        </thead>
        <tbody ref={body} style={{ paddingBlock: `${first * ROW_HEIGHT}px ${(rows.length - end) * ROW_HEIGHT}px` }}>
          {[...shown.rows.values()]}
        </tbody>
      </table>
    </div>
  );
}

interface RowProps<T> {
  readonly row: T;
  readonly at: number;
  readonly columns: readonly Column<T>[];
}

function Row<T>({ row, at, columns }: RowProps<T>) {
  return (
    <tr aria-rowindex={at + 2}>
      {columns.map(({ title, isRight, alwaysFits, cell, value }) => (
        <td key={title} class={`${isRight ? "right" : ""} ${alwaysFits ? "" : "clipped"}`}>
          {(cell ?? value)?.(row)}
        </td>
      ))}
    </tr>
  );
}

interface HeadingProps<T> {
  readonly column: Column<T>;
  readonly order: Order;
  readonly sort: (order: Order) => void;
}

function Heading<T>({ column: { title, width, isRight, value }, order, sort }: HeadingProps<T>) {
  const sign = order.title === title ? order.sign : 0;
  return (
    <th
      scope="col"
      class={isRight ? "right" : undefined}
      style={{ width: width === undefined ? "auto" : `${remOf(width)}rem` }}
      aria-sort={sign === 0 ? undefined : sign > 0 ? "ascending" : "descending"}
    >
      {value ? (
        <button type="button" onClick={() => sort({ title, sign: sign > 0 ? -1 : 1 })}>
          {title}
        </button>
      ) : (
        title
      )}
    </th>
  );
}

function remOf(characters: number): number {
  return characters / 2 + 1;
}

/** Gives the columns of a long table the widths that they would have in a short one. */
function tracksOf<T>(columns: readonly Column<T>[]): string {
  const unit = columns.every(({ width }) => width !== undefined) ? "fr" : "rem";
  return columns.map(({ width }) => `minmax(0, ${width === undefined ? "1fr" : remOf(width) + unit})`).join(" ");
}

function sortedBy<T>(rows: readonly T[], columns: readonly Column<T>[], { title, sign }: Order): readonly T[] {
  const value = columns.find((column) => column.title === title)?.value;
  if (!value) return rows;
  const keyed = rows.map((row) => ({ row, key: value(row) }));
  return keyed
    .sort((left, right) => sign * (left.key < right.key ? -1 : Number(left.key > right.key)))
    .map(({ row }) => row);
}

/** Returns the rows in whose values every word of `search` occurs. */
export function matchingRows<T>(
  { rows, columns }: Pick<TableProps<T>, "rows" | "columns">,
  search: string,
): readonly T[] {
  const words = search.toLowerCase().split(" ").filter(Boolean);
  if (words.length === 0) return rows;
  return rows.filter((row) => {
    const text = columns
      .map((column) => (column ? column.value?.(row) : ""))
      .join(" ")
      .toLowerCase();
    return words.every((word) => text.includes(word));
  });
}
