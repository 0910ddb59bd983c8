import type { StoredFields } from "../records/state-codecs.ts";
import { optionalList, optionalText, parsedText, splitList } from "../records/state-codecs.ts";
import type { ChildrenAhead } from "./children-ahead.ts";
import { parseChildrenAhead } from "./children-ahead.ts";
import type { StoredDeclarations } from "./held-declarations.ts";
import { parseHeldDeclarations } from "./held-declarations.ts";
import type { StoredRollback } from "./stored-rollback.ts";
import { parseRollback } from "./stored-rollback.ts";
import type { Suspension } from "./suspension.ts";
import { SUSPENSION_KEYS } from "./suspension.ts";
import type { SwitchRecord } from "./switch-record.ts";
import { formatSwitchRecord, parseSwitchRecord } from "./switch-record.ts";
import type { PausedSync } from "./sync-request.ts";
import { parsePausedSync } from "./sync-request.ts";
import type { StoredUpgrade } from "./upgrade-record.ts";
import { parseUpgrade } from "./upgrade-record.ts";
/** The fields of a stack's state from which its holds are restored. */
export interface StoredHolds {
  /** Set while the stack is suspended. */
  readonly suspension: Suspension | undefined;
  /** The former parents and names of a child that were suspended when it moved, and still are. */
  readonly suspendedWith?: readonly string[] | undefined;
  /** Set while the stack is rolled back. */
  readonly rollback?: StoredRollback | undefined;
  /** For a child, the last rollback of its parent that it has acted on (`rollbackKeyOf`). */
  readonly answeredRollback?: string | undefined;
  /** For a parent, the start times of its rollbacks that Git has ended, and that children still keep. */
  readonly keptRollbacks?: readonly string[] | undefined;
  /** For a renamed child, the rollback of its former name that it last copied (`markRollback`). */
  readonly copiedRollback?: string | undefined;
  /** For a parent, set while its children follow commits that it does not run. */
  readonly childrenAhead?: ChildrenAhead | undefined;
  /** For a parent that a window holds, the children that a trailer has released, as `name=commit`. */
  readonly releasedChildren?: readonly string[] | undefined;
  /**
   * For a manually synced stack, the commit that `lockstep sync` asked the leader to apply. It is
   * cleared when that sync ends.
   */
  readonly requestedSync?: string | undefined;
  /** Equals `requestedSync` if that sync may also prune a manual Application. */
  readonly requestedPrune?: string | undefined;
  /** The `contentKey` of each stack that `requestedSync` covers. Later commits with that content are covered too. */
  readonly approvedContent?: readonly string[] | undefined;
  /** A sync request that a confirmation of its prunes brings back. */
  readonly pausedSync?: PausedSync | undefined;
  /** The revision whose declarations the children get, while newer ones are held. */
  readonly heldDeclarations?: StoredDeclarations | undefined;
  /** What an upgrade of the agent holds. */
  readonly upgrade?: StoredUpgrade | undefined;
  /** For a top-level stack: who deploys the stacks of its family. */
  readonly switched?: SwitchRecord | undefined;
}

export const HOLD_FIELDS: StoredFields<StoredHolds> = {
  // Any start time suspends the stack, and an invalid end time never comes.
  suspension: { ...SUSPENSION_KEYS, damage: "tolerated" },
  // A name without a state ConfigMap suspends nothing.
  suspendedWith: { ...optionalList("suspendedWith"), damage: "tolerated" },
  rollback: {
    ...parsedText("rollback", parseRollback),
    damage: {
      key: "rollback",
      isIntact: (rollback) => parseRollback(rollback) !== undefined,
      risk: "ends the rollback",
    },
  },
  keptRollbacks: {
    ...optionalList("keptRollbacks"),
    damage: {
      key: "keptRollbacks",
      isIntact: (list) => splitList(list).every((since) => !Number.isNaN(Date.parse(since))),
      risk: "ends the rollbacks of children",
    },
  },
  // The child then answers again.
  answeredRollback: { ...optionalText("answeredRollback"), damage: "tolerated" },
  // Without a valid mark, the stack keeps its own rollback.
  copiedRollback: { ...optionalText("copiedRollback"), damage: "tolerated" },
  // Any text keeps the children at the newest commit.
  childrenAhead: { ...parsedText("childrenAhead", parseChildrenAhead), damage: "tolerated" },
  // A child whose commit cannot be read gets the declaration in the parent's revision.
  releasedChildren: { ...optionalList("releasedChildren"), damage: "tolerated" },
  // A damaged permission permits nothing.
  requestedSync: { ...optionalText("requestedSync"), damage: "tolerated" },
  requestedPrune: { ...optionalText("requestedPrune"), damage: "tolerated" },
  approvedContent: { ...optionalList("approvedContent"), damage: "tolerated" },
  pausedSync: { ...parsedText("pausedSync", parsePausedSync), damage: "tolerated" },
  // Damaged text keeps the children as they are.
  heldDeclarations: {
    ...parsedText("heldDeclarations", parseHeldDeclarations),
    damage: "tolerated",
  },
  // Without it, what an upgrade holds is applied.
  upgrade: { ...parsedText("upgrade", parseUpgrade), damage: "tolerated" },
  // An unknown value leaves its stack with the other tool.
  switched: {
    ...parsedText("switched", parseSwitchRecord, formatSwitchRecord),
    damage: "tolerated",
  },
};
