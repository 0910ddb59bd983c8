import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { labelOf } from "../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import {
  isMemberSelection,
  kindAndNamespaceOf,
  kindKeyOf,
  memberLabelSelector,
} from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { listMembers, type MemberKinds } from "./member-kinds.ts";
import type { ResponseCache } from "./response-cache.ts";
import type { Watches } from "./watches.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly watches: Watches;
  readonly kinds: MemberKinds;
  readonly members: ReadonlySet<ObjectKey>;
  /** Objects that have the stack's marks, but are no members. */
  readonly copies: ReadonlySet<ObjectKey>;
  readonly responses: ResponseCache;
}

/** Tells whether members remain, before a stack forgets a kind or an earlier name. */
export class RemainingMembers {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /**
   * Whether the kind may still have members. Once a kind leaves the inventory, its objects are
   * never pruned, so a fresh LIST must confirm that none is left.
   */
  async mayExist(kind: string): Promise<boolean> {
    if (this.#deps.kinds.removedKinds.has(kind)) return false;
    const { copies, members, responses } = this.#deps;
    const { config, ports, rules } = this.#deps.setup;
    const memberWatches = this.#deps.watches.all.filter(
      ({ selection }) => isMemberSelection(selection) && kindKeyOf(selection) === kind,
    );
    const hasUnsyncedWatch = memberWatches.some((each) => each.state().kind !== "synced");
    if (memberWatches.length === 0 || hasUnsyncedWatch) return true;
    // Copies stay watched, so that the status names them, but they do not delay a child's removal.
    const namedCopies = config.parent?.isRemoved === true ? [] : copies;
    if (
      [...members, ...namedCopies, ...responses.writtenObjects.keys()].some(
        (key) => kindAndNamespaceOf(key).kind === kind,
      )
    ) {
      return true;
    }
    const listing = listMembers(ports.cluster.permittedView, rules, kind);
    const listed = await listing.catch(tolerate(ClusterError));
    return listed?.some(({ id }) => !copies.has(objectKey(id))) ?? true;
  }

  /** Whether any member may still be labelled with an earlier name of the stack. */
  mayHaveEarlierName(): boolean {
    const { rules } = this.#deps.setup;
    const earlierSelectors = [...rules.earlierApplySetIds].map((applySetId) =>
      memberLabelSelector(applySetId),
    );
    return this.#deps.watches.all.some((watch) => {
      const { kind, objects } = watch.state();
      const isForEarlierName = earlierSelectors.includes(watch.selection.labelSelector);
      if (!isForEarlierName || kind === "not-served") return false;
      return (
        kind !== "synced" ||
        [...objects].some(
          ([key, object]) =>
            isMember(object, rules) && !this.#deps.copies.has(key) && !this.#hasCurrentName(key),
        )
      );
    });
  }

  /**
   * Whether the object has the stack's current label. The watch for an earlier name may still show
   * it after it was relabelled.
   */
  #hasCurrentName(key: ObjectKey): boolean {
    const copies = [
      this.#deps.responses.writtenObjects.get(key),
      ...this.#deps.watches.covering(key).map((each) => each.state().objects.get(key)),
    ];
    return copies.some(
      (each) => each && labelOf(each, CONTROL_KEYS.partOf) === this.#deps.setup.rules.applySetId,
    );
  }
}
