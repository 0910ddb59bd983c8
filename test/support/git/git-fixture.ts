import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openPromotion } from "../../../src/adapters/git/branches/promotion-branch.ts";
import { openProposalBranch } from "../../../src/adapters/git/branches/proposal-branch.ts";
import { openReportBranch } from "../../../src/adapters/git/branches/report-branch.ts";
import { openStatusReader } from "../../../src/adapters/git/branches/status-reader.ts";
import type { CloneCache } from "../../../src/adapters/git/clones/cache.ts";
import { type GitLimits } from "../../../src/adapters/git/remote/limits.ts";
import { openSource } from "../../../src/adapters/git/source.ts";
import type { SourcePool } from "../../../src/adapters/git/source-pool.ts";
import type { AddressCheck } from "../../../src/adapters/http/connections.ts";
import type { SourceConfig } from "../../../src/core/config/agent-config.ts";
import type { ClockPort } from "../../../src/ports/clock-port.ts";
import type { PromotionPort } from "../../../src/ports/promotion-port.ts";
import type { ProposalBranchPort } from "../../../src/ports/proposal-branch-port.ts";
import type { ReportBranchPort } from "../../../src/ports/report-branch-port.ts";
import type { SecretReader } from "../../../src/ports/secret-reader.ts";
import type { SourcePort } from "../../../src/ports/source-port.ts";
import type { StatusReaderPort } from "../../../src/ports/status-reader-port.ts";
import { SYSTEM_CLOCK } from "../time/system-ports.ts";
import { makeRepository } from "./git-repository.ts";
import { type GitServer, startGitServer } from "./git-server.ts";

/** Overrides for opening a repository. */
export interface OpenOptions {
  readonly config?: Partial<SourceConfig>;
  readonly pool?: SourcePool;
  readonly mayWrite?: () => boolean;
  /** With `pool`: opens the source as for a child stack that Git no longer declares. */
  readonly isRemoved?: boolean;
  /** With `pool`: the working tree that replaces the tip, as for `plan --path`. */
  readonly folder?: string;
  readonly workDir?: string;
  /** With the same cache and folder, sources share clones as the stacks of one agent do. */
  readonly clones?: CloneCache;
  readonly cloneFolder?: string;
  readonly token?: string;
  readonly readSecret?: SecretReader;
  readonly httpsProxy?: string;
  readonly noProxy?: string;
  readonly checkRedirect?: (url: URL) => void;
  readonly checkAddresses?: AddressCheck;
  readonly searchPath?: string;
  readonly clock?: ClockPort;
  readonly limits?: Partial<GitLimits>;
  readonly reportBranch?: string;
  readonly sign?: (text: string) => Promise<string>;
}

/** A folder of repositories, and the adapters that access them. */
export interface GitFixture {
  readonly name: string;
  readonly root: string;
  /** The server, if the repositories are served over HTTPS. */
  readonly server?: GitServer;
  /** Creates a bare repository, and returns its folder and URL. */
  makeRepository(): Promise<{ readonly folder: string; readonly url: string }>;
  openSource(url: string, options?: OpenOptions): SourcePort;
  openReportBranch(url: string, options?: OpenOptions): ReportBranchPort;
  openProposalBranch(url: string, options?: OpenOptions): ProposalBranchPort;
  openPromotion(url: string, options?: OpenOptions): PromotionPort;
  openStatusReader(url: string, options?: OpenOptions): StatusReaderPort;
  close(): Promise<void>;
}

export interface ServedFixture extends GitFixture {
  readonly server: GitServer;
}

/** Creates a fixture whose repositories are opened as local folders. */
export async function makeFolderFixture(): Promise<GitFixture> {
  const root = await mkdtemp(join(tmpdir(), "git-folder-fixture-"));
  return makeFixture({ name: "a folder", root, urlOf: (name) => name, config: {} });
}

/** Creates a fixture whose repositories are served over HTTPS. */
export async function makeServedFixture(
  options: {
    readonly token?: string;
    readonly isReadOnly?: boolean;
    readonly speaksVersion0?: boolean;
  } = {},
): Promise<ServedFixture> {
  const root = await mkdtemp(join(tmpdir(), "git-https-fixture-"));
  const server = await startGitServer({ root, ...options });
  const fixture = makeFixture({
    name: "https",
    root,
    urlOf: (name) => `${server.url}/${name}`,
    config: { caFile: server.caFile },
  });
  return {
    ...fixture,
    server,
    async close() {
      await fixture.close();
      await server.close();
    },
  };
}

export function makeFixture(hosting: {
  readonly name: string;
  readonly root: string;
  readonly urlOf: (name: string) => string;
  readonly config: Partial<SourceConfig>;
}): GitFixture {
  const { name, root, urlOf } = hosting;
  const openedAdapters: { close(): Promise<void> }[] = [];
  const counts = { repositories: 0, workDirs: 0 };

  function connectionOptions(options: OpenOptions): Parameters<typeof openSource>[1] {
    counts.workDirs += 1;
    const { workDir = join(root, `work-${counts.workDirs}`), limits } = options;
    return {
      workDir,
      clones: options.clones,
      mayWrite: options.mayWrite,
      cloneFolder: options.cloneFolder,
      configFolder: root,
      token: options.token,
      readSecret: options.readSecret,
      httpsProxy: options.httpsProxy,
      noProxy: options.noProxy,
      checkRedirect: options.checkRedirect,
      checkAddresses: options.checkAddresses,
      searchPath: options.searchPath ?? "/usr/local/bin:/usr/bin:/bin",
      clock: options.clock ?? SYSTEM_CLOCK,
      ...(limits === undefined ? {} : { limits }),
    };
  }
  function config(url: string, options: OpenOptions): SourceConfig {
    return {
      url,
      branch: "main",
      path: ".",
      username: undefined,
      tokenFile: undefined,
      tokenEnv: undefined,
      caFile: undefined,
      ...hosting.config,
      ...options.config,
    };
  }
  return {
    name,
    root,
    openPromotion(url, options = {}) {
      const promotion = openPromotion(config(url, options), connectionOptions(options));
      openedAdapters.push(promotion);
      return promotion;
    },
    openStatusReader(url, options = {}) {
      const reader = openStatusReader(config(url, options), connectionOptions(options));
      openedAdapters.push(reader);
      return reader;
    },
    async makeRepository() {
      counts.repositories += 1;
      const repository = `shop-${counts.repositories}.git`;
      return { folder: await makeRepository(join(root, repository)), url: urlOf(repository) };
    },
    openSource(url, options = {}) {
      const method = options.isRemoved === true ? "openForRemoval" : "open";
      const open = options.pool?.[method].bind(options.pool) ?? openSource;
      const settings = [config(url, options), connectionOptions(options)] as const;
      const { folder, pool } = options;
      const source =
        pool && folder ? pool.openForPreview(...settings, { folder }) : open(...settings);
      openedAdapters.push(source);
      return source;
    },
    openReportBranch(url, options = {}) {
      const branch = options.reportBranch ?? "lockstep/demo/shop";
      const committer = { name: "Lockstep lockstep", email: "lockstep@demo" };
      const reportBranch = openReportBranch(
        config(url, options),
        { branch, committer, sign: options.sign },
        connectionOptions(options),
      );
      openedAdapters.push(reportBranch);
      return reportBranch;
    },
    openProposalBranch(url, options = {}) {
      const committer = { name: "Lockstep lockstep", email: "lockstep@demo" };
      const branch = openProposalBranch(
        config(url, options),
        { branch: "lockstep/demo/shop-adopt", committer, sign: undefined },
        connectionOptions(options),
      );
      openedAdapters.push(branch);
      return branch;
    },
    async close() {
      await Promise.all(openedAdapters.map(async (each) => await each.close()));
      await rm(root, { recursive: true, force: true });
    },
  };
}
