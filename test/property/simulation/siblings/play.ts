import { dequal } from "dequal";
import { type JsonObject, textAt, valueAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf, generationOf, idOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { type FamilySettings, familyStackOf } from "../family/agent-process.ts";
import { keyOfObject, stateKeyOf } from "../family/cluster.ts";
import { idOfCommit, SimGitServer } from "../family/git-server.ts";
import { FamilyWorld, type WorldObserver } from "../family/world.ts";
import { seededRandom } from "../random.ts";
import {
  isParentUnreadable,
  PRUNE_LIMIT,
  renderCommit,
  type SiblingsCommit,
  SUBJECT,
} from "./repository.ts";
import type { Script } from "./script.ts";
import { User } from "./user.ts";

/** The agent has settled if it has written nothing for this long. An automatic rollback takes its time. */
const QUIET_MS = { usual: 2_000, beforeRollback: 15_000 } as const;

/** How long it may take to settle. That includes a freeze and a takeover. */
const SETTLE_MS_MAX = 120_000;

/** One run of a script in a family's world. It records what the agent does to the subject's objects. */
export class Play implements WorldObserver {
  readonly world: FamilyWorld<SiblingsCommit>;
  readonly user: User;
  /** Each create, change and delete, in order. An apply that changes no content is left out. */
  readonly writes: string[] = [];
  #activeAtMs = 0;

  constructor(
    seed: number,
    { first, firstTrailers }: Script,
    faults: Pick<FamilySettings, "replicas" | "hasFreezes">,
  ) {
    const settings = {
      hasWindows: false,
      hasChart: false,
      hasRemovals: true,
      hasRestores: false,
      hasSlowWrites: false,
      revisions: seed % 2 === 0 ? 1 : 3,
      ...faults,
    };
    const commit = { ...first, index: 0, id: idOfCommit(0), trailers: firstTrailers };
    this.world = new FamilyWorld(seed, {
      random: seededRandom(seed + 2 ** 29),
      git: new SimGitServer(commit, renderCommit),
      settings,
      stack: { ...familyStackOf(settings), prune: { limit: PRUNE_LIMIT } },
    });
    this.user = new User(this.world);
    this.world.observers.push(this);
  }

  onAgentWrite(key: ObjectKey, before?: JsonObject, after?: JsonObject, replica?: string): void {
    this.#activeAtMs = this.world.clock.now();
    const { kind, namespace } = idOf(after ?? before ?? {});
    const [from, to] = [before && contentOf(before), after && contentOf(after)];
    if (from === to || (namespace !== SUBJECT && namespace !== "prod" && kind !== "Server")) return;
    const write = to === undefined ? `deletes ${key}` : `writes ${key} (${to})`;
    this.world.note(`  ${replica} ${write}`);
    if (namespace === SUBJECT) this.writes.push(write);
  }

  sample(): void {
    if (this.#isBusy) this.#activeAtMs = this.world.clock.now();
  }

  /** Waits until the agent is idle and `isDone`, or gives up. */
  async settle(isDone = () => true): Promise<void> {
    const { clock } = this.world;
    this.#activeAtMs = clock.now();
    const isIdle = (): boolean => clock.now() >= this.#activeAtMs + this.#quietMs;
    await this.world.wait(SETTLE_MS_MAX, () => isIdle() && isDone());
    if (!isIdle()) this.world.report("Settling", "the agent does not come to rest");
  }

  get #quietMs(): number {
    const { cluster, git } = this.world;
    const isBroken = valueAt(cluster.objects.get(keyOfObject(SUBJECT, "main")), "spec", "isBroken");
    const mayGoBack = isBroken === true && git.tip.apps.api.policy === "guarded";
    return mayGoBack ? QUIET_MS.beforeRollback : QUIET_MS.usual;
  }

  /** Whether something is under way that may take longer than `QUIET_MS` without a write. */
  get #isBusy(): boolean {
    const { cluster, git, replicas, serving, slowFile } = this.world;
    const state = cluster.objects.get(stateKeyOf(SUBJECT));
    // An approval waits for the end of a rollback.
    const approved = textAt(state, "data", "rollback")
      ? ""
      : textAt(state, "data", "requestedSync");
    // Its approval lasts until the parent is repaired.
    const isRemovalDelayed = !git.tip.apps.api.isDeclared && isParentUnreadable(git.tip);
    const names = ["prod", ...serving.flatMap((each) => each.names())];
    return (
      slowFile !== undefined ||
      git.fetched !== git.tip ||
      serving.length < replicas.size ||
      names.some((name) => this.world.leaderOf(name) === undefined) ||
      (dequal(git.find(approved ?? "")?.apps.api, git.tip.apps.api) && !isRemovalDelayed) ||
      [...cluster.objects.values()].some(awaitsOperator)
    );
  }
}

function awaitsOperator(live: JsonObject): boolean {
  return (
    live["kind"] === "Server" &&
    valueAt(live, "status", "observedGeneration") !== generationOf(live)
  );
}

function contentOf(live: JsonObject): string {
  const release = textAt(live, "spec", "release") ?? textAt(live, "data", "release");
  const edition = annotationOf(live, "edition");
  return [release && `release ${release}`, edition && `edition ${edition}`]
    .filter(Boolean)
    .join(", ");
}
