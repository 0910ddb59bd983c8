import { hash } from "node:crypto";
import type { TreeEntry } from "../../../../src/core/manifests/files/source-tree.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type {
  CommitHistory,
  CommitRelation,
  SourcePort,
} from "../../../../src/ports/source-port.ts";

export interface SimCommit {
  readonly index: number;
  readonly id: string;
}

export interface CommitContent {
  readonly message: string;
  /** By path. */
  readonly files: ReadonlyMap<string, string>;
}

/** Ids differ in the first seven digits, which messages show. */
export function idOfCommit(index: number): string {
  return `c${String(index).padStart(2, "0")}`.padEnd(40, "0");
}

/** The remote repository, and what it has seen of the agent. */
export class SimGitServer<Commit extends SimCommit> {
  isDown = false;
  tip: Commit;
  /** The tip at the agent's last successful fetch. */
  fetched: Commit | undefined;
  /** When the agent's fetches began to fail. `undefined` if its last one succeeded. */
  failingSinceMs: number | undefined;
  readonly commits: Commit[] = [];
  readonly trees = new Map<string, readonly TreeEntry[]>();
  readonly blobs = new Map<string, { readonly path: string; readonly text: string }>();
  /** Newest first. */
  readonly log: CommitHistory["commits"][number][] = [];
  readonly #render: (commit: Commit) => CommitContent;

  constructor(first: Commit, render: (commit: Commit) => CommitContent) {
    this.#render = render;
    this.tip = first;
    this.push(first, 0);
  }

  push(commit: Commit, committedAtMs: number): void {
    const { files, message } = this.#render(commit);
    const entries = [...files].map(([path, text]): TreeEntry => {
      const oid = hash("sha1", path + text);
      this.blobs.set(oid, { path, text });
      return { path, kind: "file", oid };
    });
    this.trees.set(commit.id, entries);
    const parents = this.log.slice(0, 1).map(({ id }) => id);
    this.log.unshift({ id: commit.id, parents, message, author: "someone", committedAtMs });
    this.commits.push(commit);
    this.tip = commit;
  }

  find(id: string): Commit | undefined {
    return this.commits.find((commit) => commit.id === id);
  }
}

interface CloneOptions {
  /** The ids of the commits in the work directory. It may outlive the process. */
  readonly workDirectory: Set<string>;
  /** Waits for the network. */
  readonly travel: () => Promise<void>;
  /** Waits for a file to be read. A slow one stands for a slow renderer. */
  readonly readFile: (path: string) => Promise<void>;
  readonly now: () => number;
  readonly onFetched: () => void;
}

/** A shallow clone. As in production, a commit is fetched when it is first read. */
export class SimClone<Commit extends SimCommit> implements SourcePort {
  readonly #server: SimGitServer<Commit>;
  readonly #options: CloneOptions;

  constructor(server: SimGitServer<Commit>, options: CloneOptions) {
    this.#server = server;
    this.#options = options;
  }

  async findTip(): Promise<string> {
    const server = this.#server;
    await this.#options.travel();
    server.failingSinceMs = server.isDown
      ? (server.failingSinceMs ?? this.#options.now())
      : undefined;
    this.#requireServer();
    server.fetched = server.tip;
    this.#options.workDirectory.add(server.tip.id);
    this.#options.onFetched();
    return server.tip.id;
  }

  async readTree(id: string): Promise<readonly TreeEntry[]> {
    await this.#fetch(id);
    return this.#server.trees.get(id) ?? [];
  }

  async readRepositoryTree(id: string): Promise<readonly TreeEntry[]> {
    return this.readTree(id);
  }

  async findFile(id: string, path: string): Promise<TreeEntry | undefined> {
    return (await this.readTree(id)).find((entry) => entry.path === path);
  }

  async readBytes(blob: string): Promise<Uint8Array> {
    const { path = "", text = "" } = this.#server.blobs.get(blob) ?? {};
    await this.#options.readFile(path);
    return Buffer.from(text);
  }

  async readCommit(id: string): ReturnType<SourcePort["readCommit"]> {
    const { index } = await this.#fetch(id);
    const { message = "", author = "", parents = [] } = this.#server.log.at(-1 - index) ?? {};
    return { message, author, parents };
  }

  /** This deepens the clone. */
  async readHistory(tip: string): Promise<CommitHistory> {
    const { index } = await this.#fetch(tip);
    const commits = this.#server.log.slice(-1 - index);
    await Promise.all(commits.map(async ({ id }) => this.#fetch(id)));
    return { commits, readTree: async (id) => this.readTree(id) };
  }

  async relate(id: string, otherId: string): Promise<CommitRelation> {
    if (id === otherId) return "same";
    const [commit, other] = [await this.#fetch(id), await this.#fetch(otherId)];
    return commit.index < other.index ? "ancestor" : "descendant";
  }

  watch(): () => void {
    return () => undefined;
  }

  async close(): Promise<void> {
    await Promise.resolve();
  }

  async #fetch(id: string): Promise<Commit> {
    const { workDirectory, travel } = this.#options;
    if (!workDirectory.has(id)) {
      await travel();
      this.#requireServer();
    }
    const commit = this.#server.find(id);
    if (commit === undefined) throw new SourceError("lost-commit", `${id} is lost`);
    workDirectory.add(id);
    return commit;
  }

  #requireServer(): void {
    if (this.#server.isDown) throw new SourceError("unreachable", "the Git server is down");
  }
}
