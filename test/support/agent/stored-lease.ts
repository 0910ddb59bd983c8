import { formatTime } from "../../../src/core/model/base/time.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { FakeStack } from "./fake-stack.ts";

/** Stores the stack's Lease where commands read it. By default, an agent has always held it, and keeps renewing it. */
export function storeLease(
  { clock, cluster, reconciler }: Pick<FakeStack, "clock" | "cluster" | "reconciler">,
  spec: JsonObject = {},
  annotations: JsonObject = {},
): void {
  const { name, namespace } = reconciler.setup.stateId;
  const renewTime = formatTime(clock.now() + 86_400_000);
  cluster.put({
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { name, namespace, annotations },
    spec: { holderIdentity: "agent-0", leaseDurationSeconds: 15, renewTime, ...spec },
  });
}
