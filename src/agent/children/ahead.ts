import { dequal } from "dequal";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import {
  haveSameLocation,
  holdNewSettings,
  listChangedChildren,
  listRelocatedChildren,
  overlayDeclarations,
  replaceDeclarations,
  withUnreadChildren,
} from "../../core/children/declarations/newest-declarations.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { type ChildrenAhead } from "../../core/state/holds/children-ahead.ts";
import { rollbackKeyOf } from "../../core/state/holds/stored-rollback.ts";
import { hasWorkedSinceTarget } from "../../core/state/rollback/child-rollback.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { Target } from "../../core/target/target.ts";
import type { Checkout } from "../source/checkout.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { RunningStack } from "./running-stack.ts";

/** What the children get while they follow commits that their parent does not run. */
export interface Ahead extends ChildrenAhead {
  readonly declarations: Declarations;
}

interface Given {
  /** What the children have now. */
  readonly declarations: Declarations | undefined;
  /** Whether all windows are those of an Application's project. They hold only the parent's declarations. */
  readonly hasOnlySyncWindows: boolean;
  rolloutsOf(child: string): readonly RolloutRecord[];
}

/** Lets the children go on with the newest commit while their parent is invalid or rolled back. */
export class AheadTracker {
  #last:
    | {
        readonly key: readonly unknown[];
        readonly stored: ChildrenAhead | undefined;
        readonly ahead: Ahead | undefined;
      }
    | undefined;

  /**
   * Call it after each activation of the parent. It stores what a restart must know before it returns.
   * @returns `undefined` if the children get the parent's own commit.
   * @throws {ClusterError}
   */
  async update({ source, state }: RunningStack, given: Given): Promise<Ahead | undefined> {
    const { childrenAhead: stored, revision } = (await state.read()).content;
    const { active, target, tipDeclarations } = source;
    if (target.kind === "superseded") return this.#last?.ahead;
    if (target.kind === "tip" || (stored === undefined && !letsChildrenGo(target, given))) {
      this.#last = undefined;
      // Until the tip is recorded, a restart would return to the earlier revision.
      if (stored !== undefined && revision === target.commit) {
        await state.write(() => ({ childrenAhead: undefined }));
      }
      return undefined;
    }
    const rollback = source.holds.rollback.requested;
    const key = [
      active,
      source.holds.declarations.hold?.declarations,
      tipDeclarations,
      target.tip.state,
      source.holds.window.isClosed,
      rollback && rollbackKeyOf(rollback),
    ];
    const last = this.#last;
    if (last && haveSameItems(last.key, key) && dequal(last.stored, stored)) return last.ahead;
    const ahead = await findAhead(source, given, stored);
    const childrenAhead = ahead ? withoutDeclarations(ahead) : stored;
    await state.write(() => ({ childrenAhead }));
    this.#last = { key, stored: childrenAhead, ahead };
    return ahead;
  }
}

function withoutDeclarations(ahead: Ahead): ChildrenAhead {
  const { declarations: _, ...stored } = ahead;
  return stored;
}

function isInOwnWindow(target: Target<unknown>, { hasOnlySyncWindows }: Given): boolean {
  return hasOnlySyncWindows && target.kind === "pinned" && target.cause === "window";
}

/** Lockstep's own window with a valid tip holds the children together with their parent. */
function letsChildrenGo(target: Target<unknown>, given: Given): boolean {
  if (isInOwnWindow(target, given)) return true;
  const cause = target.kind === "pinned" ? target.cause : undefined;
  return cause === "rollback" || target.tip.state === "invalid";
}

async function findAhead(
  source: SourceTracker,
  given: Given,
  stored: ChildrenAhead | undefined,
): Promise<Ahead | undefined> {
  const own = source.active?.declarations;
  const requested = source.holds.rollback.requested;
  const key = requested && rollbackKeyOf(requested);
  const isNewRollback = key !== undefined && key !== stored?.rollback?.key;
  const { newest, unread } = await findNewest(source, given, stored, isNewRollback);
  if (newest === undefined) return undefined;
  // Without its revision, the parent cannot tell what its rollback means for the children.
  if (own === undefined) return { newer: unread, ...stored, declarations: newest };
  const rollback =
    requested &&
    (isNewRollback ? { key, ...divide(own, newest, source, given) } : stored?.rollback);
  if (stored === undefined && [own, newest].every(isLeaf)) return undefined;
  const declarations = replaceDeclarations(newest, new Set(rollback?.pinned), own);
  const newer = [...new Set([...listChangedChildren(own, declarations), ...unread])].toSorted();
  return { newer, ...(rollback && { rollback }), declarations };
}

/** Most stacks of Flux and Argo CD may have children, but have none. A set may have environments. */
function isLeaf({ children, generatedFor }: Declarations): boolean {
  return children.length === 0 && !generatedFor;
}

/** The newest valid form of each declaration, and the children for which this process knows none. */
async function findNewest(
  source: SourceTracker,
  given: Given,
  stored: ChildrenAhead | undefined,
  isNewRollback: boolean,
): Promise<{ readonly newest: Declarations | undefined; readonly unread: string[] }> {
  const { target, tipDeclarations } = source;
  const kept = findKept(source, given);
  if (kept !== undefined) return { newest: kept, unread: [] };
  // A closed window keeps a child that the tip no longer declares.
  if (target.tip.state === "valid" && (!source.holds.window.isClosed || isNewRollback)) {
    return { newest: tipDeclarations, unread: [] };
  }
  const own = (await readFallback(source, isNewRollback && !given.declarations))?.declarations;
  const newer = stored?.newer ?? [];
  const earlier = given.declarations ?? (own && withUnreadChildren(own, new Set(newer)));
  const readable = overlayDeclarations(earlier, tipDeclarations);
  const isFrozen = source.holds.window.isClosed && !isNewRollback;
  const newest =
    readable && isFrozen ? holdNewSettings(readable, [given.declarations, own], newer) : readable;
  const names = new Set(newest?.children.map(({ name }) => name));
  return { newest, unread: newer.filter((name) => !names.has(name)) };
}

/** The declarations that a setting of Flux or Argo CD keeps from following the tip. */
function findKept(
  { active, holds, target }: SourceTracker,
  given: Given,
): Declarations | undefined {
  return (
    holds.declarations.hold?.declarations ??
    (isInOwnWindow(target, given) ? active?.declarations : undefined)
  );
}

/** The parent's newest stored revision. At the start of a rollback, that is the one which it undoes. */
async function readFallback(
  { active, holds, loader }: SourceTracker,
  readsUndone: boolean,
): Promise<Checkout | undefined> {
  const { from = "", fromInputs } = holds.rollback.requested ?? {};
  const at = { commit: from, inputs: fromInputs };
  return (readsUndone ? await loader.readToCompare(at) : undefined) ?? active;
}

function divide(
  target: Declarations,
  newest: Declarations,
  source: SourceTracker,
  given: Given,
): { readonly pinned: string[]; readonly changed: string[] } {
  const history = source.target.pin.history ?? { kept: [], undone: [] };
  const isOneStep = source.holds.rollback.requested?.oneStep === true;
  const inTarget = new Set(target.children.map(({ name }) => name));
  // These had left the parent's revision before the rollback's target.
  const { changedChildren: changedBefore = [], movedChildren: movedBefore = [] } =
    history.kept[0] ?? {};
  const staying = newest.children.filter(
    ({ name }) =>
      isOneStep && !inTarget.has(name) && hasWorkedSinceTarget(given.rolloutsOf(name), history),
  );
  // A former name would come back only to find its objects taken.
  const inNewest = new Set(newest.children.map(({ name }) => name));
  const renamed = target.children.filter(
    (former) =>
      !inNewest.has(former.name) && staying.some((each) => haveSameLocation(former, each)),
  );
  const following = new Set([...movedBefore, ...[...staying, ...renamed].map(({ name }) => name)]);
  const pinned = listRelocatedChildren(target, newest).filter((name) => !following.has(name));
  const changed = listChangedChildren(target, newest).filter(
    (name) => !changedBefore.includes(name) && !pinned.includes(name),
  );
  return { pinned, changed };
}
