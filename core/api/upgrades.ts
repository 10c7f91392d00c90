interface UpgradeHead {
  readonly method?: string | undefined;
  readonly headers: { readonly upgrade?: string | undefined };
}

/**
 * Changes a subclass of Node's `IncomingMessage` so that only WebSockets count as upgrades. A server that listens for
 * upgrades would otherwise lose the requests that merely offer one, as Java's HTTP client does with `Upgrade: h2c`.
 * Node 20 has no option for this, but it reads the property `upgrade`, which this function overrides.
 */
export function upgradingOnlyWebSockets<T extends { readonly prototype: UpgradeHead }>(message: T): T {
  const offering = new WeakSet<UpgradeHead>();
  Object.defineProperty(message.prototype, "upgrade", {
    get(this: UpgradeHead): boolean {
      return offering.has(this) && (this.method === "CONNECT" || this.headers.upgrade?.toLowerCase() === "websocket");
    },
    set(this: UpgradeHead, isOffered: boolean | null) {
      if (isOffered) offering.add(this);
      else offering.delete(this);
    },
  });
  return message;
}
