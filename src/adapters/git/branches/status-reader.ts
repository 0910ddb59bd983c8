import { join, resolve } from "node:path";
import type { SourceConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import {
  type BranchReport,
  clusterOfBranch,
  OVERSIZED_FILE,
  parseStatusFile,
  SIGNATURE_SUFFIX,
  STATUS_FILE_BYTES_MAX,
  STATUS_FOLDER,
} from "../../../core/report/fleet/status-file.ts";
import type { StatusReaderPort } from "../../../ports/status-reader-port.ts";
import { CloneCache } from "../clones/cache.ts";
import { CloneFolder } from "../clones/folder.ts";
import { findGitdir } from "../local/gitdir.ts";
import { listLocalRefs } from "../local/ref-files.ts";
import { openRemote, type RepositoryOptions } from "../remote/clone-settings.ts";
import { Fetcher } from "../remote/fetcher.ts";
import { parseRepositoryUrl } from "../remote/location.ts";
import { findReportRejection, type SignedCommit } from "../signing/commit-verifier.ts";
import { createEntryFinder, readEntries } from "../store/commit-writer.ts";
import { DamagedStoreError } from "../store/errors.ts";
import { ObjectStore } from "../store/object-store.ts";
import { type GitRef, HEADS } from "../store/refs.ts";
import { makeTemporaryFolder } from "../store/temporary-folder.ts";

/** The number of branches in one fetch. It bounds the size of a pack. */
const BATCH_MAX = 50;

interface Tips {
  list(prefix: string): Promise<readonly GitRef[]>;
  withStore(commits: readonly string[], work: (store: ObjectStore) => Promise<void>): Promise<void>;
  close(): Promise<void>;
}

interface ReadFile {
  readonly report: BranchReport;
  readonly signed?: SignedCommit | undefined;
}

/** A stack's readers: one for `promote.clusters`, and one for the page. */
export function openStackReaders(
  { parent, promote, reports, source }: StackConfig,
  options: RepositoryOptions,
): Record<"fleetReader" | "statusReader", StatusReaderPort | undefined> {
  const showsFleet = reports.status === true && parent === undefined;
  return {
    statusReader: promote && openStatusReader(source, options),
    fleetReader: showsFleet ? openStatusReader(source, options) : undefined,
  };
}

/** Opens a remote or local repository. Sends no request, and keeps nothing on disk between reads. */
export function openStatusReader(
  source: SourceConfig,
  options: RepositoryOptions,
): StatusReaderPort {
  const location = parseRepositoryUrl(source.url, options.configFolder);
  const tips =
    location.kind === "folder"
      ? openLocalTips(location.path, options)
      : openRemoteTips(source, location.url, options);
  const cache = new Map<string, { readonly oid: string; readonly files: readonly ReadFile[] }>();

  /** A batch that is too large or damaged is split, so that only the branch at fault is unreadable. */
  async function load(refs: readonly GitRef[], keepsSignatures: boolean): Promise<void> {
    try {
      const commits = refs.map(({ oid }) => oid);
      await tips.withStore(commits, async (store) => {
        for (const { ref, oid } of refs) {
          cache.set(ref, { oid, files: await readTip(store, { ref, oid }, keepsSignatures) });
        }
      });
    } catch (error) {
      const isTooLarge = error instanceof SourceError && error.code === "too-large";
      if (!isTooLarge && !(error instanceof DamagedStoreError)) throw error;
      const [first, second] = refs;
      if (second !== undefined) for (const each of refs) await load([each], keepsSignatures);
      else if (first !== undefined) {
        // Damage may come from one bad transfer, so that branch is fetched again next time.
        const files = [{ report: unreadableBranch(first, isTooLarge) }];
        cache.set(first.ref, { oid: isTooLarge ? first.oid : "", files });
      }
    }
  }

  async function verify({ report, signed }: ReadFile, keysFile?: string): Promise<BranchReport> {
    if (keysFile === undefined || report.kind !== "valid") return report;
    const { configFolder } = options;
    const message = await findReportRejection(signed, {
      ...options,
      keysFile: resolve(configFolder, keysFile),
      sourceKeysFile: source.verify && resolve(configFolder, source.verify.keysFile),
    });
    const { branch, cluster, stack } = report;
    return message === undefined ? report : { branch, cluster, stack, kind: "unverified", message };
  }

  return {
    async read({ prefix, select, keysFiles }) {
      const all = await tips.list(HEADS + prefix);
      const selected = new Set(select(all.map(branchOf).filter((each) => each.startsWith(prefix))));
      const refs = all.filter((each) => selected.has(branchOf(each)));
      const moved = refs.filter(({ ref, oid }) => cache.get(ref)?.oid !== oid);
      for (let start = 0; start < moved.length; start += BATCH_MAX) {
        await load(moved.slice(start, start + BATCH_MAX), (keysFiles?.size ?? 0) > 0);
      }
      const reports: BranchReport[] = [];
      for (const file of refs.flatMap(({ ref }) => cache.get(ref)?.files ?? [])) {
        reports.push(await verify(file, keysFiles?.get(file.report.cluster)));
      }
      return reports;
    },
    close: async () => tips.close(),
  };
}

function branchOf({ ref }: GitRef): string {
  return ref.slice(HEADS.length);
}

function unreadableBranch(ref: GitRef, isTooLarge: boolean): BranchReport {
  const branch = branchOf(ref);
  return {
    branch,
    cluster: clusterOfBranch(branch) ?? branch,
    stack: branch.slice(branch.lastIndexOf("/") + 1),
    kind: "unreadable",
    message: `is on a branch that is ${isTooLarge ? "too large to fetch" : "damaged"}`,
  };
}

async function readTip(
  store: ObjectStore,
  tip: GitRef,
  keepsSignatures: boolean,
): Promise<ReadFile[]> {
  const files: ReadFile[] = [];
  const root = await createEntryFinder(store)(tip.oid, [STATUS_FOLDER]);
  for (const [cluster, folder] of await readEntries(store, root)) {
    const entries = await readEntries(store, folder);
    for (const [name, { oid }] of entries) {
      if (!name.endsWith(".json")) continue;
      const location = { branch: branchOf(tip), cluster, stack: name.slice(0, -".json".length) };
      // The server leaves out a file that is over the limit.
      const bytes = (await store.find(oid))?.bytes;
      const parsed = bytes === undefined ? OVERSIZED_FILE : parseStatusFile(bytes, location);
      const entry = keepsSignatures ? entries.get(name + SIGNATURE_SUFFIX) : undefined;
      const signature = entry && new TextDecoder().decode((await store.find(entry.oid))?.bytes);
      const signed = signature && bytes ? { signature, payload: Buffer.from(bytes) } : undefined;
      files.push({ report: { ...location, ...parsed }, signed });
    }
  }
  return files;
}

function openLocalTips(folder: string, options: RepositoryOptions): Tips {
  return {
    list: async (prefix) => listLocalRefs(await findGitdir(folder), prefix),
    withStore: async (_, work) => work(new ObjectStore(await findGitdir(folder), options)),
    close: async () => undefined,
  };
}

function openRemoteTips(source: SourceConfig, url: string, options: RepositoryOptions): Tips {
  const remote = openRemote({ ...source, url }, options, source.url);
  const { clones: cache = new CloneCache() } = options;
  const basePath = join(options.workDir, "status", "tips");
  return {
    list: async (prefix) => remote.run(basePath, async () => remote.listRefs(prefix)),
    withStore: async (commits, work) =>
      remote.run(basePath, async () => {
        await using cleanUp = new AsyncDisposableStack();
        const { path } = cleanUp.use(await makeTemporaryFolder(basePath));
        const [folder, store] = [new CloneFolder(path), new ObjectStore(path, options)];
        cleanUp.defer(() => store.closePacks());
        await new Fetcher({ remote, folder, store, cache }).download({
          wants: commits.map((oid) => ({ ref: "", oid })),
          depth: 1,
          filter: `blob:limit=${STATUS_FILE_BYTES_MAX + 1}`,
          bytesMax: remote.limits.refsBytesMax,
        });
        await work(store);
      }),
    close: async () => remote[Symbol.asyncDispose](),
  };
}
