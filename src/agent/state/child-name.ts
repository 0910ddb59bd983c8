import { findStateConflict } from "../../core/config/children/names.ts";
import { isDenial } from "../../core/model/base/denial.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { labelOf } from "../../core/model/object/live-object.ts";
import { CHILD_LABELS } from "../../core/plan/inventory/child-record.ts";
import { inputsSecretId } from "../../core/plan/inventory/inputs-secret.ts";
import type { StackSetup } from "../runtime/setup.ts";

/**
 * Keeps a child from using another stack's state, or the inputs that one has left behind. The tree
 * of stacks checks the same with a watch, which may lag, and which a command does not have.
 *
 * @param state The state ConfigMap, freshly read.
 * @throws {ClusterError}
 */
export async function checkNameOfChild(
  setup: StackSetup,
  state: JsonObject | undefined,
): Promise<void> {
  const { name, parent: parentage } = setup.config;
  if (parentage === undefined) return;
  const existing = state ?? (await readInputs(setup));
  const holder = existing && labelOf(existing, CHILD_LABELS.parent);
  if (existing === undefined || holder === parentage.name) return;
  const stacks = setup.stacks.current;
  const owner = holder === undefined ? "foreign" : { parent: holder };
  // A child has its parent's `children.allow`, so it stands in where the parent is not loaded.
  const parent = stacks.get(parentage.name) ?? setup.config;
  const conflict = findStateConflict(name, owner, parent, (each) => stacks.get(each));
  if (conflict === undefined) return;
  throw new ClusterError("not-ours", `${conflict.what}; expected ${conflict.expected}`);
}

/** A stack that cannot read its inputs Secret cannot use it either. */
async function readInputs({ ports, stateId }: StackSetup): Promise<JsonObject | undefined> {
  const inputs = await ports.agentCluster.read({ id: inputsSecretId(stateId), apiVersion: "v1" });
  if (inputs.kind !== "unreadable") return inputs.kind === "present" ? inputs.object : undefined;
  if (isDenial(inputs)) return undefined;
  throw new ClusterError("unreachable", `cannot read the inputs Secret: ${inputs.reason}`);
}
