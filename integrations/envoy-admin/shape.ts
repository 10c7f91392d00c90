/** Reads parts of an answer without trusting their types, because a job can run another program in place of Envoy. */

/** The name of a statistic contains that of a cluster or listener, and has about 150 characters. */
const NAME_LENGTH_MAX = 2_048;

export type AnswerObject = Readonly<Record<string, unknown>>;

export interface Counter {
  readonly name: string;
  readonly value: number;
}

export function isAnswerObject(value: unknown): value is AnswerObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns the objects of a list, or none if the value is not a list. */
export function objectsIn(list: unknown): AnswerObject[] {
  return Array.isArray(list) ? list.filter(isAnswerObject) : [];
}

/** Returns the entries of an answer from `/stats`, or undefined if it is not such an answer. */
export function statisticsIn(answer: unknown): AnswerObject[] | undefined {
  return isAnswerObject(answer) && Array.isArray(answer["stats"]) ? objectsIn(answer["stats"]) : undefined;
}

export function isStatisticName(name: unknown): name is string {
  return typeof name === "string" && name.length <= NAME_LENGTH_MAX;
}

/** Envoy's counters have 64 bits. Larger numbers could add up to infinity. */
export function isAmount(value: unknown): value is number {
  return typeof value === "number" && value >= 0 && value <= 2 ** 64;
}

export function countersIn(statistics: readonly AnswerObject[]): Counter[] {
  return statistics.flatMap(({ name, value }) => (isStatisticName(name) && isAmount(value) ? [{ name, value }] : []));
}
