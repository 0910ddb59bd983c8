import pLimit from "p-limit";
import { mayReadStack } from "../../core/config/access/policy.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import {
  type OtherAnnouncements,
  parseAnnouncement,
  type VersionChange,
} from "../../core/plan/model/announcement.ts";
import type { ApplySetScope } from "../../core/state/inventory/apply-set.ts";
import { readStoredState, stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import type { StackSetup } from "../runtime/setup.ts";

/**
 * How long an announcement holds other stacks unless it is withdrawn. As with a Lease, the reader
 * counts from when it first saw it, so clocks need not agree.
 */
export const ANNOUNCEMENT_TTL_MS = 300_000;

/** How often a held write reads the announcements again. It waits longer for each stack that it reads. */
const RECHECK_MS = { base: 1_000, perStack: 20 };

interface StackRead {
  readonly lines: readonly string[];
  readonly scope?: ApplySetScope;
  readonly failure?: string;
}

/** Reads the announcements of other stacks from their state ConfigMaps, bypassing every cache. */
export class AnnouncementReader {
  readonly #setup: StackSetup;
  readonly #reads = new Map<string, StackRead>();
  /** By stack and line. A line is dropped once a read of its stack no longer has it. */
  readonly #firstSeenAtMs = new Map<string, ReadonlyMap<string, number>>();

  constructor(setup: StackSetup) {
    this.#setup = setup;
  }

  /** What has been read since the last `forget`. */
  get announcements(): OtherAnnouncements {
    const nowMs = this.#setup.ports.clock.now();
    const reads = [...this.#reads];
    const entries = reads
      .flatMap(([name]) => [...(this.#firstSeenAtMs.get(name) ?? [])])
      .filter(([, seenAtMs]) => nowMs < seenAtMs + ANNOUNCEMENT_TTL_MS)
      .flatMap(([line]) => parseAnnouncement(line) ?? []);
    const failures = reads.flatMap(([name, { failure }]) =>
      failure === undefined ? [] : [[name, failure] as const],
    );
    const recheckAtMs = nowMs + RECHECK_MS.base + RECHECK_MS.perStack * reads.length;
    return { entries, unreadable: new Map(failures), recheckAtMs };
  }

  /** A stack's inventory, if it was read since the last `forget`. */
  scopeOf(stack: string): ApplySetScope | undefined {
    return this.#reads.get(stack)?.scope;
  }

  /** The names of the stacks whose writes these changes must not cross. */
  findStacks(changes: readonly VersionChange[]): ReadonlySet<string> {
    const { config, overlappingStacks } = this.#setup;
    const all = changes.some(({ concernsAllStacks }) => concernsAllStacks)
      ? overlappingStacks().filter((other) => mayReadStack(config, other))
      : [];
    return new Set([...changes.flatMap(({ stacks }) => stacks), ...all.map(({ name }) => name)]);
  }

  forget(): void {
    this.#reads.clear();
  }

  /** Reads those of the stacks that have not been read. @returns whether there were any. */
  async read(stacks: ReadonlySet<string>): Promise<boolean> {
    const unread = [...stacks].filter((name) => !this.#reads.has(name));
    await pLimit(this.#setup.concurrency).map(unread, async (name) => {
      const read = await this.#readStack(name);
      this.#reads.set(name, read);
      if (read.failure === undefined) this.#markSeen(name, read.lines);
    });
    return unread.length > 0;
  }

  #markSeen(stack: string, lines: readonly string[]): void {
    const nowMs = this.#setup.ports.clock.now();
    const before = this.#firstSeenAtMs.get(stack);
    const seen = new Map(lines.map((line) => [line, before?.get(line) ?? nowMs]));
    if (seen.size === 0) this.#firstSeenAtMs.delete(stack);
    else this.#firstSeenAtMs.set(stack, seen);
  }

  async #readStack(name: string): Promise<StackRead> {
    const { agentNamespace, ports } = this.#setup;
    try {
      const id = stateConfigMapId(name, agentNamespace);
      const state = await ports.agentCluster.read({ id, apiVersion: "v1" });
      if (state.kind !== "present") return { lines: [] };
      const { announced, scope } = readStoredState(state.object);
      return { lines: announced?.split("\n") ?? [], scope };
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      // The roles cover the state of every stack of this agent, so this one belongs to another agent.
      return error.code === "forbidden" ? { lines: [] } : { lines: [], failure: error.message };
    }
  }
}
