import { dequal } from "dequal";
import type { Declarations } from "../../../core/config/children/declarations.ts";
import { haveSameItems } from "../../../core/model/base/memoize.ts";
import type { PinForChildren } from "../../source/pins.ts";

/** What a parent publishes to its children. A change replaces the whole record. */
export interface ParentRecord {
  /**
   * The parent's pinned commit, or its newest valid tip. It is never an older revision that the parent fell
   * back to, because a child may already be ahead of that revision.
   */
  readonly commit: string;
  /** The earlier commit of each child that `commit` does not concern. Staying there saves work and writes. */
  readonly staysAt: ReadonlyMap<string, string>;
  /** Why the parent has no commit to give. */
  readonly hold: string | undefined;
  /** A newer tip that is invalid or unreadable, or else empty. */
  readonly rejectedTip: string;
  readonly declarations: Declarations | undefined;
  /** Whether the parent has read a revision, or has failed to. */
  readonly hasFirstResult: boolean;
  readonly pin: PinForChildren;
}

export const FIRST_RECORD: ParentRecord = {
  commit: "",
  staysAt: new Map(),
  hold: "has not read its newest commit yet",
  rejectedTip: "",
  declarations: undefined,
  hasFirstResult: false,
  pin: {},
};

/** A parent after an activation. `commit` is the one that it should be at, which it is unless `hold` is set. */
export interface ParentFacts
  extends Pick<ParentRecord, "commit" | "hold" | "declarations" | "pin"> {
  readonly hasFailed: boolean;
}

export function nextRecord(
  previous: ParentRecord,
  { commit, hold, hasFailed, pin, ...facts }: ParentFacts,
  staysAt: ParentRecord["staysAt"],
): ParentRecord {
  // A fallback revision may be older than the children, so its declarations only fill a gap.
  const wanted =
    hold === undefined ? facts.declarations : (previous.declarations ?? facts.declarations);
  const declarations = areSame(previous.declarations, wanted) ? previous.declarations : wanted;
  const hasFirstResult = previous.hasFirstResult || declarations !== undefined || hasFailed;
  const common = { hold, declarations, hasFirstResult };
  if (hold === undefined) return { ...common, commit, staysAt, pin, rejectedTip: "" };
  return {
    ...previous,
    ...common,
    rejectedTip: hasFailed && commit !== previous.commit ? commit : previous.rejectedTip,
    // The children keep their commit and their pin. Only the end of a rollback reaches them at once.
    pin: { ...previous.pin, rollback: pin.rollback && previous.pin.rollback },
  };
}

/**
 * The commit that a child should be at, or was last given if the record has a `hold`.
 * @param tip The child's tip. It is empty after a start or a change of leader, when it may have missed commits.
 */
export function commitFor({ commit, staysAt }: ParentRecord, child: string, tip: string): string {
  return staysAt.get(child) === tip ? tip : commit;
}

export function areSamePins(a: PinForChildren, b: PinForChildren): boolean {
  const keys = ["rolledBackAt", "rollback", "window", "overrodeWindow"] as const;
  return keys.every((key) => dequal(a[key] || undefined, b[key] || undefined));
}

function areSame(a: Declarations | undefined, b: Declarations | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.isComplete === b.isComplete &&
    a.defaultBranch === b.defaultBranch &&
    dequal([a.unparsed, a.problems], [b.unparsed, b.problems]) &&
    haveSameItems(a.toolObjects ?? [], b.toolObjects ?? []) &&
    haveSameItems(a.dataObjects ?? [], b.dataObjects ?? []) &&
    haveSameItems(a.children, b.children)
  );
}
