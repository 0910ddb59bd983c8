import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { GiteaFixture } from "../forge/forge-fixture.ts";
import type { GiteaClient } from "../forge/gitea-client.ts";
import { openTestStack, type TestStack, type TestStackOptions } from "./test-stack.ts";

/** A pull request as Gitea's API reports it. */
interface GiteaPullRequest {
  readonly number: number;
  readonly title: string;
  readonly body: string;
  readonly state: string;
  readonly isMerged: boolean;
}

/** A stack on the real API server, whose repository and pull request are on a real Gitea. */
export interface GiteaStack {
  readonly stack: TestStack;
  /** `owner/name` */
  readonly repository: string;
  /** An API client for the repository's owner. */
  readonly ownerClient: GiteaClient;
  /** The lines of the stack's configuration. */
  readonly config: readonly string[];
  /** Replaces the agent's token. */
  setToken(token: string): Promise<void>;
  commit(files: Readonly<Record<string, string>>): Promise<string>;
  /** Reopens the stack with these lines of configuration, as after a restart of the agent. */
  reopen(lines: readonly string[]): Promise<GiteaStack>;
  /**
   * Syncs, waits for reports and pull requests to be published, and runs one more pass to update
   * the status.
   */
  pass(): Promise<StackStatus>;
  /** All pull requests, oldest first. */
  listPullRequests(): Promise<readonly GiteaPullRequest[]>;
  /** Files of a pull request's diff, as `path +added -removed`. */
  diffOf(number: number): Promise<readonly string[]>;
  /** The text of a file on a branch. */
  read(path: string, branch: string): Promise<string>;
}

/**
 * Opens the stack. `configLines` are added to its configuration, and `reports` to the `reports`
 * section.
 */
export async function openGiteaStack(
  forge: GiteaFixture,
  options: Omit<TestStackOptions, "source" | "config"> & {
    readonly configLines?: readonly string[];
    readonly reports?: JsonObject;
    /** An existing repository, as `owner/name`. By default a new one is created. */
    readonly existingRepository?: string;
    /** A proxy for Git requests, in place of Gitea's own address. */
    readonly gitProxyUrl?: string;
  } = {},
): Promise<GiteaStack> {
  const repository = options.existingRepository ?? (await forge.makeRepository());
  const ownerClient = forge.gitea.admin;
  const folder = await mkdtemp(join(tmpdir(), "lockstep-gitea-stack-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  const tokenFile = join(folder, "token");
  async function setToken(token: string): Promise<void> {
    await writeFile(tokenFile, `${token}\n`);
  }
  await setToken(forge.token);
  const {
    configLines = [],
    reports = {},
    existingRepository: _,
    gitProxyUrl = forge.gitea.url,
    ...stackOptions
  } = options;
  const pullRequest = { forge: "gitea", api: forge.gitea.api, repository, tokenFile };
  const source = { url: `${gitProxyUrl}/${repository}.git`, tokenFile, username: ownerClient.user };
  const reportsLine = `reports: ${JSON.stringify({ every: "1s", safeNames: ["sky", "sea"], ...reports, pullRequest })}`;
  const sharedFields = { repository, ownerClient, setToken, config: [...configLines, reportsLine] };
  const stack = await openTestStack({
    ...stackOptions,
    source,
    config: [...configLines, reportsLine],
  });
  return toGiteaStack(stack, sharedFields, async (newLines) =>
    openTestStack({ ...stackOptions, reuseFrom: stack, config: [...newLines, reportsLine] }),
  );
}

function toGiteaStack(
  stack: TestStack,
  sharedFields: Pick<GiteaStack, "repository" | "ownerClient" | "config" | "setToken">,
  reopen: (lines: readonly string[]) => Promise<TestStack>,
): GiteaStack {
  const { repository, ownerClient } = sharedFields;
  async function list(path: string): Promise<readonly Json[]> {
    const response = await ownerClient.request("GET", `/repos/${repository}${path}`);
    return isJsonList(response) ? response : [];
  }
  return {
    ...sharedFields,
    stack,
    reopen: async (lines) => toGiteaStack(await reopen(lines), sharedFields, reopen),
    commit: async (files) => ownerClient.commitFiles(repository, { branch: "main", files }),
    async pass() {
      await stack.sync();
      await settle(stack);
      return stack.pass();
    },
    listPullRequests: async () =>
      (await list("/pulls?state=all&sort=oldest")).filter(isJsonObject).map(toPullRequest),
    diffOf: async (number) =>
      (await list(`/pulls/${number}/files`)).map(
        (each) =>
          `${textAt(each, "filename")} +${numberAt(each, "additions")} -${numberAt(each, "deletions")}`,
      ),
    async read(path, branch) {
      const contentsPath = `/repos/${repository}/contents/${path}?ref=${encodeURIComponent(branch)}`;
      const content = textAt(await ownerClient.request("GET", contentsPath), "content") ?? "";
      return Buffer.from(content, "base64").toString("utf8");
    },
  };
}

/** Waits until pending reports, pull requests and commit statuses are published. */
export async function settle({ reconciler }: TestStack): Promise<void> {
  await reconciler.readers.reports.settle();
  await reconciler.readers.pullRequests.settle();
  await reconciler.readers.commitStatuses?.settle();
}

function toPullRequest(pull: JsonObject): GiteaPullRequest {
  return {
    number: numberAt(pull, "number") ?? 0,
    title: textAt(pull, "title") ?? "",
    body: textAt(pull, "body") ?? "",
    state: textAt(pull, "state") ?? "",
    isMerged: pull["merged"] === true,
  };
}
