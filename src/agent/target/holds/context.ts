import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { WindowCalendar } from "../../../core/config/windows/calendar.ts";
import type { PinForChildren } from "../../../core/target/facts.ts";
import type { Target } from "../../../core/target/target.ts";
import type { UnchangedCommits } from "../../changes/unchanged-commits.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { WorkQueue } from "../../runtime/work-queue.ts";
import type { Comparer } from "../../source/comparer.ts";
import type { StackInputs } from "../../source/inputs.ts";
import type { LoadedRevision } from "../../source/revision.ts";
import type { RevisionLoader } from "../../source/revision-loader.ts";
import type { RevisionRestorer } from "../../source/revision-restorer.ts";
import type { InheritingStateStore } from "../../state/inheriting-store.ts";
/** What a stack's holds know of its parent and its children. */
export interface FamilyLink {
  /** The pin that came with the stack's commit and declaration. */
  readonly parentPin: () => PinForChildren | undefined;
  /** The pins of all ancestors. `undefined` if the stack is about to restart with a changed declaration. */
  readonly ancestorPins: () => readonly PinForChildren[] | undefined;
  /** Whether a child has yet to answer this stack's rollback. */
  readonly hasOpenRequest: () => boolean;
  /** Whether a child, or a stack below it, is still in the rollback that began at this time. */
  readonly isKeptByChild: (since: string) => boolean;
  /** Whether Git has changed the declaration of the stack, or of an ancestor, since the agent's upgrade. */
  readonly compareDeclarations: () => "same" | "changed" | "unknown";
  /** Whether the parent's upgrade holds this child's install or removal. `undefined` until it is known. */
  readonly isHeldByParent: () => boolean | undefined;
}

/** Why the limits of a stack's AppProject may not be those of its commit yet. */
export interface ProjectWait {
  readonly cause:
    | "replaced"
    | "provisional"
    | "unread"
    | "unfetched"
    | "behind"
    | "starting"
    | "unsearched";
  /** The stack that must make progress. */
  readonly stack: string;
}

/** The stacks that run in this process. */
interface Registry {
  readonly calendar: WindowCalendar;
  readonly children: {
    readonly projects: Record<
      "check" | "findWait",
      (stack: StackConfig, isStarting: boolean) => ProjectWait | undefined
    >;
    hasRendered(stack: StackConfig, commit: string): boolean;
  };
  get(name: string):
    | {
        readonly source: {
          readonly target: Target<LoadedRevision>;
          readonly contentKey: string | undefined;
        };
      }
    | undefined;
}

/** All that a hold may read. */
export interface HoldContext extends FamilyLink {
  readonly setup: StackSetup;
  readonly state: InheritingStateStore;
  readonly registry: Registry;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly inputs: StackInputs;
  readonly loader: RevisionLoader;
  readonly restorer: RevisionRestorer;
  readonly comparer: Comparer;
  readonly unchanged: UnchangedCommits;
}
