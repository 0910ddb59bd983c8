import type { StateOwners } from "../../core/children/settings/names.ts";
import { listRecordedEnvironments } from "../../core/children/settings/record.ts";
import type { PullRequestOrigin } from "../../core/config/agent-config.ts";
import {
  type ListedPullRequest,
  pullRequestKey,
} from "../../core/config/environments/pull-request.ts";

/** The pull requests that still have an environment, but that their set no longer selects. */
export interface Departures {
  /** By `pullRequestKey`. */
  readonly closed: ReadonlySet<string>;
  /** By `pullRequestKey`: open, although the forge's list lacks them. */
  readonly unlisted: readonly string[];
  /** Open, but left out by a filter. */
  readonly deselected: readonly ListedPullRequest[];
}

interface DepartureFacts {
  /** The open pull requests of each repository that the set has listed. */
  readonly lists: ReadonlyMap<string, readonly ListedPullRequest[]>;
  readonly selected: readonly ListedPullRequest[];
  /** Asks the forge about one pull request. @throws {ForgeError} */
  readonly isOpen: (pull: PullRequestOrigin) => Promise<boolean>;
}

/**
 * A pull request is closed only if its repository's list lacks it, and the forge says so when asked.
 * @throws {ForgeError}
 */
export async function findDepartures(
  set: string,
  states: StateOwners | undefined,
  { lists, selected, isOpen }: DepartureFacts,
): Promise<Departures> {
  const seen = new Set(selected.map(pullRequestKey));
  const closed = new Set<string>();
  const unlisted: string[] = [];
  const deselected: ListedPullRequest[] = [];
  for (const origin of listRecordedEnvironments(set, states)) {
    const [key, list] = [pullRequestKey(origin), lists.get(origin.repository)];
    if (list === undefined || seen.has(key)) continue;
    seen.add(key);
    const listed = list.find(({ number }) => number === origin.number);
    if (listed !== undefined) deselected.push(listed);
    else if (await isOpen(origin)) unlisted.push(key);
    else closed.add(key);
  }
  return { closed, unlisted, deselected };
}
