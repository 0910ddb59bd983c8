import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { isJsonList, type Json } from "../../../src/core/model/object/json.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import type { Gitea } from "../../support/real/start-gitea.ts";
import type { Recorder } from "./recorder.ts";

const REPOSITORY = "fleet";

/**
 * The repository on Gitea. The replicas reach it through a proxy, which can fail Git requests and
 * API requests separately. The proxy also receives their notifications. `push` bypasses it.
 */
export class Forge {
  readonly outages = new Set<"git" | "api">();
  readonly commits: string[] = [];
  readonly repository: string;
  readonly token: string;
  readonly #gitea: Gitea;
  readonly #recorder: Recorder;
  readonly #proxy = createServer((incoming, outgoing) => this.#serve(incoming, outgoing));
  #files: Readonly<Record<string, string>> = {};
  #failedRequests = 0;

  constructor(gitea: Gitea, recorder: Recorder) {
    this.#gitea = gitea;
    this.#recorder = recorder;
    this.repository = `${gitea.admin.user}/${REPOSITORY}`;
    this.token = recorder.plantSecret("forge token", gitea.admin.token);
  }

  get proxyUrl(): string {
    const address = this.#proxy.address();
    return `http://127.0.0.1:${typeof address === "object" ? address?.port : ""}`;
  }

  get gitUrl(): string {
    return `${this.proxyUrl}/${this.repository}.git`;
  }

  async open(): Promise<void> {
    await once(this.#proxy.listen(0, "127.0.0.1"), "listening");
    await makeRepository(this.#recorder.pathOf("repository"));
    await this.#gitea.admin.request("POST", "/user/repos", { name: REPOSITORY, private: true });
  }

  /** Commits and pushes exactly these files. */
  async push(message: string, files: Readonly<Record<string, string>>): Promise<void> {
    const removals = Object.fromEntries(Object.keys(this.#files).map((path) => [path, null]));
    const commit = await commitFiles(this.#recorder.pathOf("repository"), {
      message,
      files: { ...removals, ...files },
    });
    const startMs = Date.now();
    await this.#git("push", "main");
    this.#recorder.append("journal", { type: "push", commit, startMs, endMs: Date.now() });
    this.#files = files;
    this.commits.push(commit);
  }

  /** Saves the replicas' branches, pull requests, comments and commit statuses in the recording. */
  async record(): Promise<void> {
    await this.#git("fetch", "+refs/heads/*:refs/heads/*");
    const pullRequests = await this.#list("pulls");
    const comments = await this.#list("issues/comments");
    const statuses: Json[] = [];
    for (const commit of this.commits) statuses.push(...(await this.#list(`statuses/${commit}`)));
    await writeFile(
      this.#recorder.pathOf("forge"),
      JSON.stringify({ pullRequests, comments, statuses }),
    );
  }

  close(): void {
    this.#proxy.close();
    this.#proxy.closeAllConnections();
  }

  async #git(command: string, refspec: string): Promise<void> {
    const header = `http.extraHeader=Authorization: token ${this.token}`;
    const url = `${this.#gitea.url}/${this.repository}.git`;
    await git(this.#recorder.pathOf("repository"), ["-c", header, command, url, refspec]);
  }

  async #list(path: string): Promise<Json[]> {
    const items: Json[] = [];
    for (let page = 1; items.length === (page - 1) * 50; page += 1) {
      const url = `/repos/${this.repository}/${path}?state=all&limit=50&page=${page}`;
      const found = await this.#gitea.admin.request("GET", url);
      if (isJsonList(found)) items.push(...found);
    }
    return items;
  }

  #serve(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { url: path = "", method, headers } = incoming;
    if (path === "/notifications") {
      text(incoming).then(
        (body) =>
          outgoing.end(() => this.#recorder.appendOutput("notifications.jsonl", `${body}\n`)),
        () => outgoing.destroy(),
      );
    } else if (this.outages.has(path.startsWith("/api/") ? "api" : "git")) {
      this.#failedRequests += 1;
      if (this.#failedRequests % 2 === 0) outgoing.destroy();
      else outgoing.writeHead(503).end("no healthy upstream");
    } else {
      const options = { path, method, headers, agent: false };
      const upstream = request(this.#gitea.url, options, (response) => {
        outgoing.writeHead(response.statusCode ?? 502, response.headers);
        pipeline(response, outgoing, () => undefined);
      });
      upstream.on("error", () => outgoing.destroy());
      outgoing.on("close", () => upstream.destroy());
      incoming.pipe(upstream);
    }
  }
}
