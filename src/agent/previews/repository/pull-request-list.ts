import { LRUCache } from "lru-cache";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { OpenPullRequest } from "../../../ports/preview-forge.ts";
import { Timer } from "../../runtime/timers.ts";

/** The minimum interval between listings that are triggered by a webhook, a commit or a failure. */
const INTERVAL_MS = 10_000;
/** A scheduled poll reuses a listing younger than this, so stacks that poll together share it. */
const SAME_TICK_MS = 500;
/** The number of branch tips that are remembered. */
const TIPS_MAX = 100;

interface Listing {
  readonly startedAtMs: number;
  readonly pulls: Promise<readonly OpenPullRequest[]>;
}

/** The open pull requests into one branch, listed once for all its stacks. */
export class PullRequestList {
  readonly #list: () => Promise<readonly OpenPullRequest[]>;
  readonly #clock: ClockPort;
  readonly #onExpired: () => void;
  readonly #timer: Timer;
  /** For each recent tip of the branch, the start time of the last listing before that tip was seen. */
  readonly #seenTips = new LRUCache<string, { readonly olderListingAtMs?: number | undefined }>({
    max: TIPS_MAX,
  });
  #listing: Listing | undefined;

  /** @param onExpired Called when the next `read` will list again. */
  constructor(
    list: () => Promise<readonly OpenPullRequest[]>,
    clock: ClockPort,
    onExpired: () => void,
  ) {
    this.#list = list;
    this.#clock = clock;
    this.#onExpired = onExpired;
    this.#timer = new Timer(clock);
  }

  /**
   * The open pull requests, or `undefined` until a listing has started after `tip` was first seen.
   * An older listing may include a pull request that `tip` merged. Its preview must not change.
   *
   * @throws {ForgeError}
   */
  async read(tip: string): Promise<readonly OpenPullRequest[] | undefined> {
    if (!this.#seenTips.has(tip)) {
      this.#seenTips.set(tip, { olderListingAtMs: this.#listing?.startedAtMs });
      this.refresh();
    }
    this.#listing ??= { startedAtMs: this.#clock.now(), pulls: this.#list() };
    const listing = this.#listing;
    if (this.#seenTips.get(tip)?.olderListingAtMs === listing.startedAtMs) return undefined;
    try {
      return await listing.pulls;
    } catch (error) {
      if (this.#listing === listing) this.refresh();
      throw error;
    }
  }

  /** Expires the listing as soon as it is ten seconds old. */
  refresh(): void {
    if (this.#listing === undefined) return;
    const waitMs = this.#listing.startedAtMs + INTERVAL_MS - this.#clock.now();
    if (waitMs > 0) this.#timer.set(waitMs, () => this.#expire());
    else this.#expire();
  }

  /** Expires the listing because a stack's schedule has fired. */
  poll(): void {
    if (this.#listing === undefined) return;
    if (this.#clock.now() - this.#listing.startedAtMs >= SAME_TICK_MS) this.#expire();
  }

  stop(): void {
    this.#timer.stop();
  }

  #expire(): void {
    this.#timer.stop();
    this.#listing = undefined;
    this.#onExpired();
  }
}
