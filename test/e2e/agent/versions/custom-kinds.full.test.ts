import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { freshGroup, reportReady, serveKind } from "../../../support/cluster/custom-kinds.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { addressIn, deployment, idIn } from "../../../support/manifests/kube-manifests.ts";
import { applyOwnedWorkload } from "../../../support/rollout/operator-kinds.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { blockersOf, passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { commitExactly, findLive } from "../../../support/stack/whole-commits.ts";

function deploymentAt(name: string, tag: string, after?: string): JsonObject {
  const metadata = after === undefined ? {} : { annotations: { "lockstep.dev/after": after } };
  return deployment(name, { metadata, pod: { containers: [{ name, image: `${name}:${tag}` }] } });
}

describeReal("Version gates on custom kinds outside the catalogue", () => {
  test.concurrent.for(
    sampleRows(
      [
        { workloadKind: "StatefulSet", field: "version", prefix: "" },
        { workloadKind: "Deployment", field: "image", prefix: "registry:5000/team/db:" },
      ],
      ({ field }) => field === "image",
    ),
  )(
    "a lower-case kind with spec.$field gets its running version from the pods of its $workloadKind",
    async ({ workloadKind, field, prefix }, { onTestFinished }) => {
      const group = freshGroup();
      const database = await serveKind("database", group, { hasStatus: true });
      const config =
        field === "image"
          ? [`health: [{ kind: database.${group}, version: { declared: spec.image } }]`]
          : [];
      const stack = await openTestStack({ registerCleanup: onTestFinished, config });
      const id = idIn(stack.namespace, deployment("api"));
      async function commit(version: string): Promise<void> {
        await commitExactly(
          stack,
          database("main", { [field]: prefix + version }),
          // `@lockstep` waits until the target runs at least the dependent's version.
          deploymentAt("api", version, `database.${group}/main@lockstep`),
          // An unrelated workload, whose pods must not count toward the database's version.
          deploymentAt("neighbour", "1.0"),
        );
      }
      await commit("16.3");
      await stack.pass();
      const owner = await reportReady(addressIn(stack.namespace, database("main", {})));
      await passUntil(
        stack,
        "the version is unknown without pods",
        () => stack.object(id)?.blockers[0]?.reason === "VersionUnknown",
      );
      await applyOwnedWorkload(owner, { ...deploymentAt("db", "16.3-alpine"), kind: workloadKind });
      await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
      await commit("16.4");
      await runPasses(stack, 3);
      // A blocker reads `<target> <reason> wants <required> has <observed>`.
      expect(blockersOf(stack, id)).toEqual([
        "database/main VersionBehind wants 16.4 has 16.3-alpine",
      ]);
      stack.start();
      await applyOwnedWorkload(owner, { ...deploymentAt("db", "16.4-alpine"), kind: workloadKind });
      await stack.until("pod events open the gate", ({ inSync }) => inSync);
      expect(await findLive(stack, deployment("api"))).toMatchObject(deploymentAt("api", "16.4"));
    },
  );

  test.concurrent("associations resolve a target from a label, and from a reference that names its own kind", async ({
    onTestFinished,
  }) => {
    const group = freshGroup();
    const [broker, topic] = await Promise.all([
      serveKind("Broker", group, { hasStatus: true }),
      serveKind("Topic", group),
    ]);
    const associations = [
      {
        kind: `Topic.${group}`,
        field: 'metadata.labels["example.org/cluster"]',
        target: `Broker.${group}`,
        gate: "ready",
      },
      { kind: `Topic.${group}`, field: "spec.parentRef", target: `Topic.${group}`, gate: "ready" },
    ];
    const stack = await openTestStack({
      registerCleanup: onTestFinished,
      config: [`associations: ${JSON.stringify(associations)}`],
    });
    const topics = [
      topic("a", {}, { labels: { "example.org/cluster": "main" } }),
      topic("b", { parentRef: { kind: "Broker", name: "main" } }),
    ];
    await commitExactly(stack, broker("main", {}), ...topics);
    await runPasses(stack, 3);
    for (const each of topics) expect(await findLive(stack, each)).toBeUndefined();
    await reportReady(addressIn(stack.namespace, broker("main", {})));
    expect((await stack.sync()).inSync).toBe(true);
  });
});
