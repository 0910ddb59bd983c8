import { dequal } from "dequal";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { AGENT_NAMESPACE, stateKeyOf } from "../family/cluster.ts";
import type { FamilyWorld } from "../family/world.ts";
import {
  type App,
  CHILDREN,
  type Change,
  type Child,
  isParentUnreadable,
  PRUNE_LIMIT,
  REPAIR,
  SIBLINGS,
  type Sibling,
  type SiblingsCommit,
  SUBJECT,
} from "./repository.ts";

type World = FamilyWorld<SiblingsCommit>;

/** An intended exception to the law. It may only postpone deletions, which are due once its cause has ended. */
export interface Delay {
  readonly reason: string;
  /** Decided from Git and the server's objects, and not from what the agent says. */
  applies(world: World): boolean;
  /** A commit that ends the cause, and leaves the subject as it is. */
  findRemedy(world: World): Change;
}

/** All the ways in which siblings may affect a child. */
export const DELAYS: readonly Delay[] = [
  {
    reason: "a removal waits for an unreadable parent, whose broken file may declare the child",
    applies: ({ git }) => !git.tip.apps.api.isDeclared && isParentUnreadable(git.tip),
    findRemedy: () => REPAIR,
  },
  {
    reason: "a prune waits for an unreadable parent or sibling, to which the object may have moved",
    applies: mayHaveMoved,
    findRemedy: () => REPAIR,
  },
  {
    reason: "the tree's sum is a second prune brake, against a bad base that all children share",
    applies: exceedsLimitWithSiblings,
    findRemedy: restoreSiblings,
  },
];

/** A broken sibling cannot have got the orphans if it has not changed since Git last had them. */
function mayHaveMoved(world: World): boolean {
  const { cluster, git } = world;
  const liveCount = countLive(world, SUBJECT);
  // A commit with an unreadable parent does not show that it still declares a child.
  const lastIndex = git.commits.findLastIndex(
    (each) =>
      countDeclared(each.apps.api) >= liveCount &&
      (git.tip.apps.api.isDeclared || !isParentUnreadable(each)),
  );
  // No commit has removed what a rollback prunes.
  const isRolledBack = Boolean(
    textAt(cluster.objects.get(stateKeyOf(SUBJECT)), "data", "rollback"),
  );
  const since = git.commits.slice(lastIndex);
  function mayOwn(name: Sibling): boolean {
    const app = git.tip.apps[name];
    const hasChanged = since.some(({ apps }) => !dequal(apps[name], app));
    return app.isDeclared && app.fault !== "none" && (hasChanged || isRolledBack);
  }
  return isParentUnreadable(git.tip) || SIBLINGS.some(mayOwn);
}

function exceedsLimitWithSiblings(world: World): boolean {
  const ownCount = countOrphans(world, SUBJECT);
  const count = CHILDREN.reduce((sum, name) => sum + countOrphans(world, name), 0);
  const total = [...world.cluster.objects.values()].filter(
    (live) => idOf(live).namespace !== AGENT_NAMESPACE,
  ).length;
  return (
    count > ownCount && count > PRUNE_LIMIT.objects && count * 100 > PRUNE_LIMIT.percent * total
  );
}

/** Puts the siblings' orphans back into Git. */
function restoreSiblings(world: World): Change {
  const names = SIBLINGS.filter((name) => countOrphans(world, name) > 0);
  return Object.fromEntries(
    names.map((name) => [name, { isDeclared: true, pageCount: countLive(world, name) - 1 }]),
  );
}

function countOrphans(world: World, name: Child): number {
  return Math.max(0, countLive(world, name) - countDeclared(world.git.tip.apps[name]));
}

function countDeclared({ isDeclared, pageCount }: App): number {
  return isDeclared ? 1 + pageCount : 0;
}

function countLive({ cluster }: World, namespace: string): number {
  return [...cluster.objects.values()].filter((live) => idOf(live).namespace === namespace).length;
}
