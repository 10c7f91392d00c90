import type { ServerLink } from "#client/link";

/** A link that can be replaced by another one while the node runs. */
export class MovableLink implements ServerLink {
  #link: ServerLink;
  #watched: Parameters<ServerLink["watchAllocations"]> | undefined;
  #watch: Disposable | undefined;

  constructor(link: ServerLink) {
    this.#link = link;
  }

  get current(): ServerLink {
    return this.#link;
  }

  moveTo(link: ServerLink): void {
    this.#watch?.[Symbol.dispose]();
    this.#link = link;
    this.#watch = this.#watched && link.watchAllocations(...this.#watched);
  }

  readonly register: ServerLink["register"] = (...call) => this.#link.register(...call);
  readonly heartbeat: ServerLink["heartbeat"] = (...call) => this.#link.heartbeat(...call);
  readonly seekFasterServer = (): void => this.#link.seekFasterServer?.();
  readonly updateAllocations: ServerLink["updateAllocations"] = (...call) => this.#link.updateAllocations(...call);
  readonly signIdentity: ServerLink["signIdentity"] = (...call) => this.#link.signIdentity(...call);
  readonly askForDisk: ServerLink["askForDisk"] = (...call) => this.#link.askForDisk(...call);

  watchAllocations(...watched: Parameters<ServerLink["watchAllocations"]>): Disposable {
    this.#watched = watched;
    this.#watch = this.#link.watchAllocations(...watched);
    return {
      [Symbol.dispose]: () => {
        this.#watch?.[Symbol.dispose]();
        this.#watch = this.#watched = undefined;
      },
    };
  }
}
