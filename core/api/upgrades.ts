interface UpgradeHead {
  readonly method?: string | undefined;
  readonly headers: { readonly upgrade?: string | undefined };
}

/**
 * Changes a subclass of Node's `IncomingMessage` so that only WebSockets count as upgrades. Otherwise an ordinary
 * request that merely offers an upgrade, as Java's HTTP client does with `Upgrade: h2c`, would go to the server's
 * `upgrade` listener instead of its request handler. Node 20 has no option for this, but it reads the property
 * `upgrade`, which this function overrides.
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
