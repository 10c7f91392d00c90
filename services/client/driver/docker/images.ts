import { err, ok, type Result } from "#core/base";
import { pinInside } from "#client/confined";
import { findCredentials } from "./credentials.ts";
import type { Daemon } from "./daemon.ts";
import { Pull, type PullWaiter } from "./pull.ts";
import type { Records } from "./records.ts";
import { type ImageReference, parseReference } from "./reference.ts";
import type { Launch, Setup } from "./setup.ts";

/**
 * The placeholder reference of every image that comes from an archive. A run holds it while its archive is loading.
 * That protects all such images from removal, because the archive may contain any of them.
 */
const FROM_ARCHIVE = "(archive)";

/** Fetches images, and removes those that this node has fetched once nothing has used them for a while. */
export class Images {
  readonly #daemon: Daemon;
  readonly #setup: Setup;
  readonly #records: Records;
  readonly #pulls = new Map<string, Pull>();
  /** The image of each run: its reference while it is being looked for, and then its id. */
  readonly #held = new Map<string, string>();
  /** The images that this node has fetched, by their ids. */
  readonly #fetched = new Map<string, { readonly reference: string; usedAtMs: number }>();
  #removal: Promise<unknown> | undefined;

  constructor(daemon: Daemon, setup: Setup, records: Records) {
    this.#daemon = daemon;
    this.#setup = setup;
    this.#records = records;
    for (const id of records.ids("image"))
      this.#fetched.set(id, { reference: records.read("image", id) ?? id, usedAtMs: this.#nowMs });
  }

  /** Makes sure that the daemon has an image and keeps it until `release`. Returns its complete reference or its id. */
  async acquire(holder: string, name: string, waiter: PullWaiter, launch?: Launch): Promise<Result<string>> {
    const image = parseReference(name);
    if (!image.ok) return image;
    this.hold(holder, launch?.config.load ? FROM_ARCHIVE : image.value.full);
    await this.#removal;
    const id = await (launch?.config.load
      ? this.#load(image.value, launch)
      : this.#provide(image.value, waiter, launch));
    if (!id.ok) return id;
    this.hold(holder, id.value);
    return launch?.config.load ? id : ok(image.value.full);
  }

  hold(holder: string, image: string): void {
    this.#held.set(holder, image);
  }

  release(holder: string): void {
    const image = this.#fetched.get(this.#held.get(holder) ?? "");
    if (image) image.usedAtMs = this.#nowMs;
    this.#held.delete(holder);
  }

  cancelPulls(): void {
    for (const pull of this.#pulls.values()) pull.cancel();
  }

  /**
   * Removes the fetched images that have been unused for long enough. Each is removed by its id and without force, so
   * the daemon refuses if anybody's container still uses it.
   */
  async collect(): Promise<void> {
    const { gc } = this.#setup.options;
    for (const [id, image] of gc.image ? this.#fetched : []) {
      if (this.#nowMs - image.usedAtMs < gc.image_delay) continue;
      image.usedAtMs = this.#nowMs;
      if ([...this.#held.values()].some((held) => held === id || held === image.reference)) continue;
      const removal = this.#daemon.call("remove the image", (api) => api.getImage(id).remove());
      this.#removal = removal;
      const removed = await removal;
      if (!removed.ok && removed.failure.code !== "not_found") continue;
      this.#fetched.delete(id);
      this.#records.remove("image", id);
    }
  }

  get #nowMs(): number {
    return this.#setup.context.clock.monotonicMs();
  }

  async #provide(image: ImageReference, waiter: PullWaiter, launch: Launch | undefined): Promise<Result<string>> {
    const isForced = launch?.config.force_pull === true;
    const before = await this.#idOf(image);
    if (before.ok ? !isForced && image.version !== "latest" : before.failure.code !== "not_found") return before;
    const fetched = await this.#pull(image, waiter, launch);
    if (!fetched.ok) {
      if (!before.ok || isForced || fetched.failure.code === "cancelled") return fetched;
      waiter.noticed(`Using the image that the node already has: ${fetched.failure.message}`);
      return before;
    }
    const after = await this.#idOf(image);
    if (after.ok && !(before.ok && before.value === after.value)) this.#noteFetched(after.value, image.full);
    return after;
  }

  #noteFetched(id: string, reference: string): void {
    this.#fetched.set(id, { reference, usedAtMs: this.#nowMs });
    this.#records.write("image", id, reference);
  }

  async #idOf({ full }: ImageReference): Promise<Result<string>> {
    const seen = await this.#daemon.call(`find the image ${full}`, (api) => api.getImage(full).inspect());
    return seen.ok ? ok(seen.value.Id) : seen;
  }

  async #pull(image: ImageReference, waiter: PullWaiter, launch: Launch | undefined): Promise<Result<void>> {
    const found = await findCredentials(image.registry, this.#setup.options.auth, launch?.config.auth);
    if (!found.ok && launch?.config.auth_soft_fail === false) return found;
    const credentials = found.ok ? found.value : undefined;
    const key = JSON.stringify([image.full, credentials]);
    const running = this.#pulls.get(key);
    const pull = running?.isCancelled === false ? running : new Pull(this.#daemon, this.#setup, image, credentials);
    this.#pulls.set(key, pull);
    void pull.done.then(() => this.#pulls.get(key) === pull && this.#pulls.delete(key));
    waiter.noticed(`Downloading image ${image.full}`);
    return pull.join(waiter);
  }

  async #load({ full }: ImageReference, { request, config }: Launch): Promise<Result<string>> {
    const found = pinInside(request.taskDirectory, `local/${config.load}`, { followsLinks: true });
    if (!found.ok) return err("invalid", `load: ${found.failure.message}`);
    using archive = found.value;
    if (!archive.stats.isFile()) return err("invalid", `load: local/${config.load} is not a file`);
    return await this.#daemon.call(`load ${config.load}`, async (api, abortSignal) => {
      const { loadArchive } = await import("./archive.ts");
      const loaded = await api.getImage(await loadArchive(api, archive.path, full, abortSignal)).inspect();
      // Archives are loaded without tags, so a tagged image was there before. It may belong to the operator, and must
      // not be garbage collected.
      if (!loaded.RepoTags?.length) this.#noteFetched(loaded.Id, FROM_ARCHIVE);
      return loaded.Id;
    });
  }
}
