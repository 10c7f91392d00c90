/** The state of a member. `failed` means that it stopped answering, and `left` that it announced its departure. */
export type MemberState = "alive" | "suspect" | "failed" | "left";

export type Tags = Readonly<Record<string, string>>;

/** Holds what one member knows about another. Of two reports, the one with the higher incarnation wins. */
export interface Member {
  readonly name: string;
  readonly address: string;
  readonly tags: Tags;
  readonly incarnation: number;
  readonly state: MemberState;
  /** The time at which this state was learned, on the local clock. */
  readonly sinceMs: number;
}

export function isReachable(member: Member): boolean {
  return member.state === "alive" || member.state === "suspect";
}

export function equalTags(left: Tags, right: Tags): boolean {
  const keys = Object.keys(left);
  return keys.length === Object.keys(right).length && keys.every((key) => left[key] === right[key]);
}
