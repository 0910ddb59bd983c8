import type { Declarations } from "../../core/config/children/declarations.ts";
import {
  listChangedChildren,
  listRelocatedChildren,
  overlayDeclarations,
  replaceDeclarations,
  withUnreadChildren,
} from "../../core/config/children/newest-declarations.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import {
  type ChildrenAhead,
  parseChildrenAhead,
} from "../../core/plan/inventory/children-ahead.ts";
import { rollbackKeyOf } from "../../core/plan/inventory/stored-rollback.ts";
import type { RunningStack } from "./running-stack.ts";

/** What the children get while they follow commits that their parent does not run. */
export interface Ahead extends ChildrenAhead {
  readonly declarations: Declarations | undefined;
}

interface Given {
  /** What the children have now. */
  readonly declarations: Declarations | undefined;
  /** Whether a child that the tip does not declare may go. A window would have to hold that. */
  readonly mayRemove: boolean;
}

/** Lets the children go on with the newest commit while their parent is invalid or rolled back. */
export class AheadTracker {
  #last: { readonly key: readonly unknown[]; readonly ahead: Ahead } | undefined;

  /**
   * Call it after each activation of the parent. It stores what a restart must know before it returns.
   * @returns `undefined` if the children get the parent's own commit.
   * @throws {ClusterError}
   */
  async update(parent: RunningStack, given: Given): Promise<Ahead | undefined> {
    const { source, state } = parent;
    const { active, target, tipDeclarations } = source;
    const { childrenAhead: text = "", revision } = (await state.read()).content;
    const rollback =
      target.kind === "pinned" && target.cause === "rollback"
        ? source.pins.requestedRollback
        : undefined;
    const isUpgradePin = target.kind === "pinned" && target.cause === "upgrade";
    const isAhead =
      rollback !== undefined || text !== "" || (target.tip.state === "invalid" && !isUpgradePin);
    if (!isAhead || target.kind === "tip") {
      this.#last = undefined;
      // Until the tip is recorded, a restart would return to the earlier revision.
      if (text !== "" && revision === target.commit)
        await state.write(() => ({ childrenAhead: undefined }));
      return undefined;
    }
    const rollbackKey = rollback && rollbackKeyOf(rollback);
    const key = [active, tipDeclarations, target.tip.state, rollbackKey];
    if (this.#last && haveSameItems(this.#last.key, [...key, text])) return this.#last.ahead;
    const { declarations, ...stored } = await findAhead(
      parent,
      given,
      parseChildrenAhead(text),
      rollbackKey,
    );
    // Most stacks of Flux and Argo CD may have children, but have none.
    if (text === "" && stored.newer.length + (declarations?.children.length ?? 0) === 0)
      return undefined;
    const childrenAhead = JSON.stringify(stored);
    await state.write(() => ({ childrenAhead }));
    this.#last = { key: [...key, childrenAhead], ahead: { ...stored, declarations } };
    return this.#last.ahead;
  }
}

async function findAhead(
  parent: RunningStack,
  given: Given,
  stored: ChildrenAhead | undefined,
  rollbackKey: string | undefined,
): Promise<Ahead> {
  const { active, target, tipDeclarations } = parent.source;
  const own = active?.declarations;
  const isDivided = rollbackKey === undefined || stored?.rollback?.key === rollbackKey;
  const isValid = target.tip.state === "valid";
  const earlier =
    given.declarations ?? (isDivided || isValid ? undefined : await readUndone(parent));
  const readNames = new Set(tipDeclarations?.children.map(({ name }) => name));
  const unread = new Set(isValid ? [] : stored?.newer.filter((name) => !readNames.has(name)));
  const lastValid = earlier ?? (own && withUnreadChildren(own, unread));
  // A rollback brings back the children that its undone commits have removed.
  const isComplete = isValid && (given.mayRemove || !isDivided);
  const newest = isComplete ? tipDeclarations : overlayDeclarations(lastValid, tipDeclarations);
  if (own === undefined || newest === undefined)
    return { newer: [], ...stored, declarations: newest };
  const rollback =
    rollbackKey === undefined
      ? undefined
      : isDivided
        ? stored?.rollback
        : divide(rollbackKey, own, newest);
  const declarations = replaceDeclarations(newest, new Set(rollback?.pinned), own);
  const newer = new Set([...listChangedChildren(own, declarations), ...(earlier ? [] : unread)]);
  return { newer: [...newer].toSorted(), ...(rollback && { rollback }), declarations };
}

/** The declarations that the rollback undoes, for a process that has not read them from Git. */
async function readUndone({ source }: RunningStack): Promise<Declarations | undefined> {
  const { from = "", fromInputs } = source.pins.requestedRollback ?? {};
  return (await source.loader.readToCompare({ commit: from, inputs: fromInputs }))?.declarations;
}

function divide(
  key: string,
  target: Declarations,
  newest: Declarations,
): ChildrenAhead["rollback"] {
  const pinned = listRelocatedChildren(target, newest);
  const changed = listChangedChildren(target, newest).filter((name) => !pinned.includes(name));
  return { key, pinned, changed };
}
