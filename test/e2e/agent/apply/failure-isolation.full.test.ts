import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { denyForbiddenConfigMaps } from "../../../support/cluster/admission-policies.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { elasticObject } from "../../../support/rollout/elastic-objects.ts";
import { suiteSize } from "../../../support/runner/soak.ts";
import { blockersOf, passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

/** The number of objects. Even the smaller number exceeds the agent's write concurrency. */
const COUNT = suiteSize({ sample: 40, soak: 200 });
const NAMES = Array.from({ length: COUNT - 1 }, (_, index) => `settings-${index}`);

/** Objects that fail permanently at version 2, each in a different way. */
const FAILING_OBJECTS: readonly {
  readonly what: string;
  readonly before: JsonObject | undefined;
  readonly after: JsonObject;
  readonly expectedState: RegExp;
}[] = [
  {
    what: "rejected by a policy",
    before: configMapManifest("denied", { version: "1" }),
    after: configMapManifest("denied", { version: "2", forbidden: "1" }),
    expectedState: /^refused invalid: .*failed expression/,
  },
  {
    what: "of an unserved kind",
    before: undefined,
    after: { apiVersion: "test.lockstep.dev/v1", kind: "Nothing", metadata: { name: "bad" } },
    expectedState: /^held NotServed$/,
  },
  {
    what: "with an invalid reference",
    before: undefined,
    after: elasticObject("Kibana", { name: "bad" }, { elasticsearchRef: { serviceName: "x" } }),
    // `refused-component` is the error code for a manifest that Lockstep itself rejects.
    expectedState: /^refused refused-component: .*serviceName is set without name/,
  },
  {
    what: "never ready",
    before: deployment("bad"),
    after: deployment("bad", {
      pod: { containers: [{ name: "web", image: "web:broken-2.0.0" }] },
    }),
    expectedState: /^stalled ImagePullBackOff$/,
  },
  {
    what: "waiting for a missing object",
    before: configMapManifest("waiting", { version: "1" }),
    after: configMapManifest(
      "waiting",
      { version: "2" },
      { annotations: { "lockstep.dev/after": "ConfigMap/nowhere" } },
    ),
    expectedState: /^held TargetNotFound$/,
  },
];

describeReal(`Permanently failing objects among ${COUNT}`, () => {
  test("the other objects are still applied, and their drift is reverted", async () => {
    const stack = await openTestStack({ config: ["prune: { enabled: false }"] });
    const { namespace } = stack;
    await stack.commit(
      manifestFiles(
        ...healthyObjects("1"),
        ...FAILING_OBJECTS.map(({ before }) => before).filter((each) => each !== undefined),
      ),
    );
    await passUntil(stack, "the stack is in sync", (status) => status.inSync);
    await denyForbiddenConfigMaps(namespace);
    // One in ten objects has drift before the commit.
    await edit(
      stack,
      NAMES.filter((_name, index) => index % 10 === 0),
    );

    await stack.commit(
      manifestFiles(...healthyObjects("2"), ...FAILING_OBJECTS.map(({ after }) => after)),
    );
    await passUntil(stack, "each failure is reported", () =>
      FAILING_OBJECTS.every(({ after, expectedState }) =>
        expectedState.test(describeFailure(stack, idIn(namespace, after))),
      ),
    );
    await runPasses(stack, 3);
    const dataAfterCommit = await dataByName(namespace);
    expect(NAMES.filter((name) => dataAfterCommit.get(name) !== VERSION_2)).toEqual([]);

    // A failing object is reverted to its last applied version.
    const editedNames = ["settings-7", "settings-17", "settings-37", "denied", "waiting"];
    await edit(stack, editedNames);
    await runPasses(stack, 3);
    const dataAfterRevert = await dataByName(namespace);
    expect(NAMES.filter((name) => dataAfterRevert.get(name) !== VERSION_2)).toEqual([]);
    expect([dataAfterRevert.get("denied"), dataAfterRevert.get("waiting")]).toEqual([
      VERSION_1,
      VERSION_1,
    ]);
    for (const { what, after, expectedState } of FAILING_OBJECTS) {
      expect.soft(describeFailure(stack, idIn(namespace, after)), what).toMatch(expectedState);
    }
    expect(stack.reconciler.status.inSync).toBe(false);
    const reverted = stack.reconciler.status.drift.filter((each) => each.action === "reverted");
    expect(reverted.length).toBe(COUNT / 10 + editedNames.length);
  });
});

const VERSION_1 = '{"version":"1"}';
const VERSION_2 = '{"version":"2"}';

function healthyObjects(version: string): readonly JsonObject[] {
  return NAMES.map((name) => configMapManifest(name, { version }));
}

/**
 * Adds a key to each ConfigMap as another manager, and waits for the watch to deliver the changes.
 */
async function edit(stack: TestStack, names: readonly string[]): Promise<void> {
  const targets = names.map((name) => addressIn(stack.namespace, configMapManifest(name, {})));
  await Promise.all(
    targets.map(async (target) =>
      admin().patch(target, { merge: { data: { extra: "x" } } }, { fieldManager: "kubectl-edit" }),
    ),
  );
  await untilWatchDelivers(stack, ...targets);
}

async function dataByName(namespace: string): Promise<ReadonlyMap<string, string>> {
  const configMaps = await admin().list({ apiVersion: "v1", kind: "ConfigMap", namespace });
  return new Map(
    configMaps.map((each) => [
      textAt(each, "metadata", "name") ?? "",
      JSON.stringify(each["data"]),
    ]),
  );
}

/** Summarizes how an object fails. */
function describeFailure(stack: TestStack, id: string): string {
  // `refusals` lists the errors of rejected manifests and requests.
  const refusal = stack.reconciler.status.refusals.find((each) => each.id === id);
  if (refusal !== undefined) return `refused ${refusal.code}: ${refusal.message}`;
  const object = stack.object(id);
  if (object?.phase === "Stalled") return `stalled ${object.cause?.reason ?? ""}`;
  return `held ${blockersOf(stack, id)
    .map((line) => line.split(" ")[1])
    .join(", ")}`;
}
