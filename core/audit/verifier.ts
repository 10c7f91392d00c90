import { CHAIN_START, type ChainLink, type Digest, linkOf } from "./chain.ts";

/** `audit verify` lists at most this many problems. */
const PROBLEMS_MAX = 100;

const NOTICE = /^\{"sequence":\d+,"time":"[^"]*","event":"(pruned|lost|suppressed)","(?:through|count)":(\d+)/;

interface ChainReport {
  readonly problems: readonly string[];
  readonly firstSequence: number;
  readonly last: ChainLink;
  /** The number of events that the log itself reports as lost or suppressed. */
  readonly omitted: number;
}

/** Checks the lines of an audit log in order. Its memory does not grow with the log. */
export class ChainVerifier {
  readonly #digest: Digest;
  readonly #anchor: ChainLink | undefined;
  readonly #problems: string[] = [];
  #firstSequence: number | undefined;
  #last = CHAIN_START;
  #prunedThrough = 0;
  #omitted = 0;
  #hasAnchor = false;

  /** `anchor` identifies a line that the log is known to have contained. It reveals a truncated or rewritten log. */
  constructor(digest: Digest, anchor?: ChainLink) {
    this.#digest = digest;
    this.#anchor = anchor;
  }

  take(line: string, place: string): void {
    const link = linkOf(line);
    if (link === undefined) return this.#report(`${place}: this line is not an audit record`);
    const fault =
      this.#digest(link.content) === link.hash ? this.#orderFault(link) : `record ${link.sequence} was changed`;
    if (fault !== undefined) this.#report(`${place}: ${fault}`);
    this.#firstSequence ??= link.sequence;
    this.#last = link;
    this.#hasAnchor ||= link.sequence === this.#anchor?.sequence && link.hash === this.#anchor.hash;
    const [, notice, number] = NOTICE.exec(line) ?? [];
    if (notice === "pruned") this.#prunedThrough = Math.max(this.#prunedThrough, Number(number));
    else if (notice !== undefined) this.#omitted += Number(number);
  }

  finish(): ChainReport {
    const problems = [this.#startFault(), ...this.#problems, this.#anchorFault()].filter((each) => each !== undefined);
    return { problems, firstSequence: this.#firstSequence ?? 0, last: this.#last, omitted: this.#omitted };
  }

  #orderFault({ sequence, previous }: { readonly sequence: number; readonly previous: string }): string | undefined {
    if (this.#firstSequence === undefined) return undefined;
    const last = this.#last.sequence;
    if (sequence > last + 1) return `record ${sequence} follows record ${last}, so records were removed or moved`;
    if (sequence <= last) return `record ${sequence} follows record ${last}, so records were moved or repeated`;
    return previous === this.#last.hash ? undefined : `record ${last} or an earlier one was replaced`;
  }

  #startFault(): string | undefined {
    const first = this.#firstSequence;
    if (first === undefined) return "the log contains no records";
    if (first <= this.#prunedThrough + 1) return undefined;
    return `records ${this.#prunedThrough + 1} to ${first - 1} are missing at the start, and rotation did not remove them`;
  }

  #anchorFault(): string | undefined {
    if (this.#anchor === undefined || this.#hasAnchor) return undefined;
    const { sequence } = this.#anchor;
    if (sequence > this.#last.sequence) return `the log ends before the anchor ${sequence}, so its end was removed`;
    if (sequence < (this.#firstSequence ?? 0))
      return `the log begins after the anchor ${sequence}, so the anchor proves nothing`;
    return `record ${sequence} differs from the anchor, so the log was rewritten`;
  }

  #report(problem: string): void {
    if (this.#problems.length < PROBLEMS_MAX) this.#problems.push(problem);
  }
}
