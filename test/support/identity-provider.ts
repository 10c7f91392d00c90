import { execFileSync } from "node:child_process";
import { createPrivateKey } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { createServer, request, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { ClientMetadata } from "oidc-provider";

/**
 * A real OpenID provider on HTTPS that requires PKCE. Only its UserInfo endpoint reports that the user `ada` is in the
 * group `ops`.
 */
export class IdentityProvider {
  readonly key: string;
  readonly certificate: string;
  readonly #server: Server;

  constructor(folder: string) {
    const options = "req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=DNS:localhost";
    execFileSync("openssl", `${options} -keyout key.pem -out cert.pem`.split(" "), { cwd: folder, stdio: "pipe" });
    this.key = readFileSync(join(folder, "key.pem"), "utf8");
    this.certificate = readFileSync(join(folder, "cert.pem"), "utf8");
    this.#server = createServer({ key: this.key, cert: this.certificate });
  }

  get issuer(): string {
    return `https://localhost:${(this.#server.address() as AddressInfo).port}`;
  }

  async start(clients: ClientMetadata[]): Promise<void> {
    // The package is large, and few of the tests that import this module need it.
    const { Provider } = await import("oidc-provider");
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    const answer = new Provider(this.issuer, {
      clients,
      jwks: { keys: [createPrivateKey(this.key).export({ format: "jwk" })] },
      pkce: { required: () => true },
      claims: { groups: ["groups"] },
      ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
      findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, groups: sub === "ada" ? ["ops"] : [] }) }),
    }).callback();
    this.#server.on("request", (incoming, response) => void answer(incoming, response));
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  /** Fills in the provider's forms as a browser would, and returns the address to which it redirects in the end. */
  async visit(address: string, login: string): Promise<URL> {
    const cookies = new Map<string | undefined, string>();
    let [url, form] = [new URL(address), ""];
    while (url.origin === this.issuer) {
      const headers = { cookie: [...cookies.values()].join("; "), "content-type": "application/x-www-form-urlencoded" };
      const sent = request(url, { method: form ? "POST" : "GET", headers, ca: this.certificate, agent: false }).end(
        form,
      );
      const [answer] = (await once(sent, "response")) as [IncomingMessage];
      for (const cookie of answer.headers["set-cookie"] ?? [])
        cookies.set(cookie.split("=")[0], cookie.replace(/;.*/, ""));
      const page = await text(answer);
      const prompt = /name="prompt" value="(\w+)"/.exec(page)?.[1];
      if (!prompt && !answer.headers.location) throw new Error(page);
      form = prompt ? new URLSearchParams({ prompt, login, password: "any" }).toString() : "";
      url = new URL(answer.headers.location ?? url, url);
    }
    return url;
  }
}
