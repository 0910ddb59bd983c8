import type { ForgeError } from "../../../src/core/model/base/errors.ts";
import type { ForgePort } from "../../../src/ports/forge-port.ts";
import type { PullRequestPorts } from "../../../src/ports/pull-request-ports.ts";
import { FakeForge } from "./fake-forge.ts";

/**
 * An in-memory forge with several pull request branches. Each branch is backed by its own
 * `FakeForge`, in which its pull request has the number 1.
 */
export class FakePullRequests implements PullRequestPorts {
  readonly base: PullRequestPorts["base"];
  readonly branches = new Map<string, FakeForge>();
  labels: readonly string[] = [];
  readStatusFiles: PullRequestPorts["readStatusFiles"] = async () => [];
  /** While set, every request throws it. */
  error: ForgeError | undefined;
  /** Called before each request. */
  onRequest: FakeForge["onRequest"] = () => undefined;
  /** For each number among all branches: the branch, and the number in its `FakeForge`. */
  readonly #pulls: (readonly [FakeForge, number])[] = [];
  readonly forge: ForgePort = {
    limits: { body: 10_000, title: 200, description: 140 },
    findPullRequest: async (query) =>
      this.#withGlobalNumber(query.head, await this.branchOf(query.head).findPullRequest(query)),
    createPullRequest: async (request) => {
      const branch = this.branchOf(request.head);
      const created = await branch.createPullRequest(request);
      return { ...created, number: this.#pulls.push([branch, created.number]) };
    },
    updatePullRequest: async (number, content) =>
      this.#forgeOfPull(number).updatePullRequest(this.#localNumber(number), content),
    addLabels: async (number, labels) =>
      this.#forgeOfPull(number).addLabels(this.#localNumber(number), labels),
    requestReview: async (number, name) =>
      this.#forgeOfPull(number).requestReview(this.#localNumber(number), name),
    comment: async (number, body) =>
      this.#forgeOfPull(number).comment(this.#localNumber(number), body),
    hasComment: async (number, prefix) =>
      this.#forgeOfPull(number).hasComment(this.#localNumber(number), prefix),
    listCommitMessages: async (number) =>
      this.#forgeOfPull(number).listCommitMessages(this.#localNumber(number)),
    closePullRequest: async (number) =>
      this.#forgeOfPull(number).closePullRequest(this.#localNumber(number)),
    findFileUrl: async () => undefined,
    setCommitStatus: async () => undefined,
    findCommitStatus: async () => undefined,
    close: async () => undefined,
  };

  constructor(base: PullRequestPorts["base"]) {
    this.base = base;
  }

  /** The write requests of all branches. */
  get writes(): readonly string[] {
    return [...this.branches.values()].flatMap(({ writes }) => writes);
  }

  readonly branchOf = (name: string): FakeForge => {
    const branch = this.branches.get(name) ?? new FakeForge();
    this.branches.set(name, branch);
    branch.onRequest = async (request) => {
      await this.onRequest(request);
      if (this.error !== undefined) throw this.error;
    };
    return branch;
  };

  async close(): Promise<void> {
    await Promise.resolve();
  }

  /** Replaces a pull request's number in its `FakeForge` by its number among all branches. */
  #withGlobalNumber<Pull extends { number: number }>(
    head: string,
    pull: Pull | undefined,
  ): Pull | undefined {
    const index = this.#pulls.findIndex(
      ([forge, number]) => forge === this.branchOf(head) && number === pull?.number,
    );
    return pull && { ...pull, number: index + 1 };
  }

  #localNumber(number: number): number {
    return this.#pulls[number - 1]?.[1] ?? 0;
  }

  #forgeOfPull(number: number): FakeForge {
    const [forge] = this.#pulls[number - 1] ?? [];
    if (forge === undefined) throw new Error(`no pull request ${number}`);
    return forge;
  }
}
