import { declaresChildren } from "../../../src/core/children/settings/names.ts";
import { groupLeaseNamesOf } from "../../../src/core/config/lease-name.ts";
import { formatTime } from "../../../src/core/model/base/time.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { FakeStack } from "./fake-stack.ts";

/** Stores the Leases of a stack and its children where commands read them. By default, an agent keeps renewing them. */
export function storeLease(
  { clock, cluster, reconciler }: Pick<FakeStack, "clock" | "cluster" | "reconciler">,
  spec: JsonObject = {},
  annotations: JsonObject = {},
): void {
  const { config, stateId } = reconciler.setup;
  const groups = declaresChildren(config) ? groupLeaseNamesOf(config.name) : [];
  const renewTime = formatTime(clock.now() + 86_400_000);
  for (const name of [stateId.name, ...groups]) {
    cluster.put({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name, namespace: stateId.namespace, annotations },
      spec: { holderIdentity: "agent-0", leaseDurationSeconds: 15, renewTime, ...spec },
    });
  }
}
