import { LRUCache } from "lru-cache";
import pLimit from "p-limit";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { isWithin, normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import { truncate } from "../../core/model/base/text.ts";
import { listAt, textAt } from "../../core/model/object/json.ts";
import { podTemplateOrPodOf } from "../../core/model/object/kind-family.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { DesiredState } from "../../core/plan/model/snapshot.ts";
import type { StackSet } from "../../core/plan/stacks/stack-set.ts";
import {
  ChangedFiles,
  type KnownCommit,
  type RecentCommits,
  type StackRepository,
} from "../../core/report/commits/repository.ts";
import { type BranchReport, selectReportBranches } from "../../core/report/fleet/status-file.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { CommitHistory } from "../../ports/source-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/** For how long the fleet's reports, and a failure to read Git, are reused. */
const REUSE_MS = 15_000;
const HISTORIES_MAX = 50;
const CACHED_FILES_MAX = 100_000;
const LINE_LENGTH_MAX = 200;

interface Read<Value> {
  readonly value: Promise<Value>;
  untilMs: number;
}

/**
 * Reads Git for the pages: recent commits and the fleet's reports. It reads nothing until a page asks,
 * and all visitors share the results. No input of a visitor reaches Git.
 */
export class RepositoryView {
  readonly #stacks: { get(name: string): Reconciler | undefined };
  readonly #memos = new Memos();
  /** By repository and tip. */
  readonly #histories = new LRUCache<string, Read<RecentCommits | undefined>>({
    max: HISTORIES_MAX,
  });
  /** By repository. */
  readonly #reports = new Map<string, Read<readonly BranchReport[]>>();
  readonly #changes = new LRUCache<string, ChangedFiles>({
    maxSize: CACHED_FILES_MAX,
    sizeCalculation: ({ size }) => Math.min(CACHED_FILES_MAX, size + 50),
  });
  /** One comparison at a time, so that the passes keep their share of the clone. */
  readonly #comparisons = pLimit(1);

  constructor(stackOf: (name: string) => Reconciler | undefined) {
    this.#stacks = { get: stackOf };
  }

  /** @param root The top-level stack. */
  open(
    config: StackConfig,
    root: StackConfig,
  ): Pick<PageStack, "images" | "readFleet" | "repository"> {
    return {
      repository: () => this.#describe(config),
      images: () => {
        const { source } = this.#stacks.get(config.name) ?? {};
        return source?.desired
          ? this.#memos.call(listImages, source.desired, source.inputs.secrets)
          : new Map();
      },
      ...(root.reports.status === true && { readFleet: async () => this.#readReports(root) }),
    };
  }

  #describe(config: StackConfig): StackRepository {
    const { name, parent, source } = config;
    const stack = this.#stacks.get(name);
    const checkouts = [stack?.source.active, stack?.source.tipRevision];
    // A footprint of the whole repository only says that the paths are unknown.
    const read = checkouts.flatMap((each) => each?.footprint ?? []).filter((each) => each !== ".");
    const own = hasFolder(config) ? [normalizeFolder(source.path)] : [];
    const children =
      (stack && this.#memos.call(groupByParent, stack.setup.stacks.current).get(name)) ?? [];
    const except = children
      .filter((each) => each.parent?.sharesCommit === true && hasFolder(each))
      .map((each) => normalizeFolder(each.source.path))
      .filter((each) => !own.some((path) => isWithin(path, each)));
    return {
      files: { paths: [...new Set([...own, ...read])], except },
      declaredIn: parent?.sharesCommit === true ? parent.file : undefined,
      readRecent: async () => this.#readRecent(name),
    };
  }

  /** A child stays at the last commit that touched it, so the tip is that of the stack that fetches. */
  async #readRecent(name: string): Promise<RecentCommits | undefined> {
    const stack = this.#stacks.get(name);
    if (stack === undefined) return undefined;
    const { config, ports } = stack.setup;
    if (config.parent?.sharesCommit === true) return this.#readRecent(config.parent.name);
    const { tip } = stack.source;
    if (tip === "") return undefined;
    const key = `${config.source.url} ${tip}`;
    const known = this.#histories.get(key);
    if (known !== undefined && ports.clock.now() < known.untilMs) return known.value;
    const read = { untilMs: Infinity, value: this.#readHistory(stack, tip) };
    this.#histories.set(key, read);
    if ((await read.value) === undefined) read.untilMs = ports.clock.now() + REUSE_MS;
    return read.value;
  }

  async #readHistory(
    { setup, source }: Reconciler,
    tip: string,
  ): Promise<RecentCommits | undefined> {
    const history = await setup.ports.source.readHistory?.(tip).catch(tolerate(SourceError));
    if (history === undefined) return undefined;
    function toLine(text: string): string {
      const masked = maskCredentials(source.inputs.secrets.mask(setup.mask.apply(text)));
      return truncate(masked.trim().split(/\r?\n/, 1)[0] ?? "", LINE_LENGTH_MAX);
    }
    const commits = history.commits.map(
      ({ author, committedAtMs, id, message, parents }): KnownCommit => ({
        id,
        parents,
        subject: toLine(message),
        author: toLine(author.replace(/(?<=\S)\s*<[^<>]*>$/, "")),
        // Unlike `toISOString`, this accepts any time.
        at: new Date(committedAtMs).toJSON() || "",
      }),
    );
    const { readTree } = history;
    let retryAtMs = 0;
    return {
      commits: new Map(commits.map((each) => [each.id, each])),
      compare: async (before, after) =>
        this.#changes.get(`${before} ${after}`) ??
        this.#comparisons(async () => {
          if (setup.ports.clock.now() < retryAtMs) return undefined;
          const changes = await this.#compare(readTree, before, after).catch(tolerate(SourceError));
          if (changes === undefined) retryAtMs = setup.ports.clock.now() + REUSE_MS;
          return changes;
        }),
    };
  }

  async #compare(
    readTree: CommitHistory["readTree"],
    before: string | undefined,
    after: string,
  ): Promise<ChangedFiles> {
    const key = `${before} ${after}`;
    const changes =
      this.#changes.get(key) ??
      new ChangedFiles(before === undefined ? [] : await readTree(before), await readTree(after));
    this.#changes.set(key, changes);
    return changes;
  }

  /** @throws {SourceError} */
  async #readReports({ name, source }: StackConfig): Promise<readonly BranchReport[]> {
    const { mask, ports } = this.#stacks.get(name)?.setup ?? {};
    if (mask === undefined || ports?.fleetReader === undefined) return [];
    const known = this.#reports.get(source.url);
    if (known !== undefined && ports.clock.now() < known.untilMs) return known.value;
    const value = ports.fleetReader
      .read({ prefix: "lockstep/", select: selectReportBranches })
      .then(
        (reports) => mask.apply(reports),
        (error: unknown) => {
          if (!(error instanceof SourceError)) throw error;
          throw new SourceError(error.code, mask.apply(error.message), error);
        },
      );
    const read = { untilMs: Infinity, value };
    this.#reports.set(source.url, read);
    return value.finally(() => (read.untilMs = ports.clock.now() + REUSE_MS));
  }
}

/** A child that never had a valid declaration has only a placeholder as its path. */
function hasFolder({ parent, source }: StackConfig): boolean {
  const isPlaceholder =
    parent?.invalid?.hasLastGood === false && normalizeFolder(source.path) === ".";
  return parent?.isChartOnly !== true && !isPlaceholder;
}

function groupByParent({ all }: StackSet): ReadonlyMap<string | undefined, readonly StackConfig[]> {
  return Map.groupBy(all, ({ parent }) => parent?.name);
}

function listImages(
  { manifests }: DesiredState,
  secrets: { mask(text: string): string },
): ReadonlyMap<string, readonly string[]> {
  return new Map(
    manifests.flatMap(({ body, id }) => {
      const spec = podTemplateOrPodOf(body);
      const images = ["containers", "initContainers"]
        .flatMap((key) => listAt(spec, "spec", key))
        .flatMap((each) => textAt(each, "image") ?? [])
        .map((each) => maskCredentials(secrets.mask(each)));
      return images.length === 0 ? [] : [[objectKey(id), images] as const];
    }),
  );
}
