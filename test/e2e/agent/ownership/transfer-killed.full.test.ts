import { expect, test } from "vitest";
import { isJsonObject, type JsonObject, listAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { interpose, type RequestHooks } from "../../../support/stack/interpose.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const INITIAL_MANIFEST = configMapManifest("a", { one: "1", two: "2" });
const CONFIG = ["ownership: { allow: [{ manager: keeper }] }"];

/**
 * The points at which the agent is killed. A revert patches `managedFields` and then applies the
 * manifest. `never` is the control case.
 */
const KILL_POINTS = ["never", "beforePatch", "afterPatch", "beforeApply", "afterApply"] as const;

/** A foreign change, and the manifest in Git afterwards. */
interface Scenario {
  readonly what: string;
  readonly change: (target: ObjectAddress) => Promise<void>;
  readonly manifestInGit: JsonObject;
  readonly expectedData: JsonObject;
}

const SCENARIOS: readonly Scenario[] = [
  {
    what: "a value changed and one added by an update",
    change: async (target) => updateAs("anna", target, { data: { one: "9", extra: "1" } }),
    manifestInGit: INITIAL_MANIFEST,
    expectedData: { one: "1", two: "2", kept: "yes" },
  },
  {
    what: "two values forced by an apply, one of which Git drops",
    change: async (target) => applyAs("peer", target, { two: "9", extra: "1" }),
    manifestInGit: configMapManifest("a", { one: "1" }),
    expectedData: { one: "1", kept: "yes" },
  },
  {
    what: "an addition after a managedFields reset",
    change: async (target) => {
      await updateAs("anna", target, { metadata: { managedFields: [{}] } });
      await updateAs("anna", target, { data: { extra: "1" } });
      await applyAs("peer", target, { two: "2" });
    },
    manifestInGit: configMapManifest("a", { one: "1", three: "3" }),
    expectedData: { one: "1", three: "3" },
  },
];

describeReal("An agent that is killed during a revert", () => {
  test.each(sampleRows(SCENARIOS, ({ what }) => what.includes("Git drops")))(
    "$what: wherever the agent is killed, the next agent reaches the same state and then stops writing",
    async (scenario) => {
      const finalStates = await Promise.all(
        KILL_POINTS.map(async (killPoint) => finalStateOf(scenario, killPoint)),
      );
      const [controlState] = finalStates;
      expect(controlState?.["data"]).toEqual(scenario.expectedData);
      expect(finalStates).toEqual(KILL_POINTS.map(() => controlState));
    },
  );
});

async function finalStateOf(
  scenario: Scenario,
  killPoint: (typeof KILL_POINTS)[number],
): Promise<JsonObject> {
  const first = await openTestStack({ config: CONFIG });
  await first.commit(manifestFiles(INITIAL_MANIFEST));
  await first.sync();
  const target = addressIn(first.namespace, INITIAL_MANIFEST);
  await updateAs("keeper", target, { data: { kept: "yes" } });
  await scenario.change(target);
  await first.commit(manifestFiles(scenario.manifestInGit));
  await first.stop();
  if (killPoint !== "never") await killAt(killPoint, first);
  const next = await openTestStack({ reuseFrom: first, config: CONFIG });
  expect((await next.sync()).inSync).toBe(true);
  await untilWatchDelivers(next, target);
  const mark = await auditMark();
  await runPasses(next, 3);
  const written = await writesSince(next, mark);
  expect(written.filter(({ resource }) => resource === "configmaps")).toEqual([]);
  return comparableState(await admin().get(target));
}

/** Runs a pass that is aborted at the given point. */
async function killAt(killPoint: keyof RequestHooks, previousStack: TestStack): Promise<void> {
  const killError = new Error("killed");
  let hasDied = false;
  const killedStack = await openTestStack({
    reuseFrom: previousStack,
    config: CONFIG,
    wrapCluster: (cluster) =>
      interpose(cluster, {
        [killPoint]: async (request?: {
          readonly ref: { readonly id: { readonly name: string } };
        }) => {
          // Ignores writes to the state ConfigMap.
          if (hasDied || (request !== undefined && request.ref.id.name !== "a")) return;
          hasDied = true;
          throw killError;
        },
      }),
  });
  await expect(killedStack.pass()).rejects.toBe(killError);
}

async function updateAs(manager: string, target: ObjectAddress, merge: JsonObject): Promise<void> {
  await admin().patch(target, { merge }, { fieldManager: manager });
}

async function applyAs(
  manager: string,
  { namespace = "", name }: ObjectAddress,
  data: JsonObject,
): Promise<void> {
  await admin().apply(configMapManifest(name, data, { namespace }), {
    fieldManager: manager,
    force: true,
  });
}

/** The data and `managedFields`, without timestamps. */
function comparableState(object: JsonObject): JsonObject {
  const entries = listAt(object, "metadata", "managedFields").filter(isJsonObject);
  return {
    data: object["data"] ?? null,
    entries: entries
      .map((entry) => Object.fromEntries(Object.entries(entry).filter(([key]) => key !== "time")))
      .toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1)),
  };
}
