import { type JsonObject, objectAt } from "../../core/object/json.ts";
import { indexLabels, type LabelIndex, selectByLabels } from "../../core/object/label-index.ts";
import { idOf } from "../../core/object/live-object.ts";
import type { ObjectKey } from "../../core/object/object-id.ts";
import { podSelectionOf } from "../../core/rollout/pods/selector.ts";
import type { RolloutReading } from "../../core/rollout/reading.ts";
import { podSelection } from "../runtime/selections.ts";
import { type StackView, selectionKey } from "./watches.ts";

/** The pods and ReplicaSets that may be those of an object, as the followed lists show them: so many as it has, not all of its namespace. */
export function findPods(
  view: StackView,
  object: JsonObject,
): Pick<RolloutReading, "pods" | "replicaSets"> {
  const selection = podSelectionOf(object);
  if (selection === undefined) return { pods: [], replicaSets: [] };
  const { selector, hasReplicaSets } = selection;
  const { namespace } = idOf(object);
  const replicaSets = hasReplicaSets ? indexOf(view, "ReplicaSet", namespace) : EMPTY;
  return {
    pods: selectByLabels(indexOf(view, "Pod", namespace), selector),
    replicaSets: selectByLabels(replicaSets, selector),
  };
}

const EMPTY: LabelIndex<JsonObject> = indexLabels<JsonObject>([], () => undefined);

/** Of maps that are still in force: each version of a list is indexed once. */
const indexes = new WeakMap<
  ReadonlyMap<ObjectKey, JsonObject>,
  { version: number; index: LabelIndex<JsonObject> }
>();

function indexOf(
  view: StackView,
  kind: "Pod" | "ReplicaSet",
  namespace: string,
): LabelIndex<JsonObject> {
  const following = view.followings.get(selectionKey(podSelection(kind, namespace)));
  if (following === undefined) return EMPTY;
  const { objects, version } = following.state();
  const known = indexes.get(objects);
  if (known?.version === version) return known.index;
  const index = indexLabels([...objects.values()], (each) => objectAt(each, "metadata", "labels"));
  indexes.set(objects, { version, index });
  return index;
}
