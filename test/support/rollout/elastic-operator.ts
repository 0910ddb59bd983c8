import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { eventually } from "../runner/eventually.ts";
import type { TestStack } from "../stack/test-stack.ts";
import { type ElasticStatus, elasticProgress, setElasticStatus } from "./elastic-status.ts";

/**
 * Writes the status of a finished rollout: the live spec's version runs, and its generation is
 * observed.
 */
export async function rollOut(target: ObjectAddress, overrides: ElasticStatus = {}): Promise<void> {
  const live = await admin().get(target);
  await setElasticStatus(admin(), target, { ...elasticProgress(live, true), ...overrides });
}

/**
 * Runs passes until the stack is in sync, and rolls out each target that exists after each pass.
 */
export async function rollOutAll(
  stack: TestStack,
  targets: readonly ObjectAddress[],
): Promise<void> {
  await eventually("the stack is in sync", async () => {
    const status = await stack.pass();
    if (status.inSync) return true;
    await Promise.all(
      targets.map(async (target) => {
        if ((await admin().find(target)) !== undefined) await rollOut(target);
      }),
    );
    return false;
  });
}
