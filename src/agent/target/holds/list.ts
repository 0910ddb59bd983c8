import type { Suspension } from "../../../core/state/holds/suspension.ts";
import type { ActivationFacts } from "../../../core/target/facts.ts";
import type { HoldCause, StackHold } from "../../../core/target/holds.ts";
import { findAllowedWrites, findHold, findNextLookTime } from "../../../core/target/holds.ts";
import type { LoadedRevision } from "../../source/revision.ts";
import { ApprovalHold } from "./approval.ts";
import type { HoldContext } from "./context.ts";
import { DeclarationsHold } from "./declarations.ts";
import { ProjectHold } from "./project.ts";
import { RollbackHold } from "./rollback.ts";
import { findSuspension, findSwitchHold, STORED_HOLDS } from "./stored.ts";
import { UpgradeHold } from "./upgrade.ts";
import { WindowHold } from "./window.ts";
/** A stack's list of holds. Async methods throw `ClusterError`. */
export class StackHolds {
  readonly rollback: RollbackHold;
  readonly window: WindowHold;
  readonly approval: ApprovalHold;
  readonly upgrade: UpgradeHold;
  readonly project: ProjectHold;
  readonly declarations: DeclarationsHold;
  readonly #context: HoldContext;

  constructor(context: HoldContext) {
    this.#context = context;
    this.rollback = new RollbackHold(context);
    this.window = new WindowHold(context);
    this.approval = new ApprovalHold(context);
    this.upgrade = new UpgradeHold(context);
    this.project = new ProjectHold(context);
    this.declarations = new DeclarationsHold(context);
  }

  /** The holds as of now. It is read before each write, so no row may send a request or do much work. */
  get list(): readonly StackHold[] {
    return [
      this.rollback.hold,
      this.window.hold,
      ...STORED_HOLDS.map((find) => find(this.#context)),
      this.approval.hold,
      this.upgrade.hold,
      this.project.hold,
      this.declarations.hold,
      this.window.holdOfDeclarations,
    ].filter((each) => each !== undefined);
  }

  has(cause: HoldCause): boolean {
    return findHold(this.list, cause) !== undefined;
  }

  get suspension(): Suspension | undefined {
    return findSuspension(this.#context)?.suspension;
  }

  /** Whether `lockstep switch` has left the stack to another tool. */
  get isLeftToTool(): boolean {
    return findSwitchHold(this.#context) !== undefined;
  }

  /** Whether a rollout cannot go on, and so is not judged. One that was approved is judged while the next one waits. */
  get isPaused(): boolean {
    return findAllowedWrites(this.list.filter(({ cause }) => cause !== "approval")) === "none";
  }

  get allowsReverts(): boolean {
    return findAllowedWrites(this.list) !== "none";
  }

  /** Whether writes that must be recorded are allowed too. */
  get allowsWrites(): boolean {
    return findAllowedWrites(this.list) === "all";
  }

  /** When a hold may end without an event. */
  get retryAtMs(): number | undefined {
    return findNextLookTime(this.list, this.#context.setup.ports.clock.now());
  }

  /** A preview ignores the stored rollback and the windows, and plans the tip or `rollback.previewed`. */
  beginPass(isPreview: boolean): void {
    this.rollback.isPreview = isPreview;
    this.window.isPreview = isPreview;
  }

  /**
   * The holds that apply to the newest revision.
   * @param readNewest Is told whether the stack is rolled back, and so needs no other revision.
   */
  async review(
    readNewest: (isRolledBack: boolean) => Promise<LoadedRevision | undefined>,
  ): Promise<Pick<ActivationFacts<LoadedRevision>, "holds" | "newest" | "windows">> {
    // A rollback that ends meanwhile must stay in the result, because the windows have not judged the tip.
    const others = this.list.filter(({ cause }) => cause !== "window");
    const { rollback } = findHold(others, "rollback") ?? {};
    const newest = await readNewest(rollback !== undefined);
    // No window holds a rollback, but one may hold the commit that would end it.
    const isJudged = rollback === undefined || rollback.seen?.isHeld === true;
    const windows = await this.window.review(isJudged ? newest : undefined);
    return { holds: this.window.hold ? [...others, this.window.hold] : others, newest, windows };
  }
}
