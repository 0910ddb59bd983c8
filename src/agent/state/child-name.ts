import { findStateConflict } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { labelOf } from "../../core/model/object/live-object.ts";
import type { ObjectId } from "../../core/model/object/object-id.ts";
import { inputsSecretId } from "../../core/state/objects/inputs-secret.ts";
import { CHILD_LABELS } from "../../core/state/records/child-record.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { readOrElse } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { stateReadersOf } from "./state-reader.ts";

interface NamedStack {
  readonly config: StackConfig;
  readonly stateId: ObjectId;
  readonly cluster: ClusterPort;
  readonly findStack: (name: string) => StackConfig | undefined;
}

/**
 * Keeps a child from using another stack's state, or an inputs Secret that another stack left behind. The
 * same check is made from a watch when children are declared, but a watch may lag, and one-off commands
 * have none.
 * @param state The state ConfigMap, freshly read.
 * @throws {ClusterError}
 */
export async function checkNameOfChild(
  { config, ports, stacks, stateId }: StackSetup,
  state: JsonObject | undefined,
): Promise<void> {
  const conflict = await findNameConflict(
    { config, stateId, cluster: ports.agentCluster, findStack: (name) => stacks.current.get(name) },
    state,
  );
  if (conflict === undefined) return;
  throw new ClusterError("not-ours", `${conflict.what}; expected ${conflict.expected}`);
}

/** Why a child cannot use its name; `undefined` if it can. @throws {ClusterError} */
export async function findNameConflict(
  stack: NamedStack,
  state: JsonObject | undefined,
): Promise<Problem | undefined> {
  const { config, findStack } = stack;
  const { name, parent: childInfo } = config;
  if (childInfo === undefined) return undefined;
  const stateOrInputs = state ?? (await readInputsSecret(stack));
  const recordedParent = stateOrInputs && labelOf(stateOrInputs, CHILD_LABELS.parent);
  if (stateOrInputs === undefined || recordedParent === childInfo.name) return undefined;
  const owner = recordedParent === undefined ? "foreign" : { parent: recordedParent };
  // The check needs the parent's `children.allow`. A child inherits that setting, so the child's
  // own configuration is used if the parent is not loaded.
  const conflict = findStateConflict(name, owner, findStack(childInfo.name) ?? config, findStack);
  return conflict && { where: childInfo.file, ...conflict };
}

/** Reads the inputs Secret. A denied read is no conflict, because the stack cannot use that Secret either. */
async function readInputsSecret({ cluster, stateId }: NamedStack): Promise<JsonObject | undefined> {
  const ref = { id: inputsSecretId(stateId), apiVersion: "v1" };
  return stateReadersOf(cluster).secrets.read(ref.id, async () => {
    const inputs = await readOrElse(cluster, ref, { denied: () => undefined });
    return inputs?.kind === "present" ? inputs.object : undefined;
  });
}
