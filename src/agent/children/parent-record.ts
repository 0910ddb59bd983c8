import { dequal } from "dequal";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { withEnvironments } from "../../core/children/settings/environments.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { explainUnreadTip } from "../../core/report/messages/errors.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { PinForChildren } from "../../core/target/facts.ts";
import { hasTipFailed, type Target } from "../../core/target/target.ts";
import type { ChildRelease } from "../target/holds/released-children.ts";
import type { Ahead } from "./ahead.ts";

/** How a parent's rollback divides its children. */
interface Division {
  /** The children that go back to its commit. The others follow the tip. */
  readonly pinned: ReadonlySet<string>;
  readonly commit: string;
  /** Those that were pinned until Git changed them. */
  readonly unpinned: ReadonlySet<string>;
  /** The others whose declaration it undoes. */
  readonly changed: ReadonlySet<string>;
}

/** What a parent publishes to its children. A change replaces the whole record. */
export interface ParentRecord {
  /**
   * The tip, unless a window holds the parent together with its children. It is never an older
   * revision that the parent fell back to, because a child may already be ahead of that revision.
   */
  readonly commit: string;
  /** Set while the parent does not run `commit`. */
  readonly isAhead?: boolean;
  readonly division?: Division | undefined;
  /** The earlier commit of each child that `commit` does not concern. Staying there saves work and writes. */
  readonly staysAt: ReadonlyMap<string, string>;
  /**
   * The children that a trailer has released from the window that holds the parent. They follow the parent's
   * tip until it changes their declaration, and the window that they inherit holds its later commits.
   * `undefined` while no such tip is known.
   */
  readonly released: ReadonlyMap<string, ChildRelease | undefined>;
  /** The tip, once a child that its trailer names has begun to roll it out. */
  readonly begunOverride?: string | undefined;
  /** Why the parent has no commit to give. */
  readonly hold: string | undefined;
  /** A newer tip that the parent cannot pass on, or else empty. */
  readonly rejectedTip: string;
  readonly declarations: Declarations | undefined;
  /** Whether the parent's AppProject may yet reject the Application that has these declarations. */
  readonly isProvisional?: boolean;
  /** Whether the parent has read a revision, has failed to, or waits for a window without one. */
  readonly hasFirstResult: boolean;
  /** Whether the parent has no declarations because its source has failed, or its first fetch hangs. */
  readonly isStalled: boolean;
  readonly pin: PinForChildren;
  /** The parent's suspension, sync request and rollouts, as it last saw them. `undefined` until it has. */
  readonly state?:
    | { readonly content: StoredState; readonly rollouts: readonly RolloutRecord[] }
    | undefined;
  /** The children whose declaration Git has changed since the agent was upgraded. */
  readonly changedSinceUpgrade?: readonly string[] | "unknown" | undefined;
  /** See `UpgradeHold.exemptChildren`. */
  readonly exemptFromUpgradeHold?: readonly string[] | "all" | undefined;
}

const NOT_READ = "is still reading the newest commit";

export const FIRST_RECORD: ParentRecord = {
  commit: "",
  staysAt: new Map(),
  released: new Map(),
  hold: NOT_READ,
  rejectedTip: "",
  declarations: undefined,
  hasFirstResult: false,
  isStalled: false,
  pin: {},
};

/** What trailers have released from the window that holds the parent. */
export type WindowOverrides = Pick<ParentRecord, "released" | "begunOverride">;

export type ParentTarget = Pick<Target<unknown>, "kind" | "commit" | "state" | "tip" | "pin">;

/**
 * The commit that the children should be at. Those that are ahead of their parent get its tip, even an invalid
 * one. Otherwise an unreadable tip holds the children that it changes, even if a window holds an earlier commit.
 */
export function targetForChildren(target: Target<unknown>, isAhead: boolean): ParentTarget {
  const { kind, tip } = target;
  const isRejected = kind === "pinned" && target.cause === "window" && target.isTipUnusable;
  if (!isAhead && !isRejected) return target;
  const isRead = isAhead && kind !== "superseded" && ["valid", "invalid"].includes(tip.state);
  const unreadState = hasTipFailed(tip) ? "failed" : "pending";
  return {
    ...target,
    kind: "last-good",
    commit: tip.commit,
    state: isRead ? "reached" : unreadState,
  };
}

/** A parent after an activation. */
interface ParentFacts extends Pick<ParentRecord, "declarations" | "staysAt"> {
  readonly target: ParentTarget;
  readonly ahead?: Ahead | undefined;
  /** The commit that the parent itself should be at. */
  readonly ownCommit?: string;
  readonly overrides?: WindowOverrides | undefined;
  readonly environments?: Declarations["environments"] | undefined;
}

export function nextRecord(previous: ParentRecord, facts: ParentFacts): ParentRecord {
  const { target, staysAt } = facts;
  const { commit, pin, state } = target;
  const { released, begunOverride } = facts.overrides ?? FIRST_RECORD;
  const isAhead = facts.ahead !== undefined;
  const common = {
    ...nextDeclarations(previous, facts, released),
    isAhead,
    division: divisionOf(facts),
  };
  if (state === "reached") {
    const window = pin.window && { window: { commit: target.tip.commit, ...pin.window } };
    const given = {
      commit,
      staysAt,
      released,
      begunOverride,
      pin: { ...pin, ...window },
    };
    return { ...common, ...given, hold: undefined, rejectedTip: "" };
  }
  return {
    ...previous,
    ...common,
    hold: explainHold(target),
    rejectedTip: isNewCommit(previous, target) ? commit : previous.rejectedTip,
    // The children keep their commit and their pin. Only a rollback and its end reach them at once.
    pin: isAhead ? pin : { ...previous.pin, rollback: pin.rollback && previous.pin.rollback },
  };
}

function nextDeclarations(
  previous: ParentRecord,
  { ahead, environments, target, declarations: own }: ParentFacts,
  released: ParentRecord["released"],
): Pick<ParentRecord, "declarations" | "hasFirstResult" | "isStalled"> {
  // A fallback revision may be older than the children, so its declarations only fill a gap.
  const inGit =
    target.state === "reached" ? withReleases(own, released) : (previous.declarations ?? own);
  const wanted = withEnvironments(ahead?.declarations ?? inGit, environments);
  const declarations = areSame(previous.declarations, wanted) ? previous.declarations : wanted;
  const hasFirstResult = previous.hasFirstResult || declarations !== undefined || cannotRun(target);
  const isStalled = declarations === undefined && (previous.isStalled || target.state === "failed");
  return { declarations, hasFirstResult, isStalled };
}

function divisionOf({ ahead, ownCommit = "" }: ParentFacts): Division | undefined {
  const { changed, pinned, unpinned } = ahead?.rollback ?? {};
  return (
    pinned && {
      pinned: new Set(pinned),
      commit: ownCommit,
      unpinned: new Set(unpinned),
      changed: new Set(changed),
    }
  );
}

/** Whether the parent's rollback keeps the child at its commit. */
export function isPinnedChild({ division }: ParentRecord, child: string): boolean {
  return division?.pinned.has(child) === true;
}

/** Whether the tip is invalid or unreadable, or a window keeps the stack from having any revision. */
export function cannotRun({ state, tip }: ParentTarget): boolean {
  return state === "failed" || hasTipFailed(tip);
}

/** Whether the parent has activated or rejected a commit that the record does not know. */
export function isNewCommit(record: ParentRecord, { commit, state, tip }: ParentTarget): boolean {
  if (commit === record.commit || commit === "") return false;
  return state === "reached" || (hasTipFailed(tip) && commit !== record.rejectedTip);
}

/** Why a parent has no commit to give. */
export function explainHold({ kind, tip }: ParentTarget): string {
  if (kind === "pinned") return "has no revision that it may apply";
  if (tip.state === "unreadable") return explainUnreadTip(tip.isHeldByParent === true);
  return tip.state === "invalid" ? `rejects commit ${shortCommit(tip.commit)}` : NOT_READ;
}

function withReleases(
  declarations: Declarations | undefined,
  released: ParentRecord["released"],
): Declarations | undefined {
  if (declarations === undefined || released.size === 0) return declarations;
  const children = declarations.children.map(
    (each) => released.get(each.name)?.declaration ?? each,
  );
  return { ...declarations, children };
}

/**
 * The commit that a child should be at, or was last given if the record has a `hold`.
 * @param tip The child's tip. It is empty after a start, when it may have missed commits.
 */
export function commitFor(record: ParentRecord, child: string, tip: string): string | undefined {
  if (isPinnedChild(record, child)) return record.division?.commit;
  if (record.released.has(child)) return record.released.get(child)?.commit;
  return record.staysAt.get(child) === tip ? tip : record.commit;
}

/** Why the parent has no commit for this child. A rollback needs no Git. */
export function holdFor(record: ParentRecord, child: string): string | undefined {
  return isPinnedChild(record, child) ? undefined : record.hold;
}

export function pinFor(record: ParentRecord, child: string): PinForChildren {
  const { isAhead, pin, released } = record;
  if (isAhead && !isPinnedChild(record, child)) return pinOfChildAhead(record, child);
  if (!released.has(child)) return pin;
  const { commit, isHeld } = released.get(child) ?? {};
  // The child's declaration is from another commit, so a change of it is a change in Git.
  const declared = [...(pin.origin?.declared ?? []), commit];
  const origin = pin.origin && { ...pin.origin, declared };
  // A child cannot follow a tip that removes or redeclares it, so the parent's window holds it again.
  const window = commit !== pin.window?.commit && pin.window;
  return {
    isReleased: true,
    origin,
    isSourceUnread: pin.isSourceUnread,
    ...(window && { window }),
    ...(isHeld && { isBehindTip: true }),
  };
}

/** The parent's own window holds no such child, which has the same windows itself. */
function pinOfChildAhead(
  { commit, division, hold, pin }: ParentRecord,
  child: string,
): PinForChildren {
  const isAsked = division?.unpinned.has(child) === false;
  const isDeclarationChanged = division?.changed.has(child) === true;
  const { history, isSourceUnread, origin, rollback, window } = pin;
  return {
    isReleased: true,
    origin: origin && { ...origin, declared: [...origin.declared, commit] },
    isSourceUnread,
    request: isAsked
      ? rollback && { rollback, history, isDeclarationChanged, isTipMissing: hold !== undefined }
      : undefined,
    ...(window?.status.inheritedFrom !== undefined && { window, isBehindTip: true }),
  };
}

/** Returns whether a child needs a pass for the change of its pin between two records. */
export function comparePins(a: ParentRecord, b: ParentRecord): (child: string) => boolean {
  const [before, after] = [a, b].map(
    ({ pin: { rolledBackAt, rollback, window, overrodeWindow, isSourceUnread } }) => [
      rolledBackAt,
      rollback,
      window?.status,
      window?.stacks,
      window?.mayChangeAll,
      overrodeWindow === true,
      isSourceUnread,
    ],
  );
  const concernsAll =
    !dequal(before, after) ||
    a.division?.commit !== b.division?.commit ||
    (b.division !== undefined && a.hold !== b.hold);
  const { commit, stacks } = b.pin.window ?? {};
  const heldStacks = commit === a.pin.window?.commit ? undefined : stacks;
  return (child) =>
    concernsAll ||
    isPinnedChild(a, child) !== isPinnedChild(b, child) ||
    heldStacks?.has(child) === true ||
    a.released.has(child) !== b.released.has(child) ||
    a.released.get(child)?.isHeld !== b.released.get(child)?.isHeld ||
    (b.released.has(child) && a.begunOverride !== b.begunOverride);
}

function areSame(a: Declarations | undefined, b: Declarations | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.isComplete === b.isComplete &&
    a.defaultBranch === b.defaultBranch &&
    a.environments === b.environments &&
    (["unparsed", "problems", "argoObjects", "generatedFor"] as const).every((key) =>
      dequal(a[key], b[key]),
    ) &&
    haveSameItems(a.toolObjects ?? [], b.toolObjects ?? []) &&
    haveSameItems(a.dataObjects ?? [], b.dataObjects ?? []) &&
    haveSameItems(a.children, b.children)
  );
}
