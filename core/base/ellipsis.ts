/** Cuts off a text that is longer than `lengthMax`, and appends an ellipsis to show that something is missing. */
export function withEllipsis(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
}
