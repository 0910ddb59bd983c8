import { dequal } from "dequal";
import { rootNameOf } from "../../core/config/agent-config.ts";
import type { Masked } from "../../core/model/masking/output-mask.ts";
import { type Notification, selectsStack } from "../../core/report/documents/notification.ts";
import { commitPageUrl } from "../../core/report/messages/forge-urls.ts";
import type { NotificationPort } from "../../ports/notification-port.ts";
import { pause, Timer } from "../runtime/timers.ts";
import type { PublisherContext } from "./context.ts";

/** How long a notification waits for a pull request to be opened, so that it can link to it. */
const PULL_REQUEST_WAIT_MS = 10_000;
/** How long a stopping stack waits for its receivers. */
const SETTLE_MS = 1_500;
const PENDING_MAX = 100;
/** The events that link to the revert pull request if it is open. */
const FAILURE_EVENTS: ReadonlySet<string> = new Set(["stalled", "blocked", "rollback"]);

interface Deps extends Pick<PublisherContext, "setup" | "currentStatus"> {
  readonly pullRequests: { readonly hasProposals: boolean };
}

/** The notifications of a stack that no receiver has accepted yet. They are sent in order. */
export class Outbox {
  readonly #deps: Deps;
  readonly #onDeliveryEnded: () => void;
  readonly #timer: Timer;
  #unsent: readonly Notification[] = [];
  readonly #deliveries = new Map<Notification, Promise<void>>();
  #isStopped = false;

  constructor(deps: Deps, onDeliveryEnded: () => void) {
    this.#deps = deps;
    this.#onDeliveryEnded = onDeliveryEnded;
    this.#timer = new Timer(deps.setup.ports.clock);
  }

  get pending(): readonly Notification[] {
    return [...this.#deliveries.keys(), ...this.#unsent];
  }

  /** Takes over the notifications that an earlier leader did not deliver. The next `add` sends them. */
  replace(notifications: readonly Notification[]): void {
    this.#unsent = notifications;
  }

  add(notifications: readonly Notification[]): void {
    // Drop a duplicate of a queued hot-fix message. The queued one gets the link to the pull
    // request when it is sent, so the duplicate would add nothing.
    const added = notifications.filter((each) => !this.#unsent.some(isSameHotfixMessage(each)));
    const all = [...this.#unsent, ...added].slice(-PENDING_MAX);
    // An unsent failure notification will link to the revert pull request too. With `repeats` set,
    // the receivers of the failure do not also get `revert-proposed`.
    const lastFailure = all.findLast(({ event }) => FAILURE_EVENTS.has(event));
    this.#unsent = all.map((each) =>
      lastFailure && each.event === "revert-proposed"
        ? { ...each, repeats: [lastFailure.event] }
        : each,
    );
    this.#sendDue(PULL_REQUEST_WAIT_MS);
  }

  async settle(): Promise<void> {
    const { clock, receivers = [] } = this.#deps.setup.ports;
    this.#sendDue(0);
    if (this.#deliveries.size === 0) return;
    for (const each of receivers) each.flushBatch?.();
    const abortController = new AbortController();
    const deliveries = Promise.all(this.#deliveries.values());
    await Promise.race([deliveries, pause(clock, SETTLE_MS, abortController.signal)]);
    abortController.abort();
  }

  /**
   * Stops the timer. A notification that is delivered later stays in the stored outbox, and may be sent
   * again.
   */
  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
  }

  /** @param linkWaitMs How long a notification may wait for the link to its pull request. */
  #sendDue(linkWaitMs: number): void {
    const { setup } = this.#deps;
    this.#timer.stop();
    for (const notification of this.#unsent) {
      const link = this.#findPullRequestLink(notification);
      const ageMs = setup.ports.clock.now() - Date.parse(notification.time ?? "");
      if (link.isExpected && link.url === undefined && ageMs >= 0 && ageMs < linkWaitMs) {
        return this.#timer.set(linkWaitMs - ageMs, () => this.#sendDue(linkWaitMs));
      }
      this.#unsent = this.#unsent.slice(1);
      const delivery = this.#deliver(notification, link.url);
      this.#deliveries.set(notification, delivery);
      setup.background.watch(delivery);
    }
  }

  async #deliver(notification: Notification, url: string | undefined): Promise<void> {
    const { currentStatus, setup } = this.#deps;
    const { approval, stack } = notification;
    const stackUrl = setup.linkTo(approval ?? stack);
    const pageUrl = stackUrl && (approval === undefined ? stackUrl : `${stackUrl}/sync`);
    const commitPage =
      setup.publicUrl &&
      commitPageUrl(setup.publicUrl, (notification.change ?? notification).commit);
    // The next leader finds it in the stored outbox. It does not know of an outage that ends.
    function isLeftToNextLeader(): boolean {
      return setup.term?.hasEnded === true && notification.event !== "recovered";
    }
    // A rollback may have begun while a `stalled` notification waited for its link.
    const hasOutdatedAdvice =
      notification.event === "stalled" && currentStatus().rollback !== undefined;
    const message = {
      ...notification,
      ...(url !== undefined && { url }),
      ...(pageUrl !== undefined && { pageUrl }),
      ...(commitPage && { commitPageUrl: commitPage }),
      ...(hasOutdatedAdvice && { next: `lockstep status ${setup.config.name}` }),
    };
    if (isLeftToNextLeader()) return;
    await sendToAll(setup.ports.receivers ?? [], setup.mask.apply(message), isLeftToNextLeader);
    this.#deliveries.delete(notification);
    if (!this.#isStopped) this.#onDeliveryEnded();
  }

  get #hasForge(): boolean {
    const { config, stacks } = this.#deps.setup;
    return (stacks.current.get(rootNameOf(config)) ?? config).reports.pullRequest !== undefined;
  }

  #findPullRequestLink({ event, object, url }: Notification): {
    isExpected: boolean;
    url: string | undefined;
  } {
    const { config } = this.#deps.setup;
    const status = this.#deps.currentStatus();
    const { hotfixes, revertPullRequest, rollback } = status;
    if (event === "drift") {
      return { isExpected: this.#deps.pullRequests.hasProposals, url: status.pullRequest?.url };
    }
    if (event === "hotfix") {
      const hotfix = hotfixes?.find(({ id }) => id === object);
      return { isExpected: hotfix !== undefined && this.#hasForge, url: hotfix?.pullRequest?.url };
    }
    if (!FAILURE_EVENTS.has(event)) return { isExpected: false, url };
    // The revert pull request opens once a failure has lasted for `onFailure.after`. An automatic
    // rollback starts at the same time.
    const { pullRequest, after = Infinity } = { ...config.onFailure };
    const opensSoon =
      event === "stalled" ? after < PULL_REQUEST_WAIT_MS : rollback?.automatic === true;
    const isExpected = pullRequest === true && event !== "blocked" && opensSoon;
    return { isExpected, url: revertPullRequest?.url };
  }
}

function isSameHotfixMessage(a: Notification): (b: Notification) => boolean {
  return (b) =>
    a.event === "hotfix" &&
    dequal([a.event, a.object, a.summary, a.details], [b.event, b.object, b.summary, b.details]);
}

/** Sends a notification to every receiver that selects its stack. */
export async function sendToAll(
  receivers: readonly NotificationPort[],
  notification: Masked<Notification>,
  isObsolete?: () => boolean,
): Promise<boolean> {
  const selecting = receivers.filter((each) => selectsStack(each, notification.stack));
  return isAcceptedByAny(selecting.map(async (each) => each.send(notification, isObsolete)));
}

/**
 * Returns true as soon as one receiver accepts, or false once all have given up. Waiting for a receiver
 * that is down would keep the notification stored, and the others would get it again after a restart.
 */
export async function isAcceptedByAny(results: readonly Promise<boolean>[]): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const resolutions = results.map(async (result) => (await result) && resolve(true));
    Promise.all(resolutions).then(() => resolve(false), reject);
  });
}
