import { LRUCache } from "lru-cache";
import { isRejected, type LoggedChange, parseChangeLog } from "../../core/changes/log.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import { listAt, textAt } from "../../core/model/object/json.ts";
import { podTemplateOrPodOf } from "../../core/model/object/kind-family.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { RecentCommits } from "../../core/report/commits/stack.ts";
import { type BranchReport, selectReportBranches } from "../../core/report/fleet/status-file.ts";
import { summarizeCommit } from "../../core/report/history/transitions.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { STACK_PREFIX } from "../../core/state/status/rollout-record.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/** For how long the fleet's reports, and a failure to read Git, are reused. */
const REUSE_MS = 15_000;
const HISTORIES_MAX = 50;

interface Stacks {
  get(name: string): Reconciler | undefined;
  viewOf(name: string): Pick<PageStack, "changes"> | undefined;
  /** The newest commit that the stack's status accounts for. */
  tipOf(name: string): string | undefined;
}

interface Read<Value> {
  readonly value: Promise<Value>;
  untilMs: number;
}

/**
 * Reads Git for the pages: recent commits and the fleet's reports. It reads nothing until a page asks,
 * and all visitors share the results. No input of a visitor reaches Git.
 */
export class RepositoryView {
  readonly #stacks: Stacks;
  readonly #memos = new Memos();
  /** By repository and tip. */
  readonly #histories = new LRUCache<string, Read<RecentCommits | undefined>>({
    max: HISTORIES_MAX,
  });
  /** By repository. */
  readonly #reports = new Map<string, Read<readonly BranchReport[]>>();

  constructor(stacks: Stacks) {
    this.#stacks = stacks;
  }

  /** @param root The top-level stack. */
  open(
    config: StackConfig,
    root: StackConfig,
  ): Pick<PageStack, "images" | "listAncestorChanges" | "readFleet" | "readRecent"> {
    return {
      readRecent: async () => this.#readRecent(config.name),
      listAncestorChanges: () => this.#listAncestorChanges(config),
      images: () => {
        const { source } = this.#stacks.get(config.name) ?? {};
        return source?.desired
          ? this.#memos.call(listImages, source.desired, source.inputs.secrets)
          : new Map();
      },
      ...(root.reports.status === true && { readFleet: async () => this.#readReports(root) }),
    };
  }

  #listAncestorChanges({ name, parent }: StackConfig): readonly LoggedChange[] {
    const lineage = parent?.sharesCommit === true ? parent.lineage : [];
    const ids = new Set([...lineage, name].map((each) => STACK_PREFIX + each));
    return lineage
      .flatMap((each) => this.#stacks.viewOf(each) ?? [])
      .flatMap((view) => this.#memos.call(listValidChanges, view))
      .filter(
        ({ objects = [], only }) => only !== "children" || objects.some(({ id }) => ids.has(id)),
      );
  }

  /** A child stays at the last commit that touched it, so the tip is that of the stack that fetches. */
  async #readRecent(name: string): Promise<RecentCommits | undefined> {
    const stack = this.#stacks.get(name);
    if (stack === undefined) return undefined;
    const { config, ports } = stack.setup;
    if (config.parent?.sharesCommit === true) return this.#readRecent(config.parent.name);
    // A commit that the leader has yet to examine would seem to change nothing.
    const tip = this.#stacks.tipOf(name) ?? "";
    if (tip === "" || stack.source.tip === "") return undefined;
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
    function mask(text: string): string {
      return source.inputs.secrets.mask(setup.mask.apply(text));
    }
    return new Map(
      history.commits.map(({ committedAtMs, id, parents, ...texts }) => {
        // Unlike `toISOString`, this accepts any time.
        const at = new Date(committedAtMs).toJSON() || "";
        return [id, { commit: id, parents, at, ...summarizeCommit(texts, mask) }];
      }),
    );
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

function listValidChanges({ changes }: Pick<PageStack, "changes">): readonly LoggedChange[] {
  return parseChangeLog(changes)?.changes.filter((each) => !isRejected(each)) ?? [];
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
