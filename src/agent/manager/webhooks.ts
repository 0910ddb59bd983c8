import type { StackConfig } from "../../core/config/agent-config.ts";
import { repositoryKey } from "../../core/config/values/git.ts";
import { selectReportBranches } from "../../core/report/fleet/status-file.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { Timer, throttle } from "../runtime/timers.ts";

/** The shortest time between two fetches that webhooks cause. */
const FETCH_INTERVAL_MS = 250;

/**
 * The shortest time between two pull request reads that webhooks cause. Forges rate-limit API
 * requests.
 */
const FORGE_INTERVAL_MS = 10_000;

/** The stacks that another replica runs, and the way to wake it. */
interface OtherLeader {
  readonly listOthers: () => readonly StackConfig[];
  readonly relay: () => void;
}

/**
 * Routes webhooks to stacks. A payload is not trusted: it only causes a throttled fetch and a
 * refresh of pull requests and previews, so a replay does no harm.
 */
export class WebhookRouter {
  readonly #leader: OtherLeader;
  readonly #routes = new Set<{
    readonly repository: string | undefined;
    readonly config: StackConfig;
    readonly triggers: readonly (() => void)[];
  }>();

  constructor(leader: OtherLeader = { listOthers: () => [], relay: () => undefined }) {
    this.#leader = leader;
  }

  /** Routes webhooks to a stack. @returns a function that removes the route. */
  add(
    {
      hotfixes,
      readers,
      setup,
      source,
    }: Pick<Reconciler, "hotfixes" | "readers" | "setup" | "source">,
    refreshPreviews: () => void = () => undefined,
  ): () => void {
    const timers = [new Timer(setup.ports.clock), new Timer(setup.ports.clock)] as const;
    const route = {
      repository: repositoryKey(setup.config.source.url),
      config: setup.config,
      triggers: [
        refreshPreviews,
        throttle(timers[0], FETCH_INTERVAL_MS, () => source.fetchTrigger.fire()),
        throttle(timers[1], FORGE_INTERVAL_MS, () => {
          readers.pullRequests.refresh();
          hotfixes.pullRequests.refresh();
        }),
      ],
    };
    this.#routes.add(route);
    return () => {
      this.#routes.delete(route);
      for (const timer of timers) timer.stop();
    };
  }

  /** Triggers the stacks that run here, after another replica has received a webhook. */
  triggerAll(): void {
    for (const { triggers } of this.#routes) for (const trigger of triggers) trigger();
  }

  /**
   * Triggers the stacks of these repositories, or all stacks if `repositories` has no valid URL. A push
   * to a report branch triggers none: every cluster would fetch for each report of every other.
   * @returns the number of stacks that use the repositories.
   */
  trigger(repositories: readonly string[], ref = ""): number {
    const repositoryKeys = new Set(repositories.map(repositoryKey));
    repositoryKeys.delete(undefined);
    const others = this.#leader.listOthers().map((config) => ({
      repository: repositoryKey(config.source.url),
      config,
      triggers: [this.#leader.relay],
    }));
    const routes = [...this.#routes, ...others].filter(
      ({ repository }) => repositoryKeys.size === 0 || repositoryKeys.has(repository),
    );
    const configs = routes.map(({ config }) => config);
    if (isReportRef(ref, configs)) return routes.length;
    for (const trigger of routes.flatMap(({ triggers }) => triggers)) trigger();
    return routes.length;
  }
}

/** Whether it is the report branch of one of the stacks, or has the default name of another cluster's. */
function isReportRef(ref: string, stacks: readonly StackConfig[]): boolean {
  const branch = /^refs\/heads\/(.+)/.exec(ref)?.[1];
  if (branch === undefined) return false;
  if (stacks.some(({ source }) => [source.branch, source.revision].includes(branch))) return false;
  const hasDefaultName = selectReportBranches([branch]).length > 0 && !branch.endsWith("-adopt");
  return hasDefaultName || stacks.some(({ reports }) => reports.branch === branch);
}
