// Reads and writes the Secret with a stack's withheld edits. Every function throws `ClusterError`.

import {
  EDITS_KEY,
  editsSecretRef,
  parseWithheldEdits,
  type WithheldEdit,
} from "../../core/drift/disclosure/withheld-edits.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { EDITS_TYPE } from "../../core/state/objects/revision-secret.ts";
import { bytesAt } from "../revisions/secrets.ts";
import { readLive } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";

async function readSecret({
  agentNamespace,
  config,
  ports,
}: StackSetup): Promise<JsonObject | undefined> {
  const ref = editsSecretRef(config.name, agentNamespace);
  const secret = await readLive(ports.agentCluster, ref);
  if (secret === undefined || secret["type"] === EDITS_TYPE) return secret;
  throw new ClusterError("not-ours", `${objectKey(ref.id)} was not created by Lockstep; rename it`);
}

export async function readWithheldEdits(setup: StackSetup): Promise<readonly WithheldEdit[]> {
  return parseWithheldEdits(String(bytesAt(await readSecret(setup), EDITS_KEY)));
}

/** @param state The state ConfigMap. It owns the Secret, so that both go when the stack does. */
export async function writeWithheldEdits(
  { agentNamespace, config, ports, stateId }: StackSetup,
  edits: readonly WithheldEdit[],
  state: JsonObject | undefined,
): Promise<void> {
  const ref = editsSecretRef(config.name, agentNamespace);
  const owner = state && {
    apiVersion: "v1",
    kind: "ConfigMap",
    name: stateId.name,
    uid: uidOf(state),
  };
  const body = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: {
      name: ref.id.name,
      namespace: ref.id.namespace,
      ...(owner && { ownerReferences: [owner] }),
    },
    type: EDITS_TYPE,
    data: { [EDITS_KEY]: Buffer.from(JSON.stringify(edits)).toString("base64") },
  };
  await ports.agentCluster.apply({ ref, body, isDryRun: false });
}

export async function deleteWithheldEdits(setup: StackSetup): Promise<void> {
  const secret = await readSecret(setup);
  if (secret === undefined) return;
  await setup.ports.agentCluster.delete({
    ref: editsSecretRef(setup.config.name, setup.agentNamespace),
    uid: uidOf(secret),
    resourceVersion: resourceVersionOf(secret),
    isBackground: true,
  });
}
