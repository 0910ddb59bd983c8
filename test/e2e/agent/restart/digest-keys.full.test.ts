import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import { addressIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  create,
  passUntilRolled,
  SHORT_WINDOW,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");

/**
 * Returns a function that blocks until a second caller arrives. After `pairCount` pairs, it no
 * longer blocks.
 */
function barrier(pairCount: number): () => Promise<void> {
  let remainingCount = pairCount;
  let resumeWaiter: (() => void) | undefined;
  return async () => {
    if (remainingCount === 0) return undefined;
    const resume = resumeWaiter;
    if (resume === undefined) {
      return new Promise((resolve) => {
        resumeWaiter = resolve;
      });
    }
    resumeWaiter = undefined;
    remainingCount -= 1;
    return resume();
  };
}

async function openTwoStacks(
  agentNamespace: string,
  waitAtBarrier: () => Promise<void>,
): Promise<readonly [TestStack, TestStack]> {
  async function open(): Promise<TestStack> {
    const stack = await openTestStack({
      agentNamespace,
      asAdminBecause: "the agent creates its own namespace, which install would do",
      config: [SHORT_WINDOW],
      wrapCluster: (cluster) =>
        interpose(cluster, {
          beforeCreate: async ({ id }) => (id.kind === "Secret" ? waitAtBarrier() : undefined),
          // Otherwise one agent could create the namespace before the other has failed on it.
          beforeApply: async ({ ref }) =>
            ref.id.kind === "Namespace" ? waitAtBarrier() : undefined,
        }),
    });
    await create(stack, secret("db", { a: "one" }));
    await stack.commit(manifestFiles(WEB));
    return stack;
  }
  return [await open(), await open()];
}

/** Lockstep's annotations on the workload, except the revision. They hold the Secret's digest. */
async function annotationsOf({ namespace }: TestStack): Promise<JsonObject> {
  const live = await admin().get(addressIn(namespace, WEB));
  const { "lockstep.dev/revision": _, ...annotations } =
    objectAt(live, "metadata", "annotations") ?? {};
  return Object.fromEntries(
    Object.entries(annotations).filter(([key]) => key.startsWith("lockstep.dev")),
  );
}

// Lockstep detects changes to Secrets by HMAC digests, whose keys are in one Secret per agent
// namespace.
describeReal("the digest keys that two agents share", () => {
  test.each(
    sampleRows(
      [
        // `pairCount` is the number of requests that the two agents send at the same moment.
        // Without the namespace there are three: the failed create of the keys, the namespace, and
        // the retry.
        { what: "and their missing namespace", pairCount: 3, hasNamespace: false },
        { what: "in an existing namespace", pairCount: 1, hasNamespace: true },
      ],
      ({ hasNamespace }) => !hasNamespace,
    ),
  )(
    "two agents that concurrently create the keys $what use the same keys",
    async ({ pairCount, hasNamespace }) => {
      const namespace = await freshNamespace("agent");
      const agentNamespace = hasNamespace ? namespace : `${namespace}-new`;
      const stacks = await openTwoStacks(agentNamespace, barrier(pairCount));

      await Promise.all(stacks.map(async (stack) => stack.pass()));

      const keysSecret: ObjectAddress = {
        apiVersion: "v1",
        kind: "Secret",
        namespace: agentNamespace,
        name: "lockstep-digest-keys",
      };
      const keys = objectAt(await admin().get(keysSecret), "data") ?? {};
      expect(Object.keys(keys)).toEqual(["k1"]);
      const [first, second] = await Promise.all(stacks.map(annotationsOf));
      expect(Object.keys(first ?? {})).toHaveLength(1);
      expect(second).toEqual(first);
      // `lints` are the stack's warnings.
      expect(stacks.flatMap(({ reconciler }) => reconciler.status.lints)).toEqual([]);
      // The counts below are pod templates, including the first one, so 2 means one restart.
      for (const stack of stacks) {
        await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
        await runPasses(stack, 3);
        expect(await countRollouts(stack, WEB)).toBe(1);
        await setData(stack, "db", { a: "two" });
        await passUntilRolled(stack, [WEB], 2);
      }
      expect(objectAt(await admin().get(keysSecret), "data")).toEqual(keys);
    },
  );
});
