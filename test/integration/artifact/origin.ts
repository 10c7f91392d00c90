import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import http, { type IncomingMessage, type ServerResponse } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";

const FILES = `
mkdir -p app/bin
printf '#!/bin/sh\\necho hello\\n' >app/bin/run; chmod 4755 app/bin/run; ln -s bin/run app/link; ln app/bin/run app/hard
for ending in tar tar.gz tar.bz2 tar.xz tar.zst; do tar -caf app.$ending app; done
mkdir door; ln -s /etc door/out; tar -cf door.tar door
git init -q source; cp -a app source; git -C source add .; git -C source commit -qm one; git -C source tag v1
git -C source archive -o ../app.zip v1
git clone -q --bare source library.git
submodule() {
  printf '[submodule "lib"]\\npath = lib\\nurl = %s\\n' "$2" >source/.gitmodules; git -C source add .gitmodules
  git -C source update-index --add --cacheinfo "160000,$(git -C source rev-parse v1),lib"
  git -C source commit -qm $1; git -C source tag $1
}
submodule v2 ../library.git; submodule evil "$PWD/library.git"
git clone -q --bare source app.git
echo plain >plain.txt; gzip -k plain.txt; sha256sum app.zip plain.txt >SUMS
echo '{{ env "NOMAD_JOB_NAME" }}' >name.tpl; echo '{{ key "a" }}' >consul.tpl
head -c 3000000 /dev/zero >large; gzip -k large
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout key.pem -out cert.pem`;

/** A web server with files, archives and git repositories, on one port for http and one for https. */
export class Origin {
  readonly requests: IncomingMessage[] = [];
  readonly #folder: string;
  readonly #servers: readonly http.Server[];

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder);
    const env = {
      PATH: process.env["PATH"],
      EMAIL: "test@example.com",
      GIT_AUTHOR_NAME: "test",
      GIT_COMMITTER_NAME: "test",
    };
    execFileSync("sh", ["-ec", FILES], { cwd: folder, env, stdio: "pipe" });
    const [key, cert] = ["key.pem", "cert.pem"].map((name) => readFileSync(join(folder, name)));
    this.#servers = [http.createServer(), https.createServer({ key, cert })];
    for (const server of this.#servers) server.on("request", (request, response) => this.#answer(request, response));
  }

  async listen(): Promise<void> {
    for (const server of this.#servers) await once(server.listen(0, "127.0.0.1"), "listening");
  }

  url(path: string, protocol: "http" | "https" = "http"): string {
    const { port } = (this.#servers[protocol === "http" ? 0 : 1] as http.Server).address() as AddressInfo;
    return `${protocol}://localhost:${port}/${path}`;
  }

  asked(path: string): IncomingMessage[] {
    return this.requests.filter(({ url }) => url === `/${path}`);
  }

  close(): void {
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    this.requests.push(request);
    const url = new URL(request.url ?? "", "http://localhost");
    const [path, location] = [join(this.#folder, url.pathname), url.searchParams.get("to")];
    if (location) response.writeHead(302, { location }).end();
    else if (url.searchParams.has("stall") && this.asked(url.pathname.slice(1) + url.search).length === 1)
      response.write(Buffer.alloc(1 << 19));
    else if (url.pathname.endsWith("/stall")) response.flushHeaders();
    else if (url.pathname.includes(".git/")) void this.#git(request, url, response);
    else if (existsSync(path)) response.end(readFileSync(path));
    else response.writeHead(404).end();
  }

  async #git(request: IncomingMessage, url: URL, response: ServerResponse): Promise<void> {
    if (request.headers.authorization !== `Basic ${btoa("user:word")}`) return void response.writeHead(403).end();
    const env = {
      PATH: process.env["PATH"],
      GIT_PROJECT_ROOT: this.#folder,
      GIT_HTTP_EXPORT_ALL: "1",
      GIT_PROTOCOL: "version=2",
      PATH_INFO: url.pathname,
      QUERY_STRING: url.search.slice(1),
      REQUEST_METHOD: request.method,
      CONTENT_TYPE: request.headers["content-type"],
    };
    const output = execFileSync("git", ["http-backend"], { env, input: Buffer.concat(await request.toArray()) });
    response.setHeader("content-type", /Content-Type: (.*)/.exec(output.toString())?.[1] ?? "");
    response.end(output.subarray(output.indexOf("\r\n\r\n") + 4));
  }
}
