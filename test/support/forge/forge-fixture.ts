import { randomBytes } from "node:crypto";
import { type ForgeConnectionOptions, openForge } from "../../../src/adapters/forge/connection.ts";
import type { PullRequestConfig } from "../../../src/core/config/agent-config.ts";
import { isJsonList, type Json, textAt } from "../../../src/core/model/object/json.ts";
import type { ForgePort } from "../../../src/ports/forge-port.ts";
import { type Gitea, startGitea } from "../real/start-gitea.ts";
import {
  type MockDialect,
  type MockForge,
  type MockPull,
  type MockRepository,
  pushTo,
  startMockForge,
} from "./mock-forge.ts";
import { GITHUB } from "./mock-github.ts";
import { GITLAB } from "./mock-gitlab.ts";

/** Overrides for opening a forge. */
interface ForgeOptions {
  readonly config?: Partial<PullRequestConfig>;
  readonly connection?: Partial<ForgeConnectionOptions>;
}

/** A real or mock forge, with the actions of its users. */
export interface ForgeFixture {
  readonly token: string;
  /** Opens the real forge adapter for a repository. It is closed with the fixture. */
  open(repository: string, options?: ForgeOptions): ForgePort;
  /** Creates a repository with `main`, and returns its path. */
  makeRepository(): Promise<string>;
  /** Adds a commit to a branch that starts at `main`, and returns its id. */
  push(repository: string, branch: string): Promise<string>;
  merge(repository: string, number: number): Promise<void>;
  /** Changes a pull request's base branch, as a user. */
  retarget(repository: string, number: number, base: string): Promise<void>;
  /** Opens a pull request from a branch with this name in a fork, as another user. */
  openFromFork(repository: string, branch: string): Promise<void>;
  commentsOf(repository: string, number: number): Promise<readonly string[]>;
  labelsOf(repository: string, number: number): Promise<readonly string[]>;
  /** A commit's statuses as `context state description`, newest first. */
  statusesOf(repository: string, commit: string): Promise<readonly string[]>;
  close(): Promise<void>;
}

export interface MockForgeFixture extends ForgeFixture {
  readonly forge: MockForge;
  /** Returns the mock's record of a repository. */
  find(repository: string): MockRepository;
}

export interface GiteaFixture extends ForgeFixture {
  readonly gitea: Gitea;
}

type ForgeAddress = Pick<PullRequestConfig, "forge" | "api" | "caFile">;

function createForgeOpener(
  address: ForgeAddress,
  token: string,
): Pick<ForgeFixture, "open"> & { readonly openedPorts: ForgePort[] } {
  const openedPorts: ForgePort[] = [];
  return {
    openedPorts,
    open(repository, { config, connection } = {}) {
      const port = openForge(
        {
          ...address,
          repository,
          branch: "lockstep/demo/shop-adopt",
          tokenFile: undefined,
          tokenEnv: "FORGE_TOKEN",
          labels: [],
          includeRights: false,
          ...config,
        },
        {
          configFolder: "/",
          token,
          httpsProxy: undefined,
          noProxy: undefined,
          ...connection,
        },
      );
      openedPorts.push(port);
      return port;
    },
  };
}

/** A mock of GitHub Enterprise. */
export async function makeGitHubFixture(): Promise<MockForgeFixture> {
  return await makeMockForgeFixture("github", GITHUB, "team");
}

/** A mock of GitLab, served below a path and with nested groups. */
export async function makeGitLabFixture(): Promise<MockForgeFixture> {
  return await makeMockForgeFixture("gitlab", GITLAB, "team/inner.group");
}

async function makeMockForgeFixture(
  name: "github" | "gitlab",
  dialect: MockDialect,
  owner: string,
): Promise<MockForgeFixture> {
  const token = `token-${randomBytes(12).toString("hex")}`;
  const forge = await startMockForge(dialect, token);
  const { openedPorts, open } = createForgeOpener(
    { forge: name, api: forge.api, caFile: forge.caFile },
    token,
  );
  function find(path: string): MockRepository {
    const found = forge.repositories.find((each) => each.path === path);
    if (found === undefined) throw new Error(`no repository ${path}`);
    return found;
  }
  function pullOf(path: string, number: number): MockPull {
    const found = find(path).pulls.find((each) => each.number === number);
    if (found === undefined) throw new Error(`no pull request ${number}`);
    return found;
  }
  return {
    forge,
    token,
    open,
    find,
    makeRepository: async () =>
      forge.addRepository(`${owner}/stack-${forge.repositories.length}`).path,
    push: async (path, branch) => pushTo(find(path), branch),
    merge: async (path, number) => {
      pullOf(path, number).state = "merged";
    },
    retarget: async (path, number, base) => {
      pullOf(path, number).base = base;
    },
    async openFromFork(path, head) {
      const { pulls } = find(path);
      const number = pulls.length + 1;
      const content = { title: "foreign", body: "", comments: [], labels: new Set<string>() };
      pulls.push({ number, head, base: "main", headRepository: 999, state: "open", ...content });
    },
    commentsOf: async (path, number) => pullOf(path, number).comments,
    labelsOf: async (path, number) => [...pullOf(path, number).labels].toSorted(),
    statusesOf: async (path, commit) =>
      find(path)
        .statuses.filter((each) => each.commit === commit)
        .map(({ context, state, description }) => `${context} ${state} ${description}`),
    async close() {
      await Promise.all(openedPorts.map(async (port) => port.close()));
      await forge.close();
    },
  };
}

let workerGitea: Promise<Gitea> | undefined;

/** The Gitea that the test files of one worker share. A watchdog process stops it when the worker exits. */
async function sharedGitea(): Promise<Gitea> {
  workerGitea ??= startGitea();
  const gitea = await workerGitea;
  // Restarts the server, in case a test failed while it was stopped.
  await gitea.startServer();
  return gitea;
}

/** A real Gitea: the worker's shared one, or with `pageSize` a new one. */
export async function makeGiteaFixture(
  options: { readonly pageSize?: number } = {},
): Promise<GiteaFixture> {
  const isShared = options.pageSize === undefined;
  const gitea = isShared ? await sharedGitea() : await startGitea(options);
  const { admin } = gitea;
  const address = { forge: "gitea", api: gitea.api, caFile: undefined } as const;
  const { openedPorts, open } = createForgeOpener(address, admin.token);
  return {
    gitea,
    token: admin.token,
    open,
    makeRepository: async () =>
      (await admin.makeRepository(`stack-${randomBytes(4).toString("hex")}`)).path,
    push: async (path, branch) =>
      admin.commitFiles(path, { branch, files: { "a.txt": randomBytes(8).toString("hex") } }),
    merge: async (path, number) => admin.merge(path, number),
    retarget: async (path, number, base) => {
      await admin.request("PATCH", `/repos/${path}/pulls/${number}`, { base });
    },
    async openFromFork(path, branch) {
      const forkOwner = await admin.makeUser(`fork-${randomBytes(4).toString("hex")}`);
      await forkOwner.request("POST", `/repos/${path}/forks`, {});
      const fork = `${forkOwner.user}/${path.split("/")[1]}`;
      await forkOwner.commitFiles(fork, { branch, files: { "fork.txt": "1" } });
      const head = `${forkOwner.user}:${branch}`;
      await forkOwner.request("POST", `/repos/${path}/pulls`, {
        head,
        base: "main",
        title: "foreign",
      });
    },
    commentsOf: async (path, number) =>
      stringsOf(await admin.request("GET", `/repos/${path}/issues/${number}/comments`), "body"),
    labelsOf: async (path, number) =>
      stringsOf(
        await admin.request("GET", `/repos/${path}/issues/${number}/labels`),
        "name",
      ).toSorted(),
    statusesOf: async (path, commit) => admin.statusesOf(path, commit),
    async close() {
      await Promise.all(openedPorts.map(async (port) => port.close()));
      if (!isShared) await gitea.stop();
    },
  };
}

function stringsOf(list: Json, key: string): string[] {
  return isJsonList(list) ? list.map((each) => textAt(each, key) ?? "") : [];
}
