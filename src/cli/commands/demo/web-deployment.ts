import { isJsonEqual, type JsonObject, objectAt } from "../../../core/object/json.ts";
import type { ObjectRef } from "../../../core/object/object-id.ts";
import type { Playing } from "./playing.ts";

/** Between two looks whether a write is undone, in milliseconds: the figure that is told is too high by that at most. */
const LOOK_MS = 5;

/**
 * Writes to the Deployment `web` as somebody else, and waits until its spec is what it was before.
 *
 * @returns how long that took from the cluster's answer to the write, in milliseconds.
 */
export async function writeAndWait(
  playing: Playing,
  write: { readonly manager: string; readonly patch: JsonObject },
): Promise<number> {
  const { stage, kubeconfig, now, pause } = playing;
  const before = await readWebSpec(playing);
  await stage.patchAs({ ...write, kubeconfig, target: WEB_TARGET });
  const writtenAtMs = now();
  while (!isJsonEqual(await readWebSpec(playing), before)) {
    await pause(LOOK_MS);
  }
  return now() - writtenAtMs;
}

/** The object of the example that the demo's strangers write to, as URLs name it. */
const WEB_TARGET = {
  group: "apps",
  version: "v1",
  plural: "deployments",
  namespace: "shop",
  name: "web",
} as const;

const WEB: ObjectRef = {
  id: { group: "apps", kind: "Deployment", namespace: "shop", name: "web" },
  apiVersion: "apps/v1",
};

/** Its spec as the cluster has it now; `undefined` when it is not there. */
async function readWebSpec({ stack }: Playing): Promise<JsonObject | undefined> {
  const seen = await stack.setup.ports.cluster.read(WEB);
  return seen.kind === "present" ? objectAt(seen.object, "spec") : undefined;
}
