import { resourceVersionOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { eventually } from "../runner/eventually.ts";
import type { TestStack } from "./test-stack.ts";

/**
 * Waits until the stack's watch has the objects' current versions, so that the next `pass()` uses
 * them. Use it only to wait: assertions read from the server.
 */
export async function untilWatchDelivers(
  stack: TestStack,
  ...targets: readonly ObjectAddress[]
): Promise<void> {
  for (const target of targets) {
    const storedObject = await admin().get(target);
    const minResourceVersion = BigInt(resourceVersionOf(storedObject));
    await eventually(`the watch brings ${target.kind} ${target.name}`, () =>
      stack.reconciler.cache.watches.all.some((watch) =>
        [...watch.state().objects.values()].some(
          (cached) =>
            uidOf(cached) === uidOf(storedObject) &&
            BigInt(resourceVersionOf(cached)) >= minResourceVersion,
        ),
      ),
    );
  }
}
