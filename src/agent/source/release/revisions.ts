import { LRUCache } from "lru-cache";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { wasWholeStackDeleted } from "../../../core/plan/desired/installation.ts";
import {
  isInstallPending,
  isReleaseInstalled,
  isReleaseLive,
} from "../../../core/plan/desired/live-release.ts";
import type { Snapshot } from "../../../core/plan/model/snapshot.ts";
import type { HelmRecord } from "./helm-records.ts";
import type { LookupReader } from "./lookup-reader.ts";
import { type LookupOptions, Lookups } from "./lookups.ts";
import type { ReleaseRevision, StoredRelease } from "./release.ts";

/** Enough revisions for the applied one, the next one, and a few that failed to render. */
const CACHED_REVISIONS_MAX = 4;

/** The last known revision of a Helm release, from which the next is numbered. */
export type ReleaseBaseline =
  /** Lockstep has applied this revision. */
  | ({ readonly kind: "applied" } & StoredRelease)
  /**
   * Lockstep has no stored revision. The number comes from Helm's own record, or from the state
   * ConfigMap if the inputs Secret was lost. It is 0 if neither has one.
   */
  | ({ readonly kind: "inherited"; readonly revision: number } & Partial<HelmRecord>);

/** Numbers the revisions of a stack's Helm release, and keeps their lookups. */
export class HelmRevisions {
  readonly #lookupOptions: Pick<LookupOptions, "reader" | "where">;
  readonly #cache = new LRUCache<string, ReleaseRevision>({ max: CACHED_REVISIONS_MAX });
  #createdCount = 0;
  /** Whether the last plan found the release missing, so that the next revision is an install. */
  #isMissing = false;
  /** For an `inherited` baseline: whether the charts and values with the digest `key` render what is live. */
  #liveComparison: { readonly key: string; readonly isLive: boolean } | undefined;

  constructor(stack: StackConfig, reader: LookupReader) {
    this.#lookupOptions = { reader, where: stack.source.path };
  }

  get isMissing(): boolean {
    return this.#isMissing;
  }

  /**
   * The revision number for charts and values with this digest, assuming that no `lookup` response has
   * changed.
   */
  numberFor(baseline: ReleaseBaseline, key: string): number {
    const seemsUnchanged =
      baseline.kind === "applied"
        ? baseline.key === key
        : this.#liveComparison?.key !== key || this.#liveComparison.isLive;
    return seemsUnchanged && !this.#isMissing
      ? Math.max(baseline.revision, 1)
      : this.nextNumber(baseline);
  }

  nextNumber(baseline: ReleaseBaseline): number {
    return this.#isMissing ? 1 : Math.max(baseline.revision, 1) + 1;
  }

  /** Returns the cached revision with the lookups that it has made so far, or else restores or creates it. */
  open(baseline: ReleaseBaseline, key: string, revision: number): ReleaseRevision {
    const cached = this.#cache.get(`${key} ${revision}`);
    if (cached !== undefined) return cached;
    if (baseline.kind === "applied" && isBaseline(baseline, { key, revision })) {
      return this.remember(this.restore(baseline));
    }
    this.#createdCount += 1;
    const options = {
      ...this.#lookupOptions,
      hidesOwnObjects: baseline.kind === "inherited" && baseline.revision === 1 && revision === 1,
    };
    return this.remember({
      key,
      revision,
      counter: baseline.counter,
      lookups: new Lookups(options, [], String(this.#createdCount)),
    });
  }

  restore(stored: StoredRelease): ReleaseRevision {
    const { revision, counter, key, outputDigest, lookups = [] } = stored;
    // The keys have the order of a new revision's, or a restart would store the same revision again.
    return {
      key,
      revision,
      counter,
      lookups: new Lookups(this.#lookupOptions, lookups),
      outputDigest,
    };
  }

  remember(release: ReleaseRevision): ReleaseRevision {
    this.#cache.set(`${release.key} ${release.revision}`, release);
    return release;
  }

  /**
   * Uses the live objects to decide which number the revision must have.
   * @returns whether `release` has that number or, unless the release is missing, a higher one.
   */
  checkAgainstCluster(
    release: ReleaseRevision,
    baseline: ReleaseBaseline,
    snapshot: Snapshot,
  ): boolean {
    const { key, revision } = release;
    if (baseline.kind === "applied") {
      const isInstall = baseline.revision === 1 || revision === 1;
      this.#isMissing = wasWholeStackDeleted(snapshot) || (isInstall && isInstallPending(snapshot));
    } else {
      this.#isMissing =
        baseline.revision === 0 ? !isReleaseInstalled(snapshot) : isInstallPending(snapshot);
      if (
        !this.#isMissing &&
        this.#liveComparison?.key !== key &&
        revision === this.numberFor(baseline, key)
      ) {
        this.#liveComparison = { key, isLive: isReleaseLive(snapshot) };
      }
    }
    return this.#isMissing ? revision === 1 : revision >= this.numberFor(baseline, key);
  }

  /** Call it when another tool has upgraded the release. */
  forgetLiveRelease(): void {
    this.#liveComparison = undefined;
    this.reset();
  }

  /** Forgets all revisions, except the one that has just been stored. */
  reset(stored?: ReleaseRevision): void {
    this.#cache.clear();
    if (stored !== undefined) this.remember(stored);
  }
}

/** Whether a revision is the one that was last applied. */
export function isBaseline(
  baseline: ReleaseBaseline,
  { key, revision }: Pick<StoredRelease, "key" | "revision">,
): boolean {
  return baseline.kind === "applied" && baseline.key === key && baseline.revision === revision;
}
