import pLimit from "p-limit";
import { test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { type ObjectAddress, objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { idIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { entriesOf } from "../../../support/ownership/managed-fields.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import {
  type CheckedObjects,
  checkCase,
  findLeftovers,
} from "../../../support/transfer/case-check.ts";
import { FUZZ_CRDS } from "../../../support/transfer/crds.ts";
import {
  ALLOWED_MANAGER,
  addressIn,
  createInitialObject,
  EARLIER_MANAGER_NAME,
  tryForeignWrite,
} from "../../../support/transfer/foreign-writes.ts";
import { GROUP_SIZE, groupSeeds } from "../../../support/transfer/fuzz-seeds.ts";
import {
  describeCase,
  type FuzzCase,
  generateCase,
} from "../../../support/transfer/random-case.ts";

const CONCURRENCY = 8;
/**
 * The most passes needed to converge. Races need extra passes, and so does a `managedFields` reset,
 * after which the server must record ownership again.
 */
const PASSES_MAX = 4;

describeReal("Ownership transfer from random starting states", () => {
  test.concurrent.for(groupSeeds())(
    "exactly the dropped fields are removed from random starting states (seeds %j)",
    { timeout: 240_000 },
    async (seeds, { onTestFinished, expect }) => {
      await installCrds();
      const scenarios = seeds.map(generateCase);
      const stack = await openTestStack({
        registerCleanup: onTestFinished,
        config: [`ownership: { allow: [{ manager: ${ALLOWED_MANAGER} }] }`],
        renamedFrom: [EARLIER_MANAGER_NAME],
      });

      const failures = await runCases(stack, scenarios, {
        reconcilesBetween: shouldReconcileBetween(seeds),
      });

      expect(failures).toEqual([]);
    },
  );
});

/**
 * Whether the agent reconciles between the foreign writes and the last commit. It does for every
 * other group of seeds, and always for a group with a single seed.
 */
function shouldReconcileBetween([first = 0, second]: readonly number[]): boolean {
  return second === undefined || Math.floor(first / GROUP_SIZE) % 2 === 0;
}

async function runCases(
  stack: TestStack,
  scenarios: readonly FuzzCase[],
  { reconcilesBetween }: { readonly reconcilesBetween: boolean },
): Promise<readonly string[]> {
  const limit = pLimit(CONCURRENCY);
  const targets = scenarios.map((scenario) => addressIn(stack.namespace, scenario));
  async function forEachScenario(action: (scenario: FuzzCase) => Promise<void>): Promise<void> {
    await Promise.all(scenarios.map(async (scenario) => limit(async () => action(scenario))));
  }
  await forEachScenario(async (scenario) => createInitialObject(scenario, stack.namespace));
  await stack.commit(manifestFiles(...scenarios.map(({ firstManifest }) => firstManifest)));
  await passUntilNoWrites(stack, targets);
  await forEachScenario(async (scenario) => {
    for (const write of scenario.writes) {
      await tryForeignWrite(write, scenario, stack.namespace);
    }
  });
  await untilWatchDelivers(stack, ...targets);
  if (reconcilesBetween) await passUntilNoWrites(stack, targets);
  const objectsBefore = await readAll(targets);
  await stack.commit(manifestFiles(...scenarios.map(({ lastManifest }) => lastManifest)));
  const snapshot = { scenarios, objectsBefore };
  const firstPassFailures = await findLeftoversAfterOnePass(stack, snapshot, hasNoOwnership);
  await untilWatchDelivers(stack, ...targets);
  const secondPassFailures = await findLeftoversAfterOnePass(stack, snapshot, () => false);
  await passUntilNoWrites(stack, targets);
  const objectsAfter = await readAll(targets);
  const freshObjects = await Promise.all(
    scenarios.map(async ({ lastManifest }) => dryRunCreate(lastManifest, stack.namespace)),
  );
  const failures = scenarios.flatMap((scenario, index) =>
    describeFailures(stack, scenario, {
      before: objectsBefore[index] ?? {},
      after: objectsAfter[index] ?? {},
      fresh: freshObjects[index] ?? {},
    }),
  );
  return [...firstPassFailures, ...secondPassFailures, ...failures];
}

/**
 * Whether `managedFields` is empty, in which case removing the dropped fields takes two passes. The
 * first cannot transfer ownership, because a proxy might be hiding entries that a write to the list
 * would erase. Its apply makes the server assign the existing fields to `before-first-apply`, and
 * the second pass takes them over from that manager.
 * @see
 * https://github.com/kubernetes/kubernetes/blob/v1.34.0/staging/src/k8s.io/apimachinery/pkg/util/managedfields/internal/skipnonapplied.go
 */
function hasNoOwnership(before: JsonObject): boolean {
  return entriesOf(before).length === 0;
}

/**
 * Runs one pass, and returns a failure for each dropped field that remains. Skips objects whose
 * write conflicted (409), for example with the autoscaler controller.
 */
async function findLeftoversAfterOnePass(
  stack: TestStack,
  {
    scenarios,
    objectsBefore,
  }: { scenarios: readonly FuzzCase[]; objectsBefore: readonly JsonObject[] },
  isExempt: (before: JsonObject) => boolean,
): Promise<readonly string[]> {
  const { user, namespace } = stack;
  const mark = await auditMark();
  await stack.pass();
  const currentObjects = await readAll(scenarios.map((scenario) => addressIn(namespace, scenario)));
  const requests = await auditSince(mark, { user: user.name, namespace });
  const conflictedNames = new Set(
    requests.filter(({ code }) => code === 409).map(({ name }) => name),
  );
  const freshObjects = await Promise.all(
    scenarios.map(async ({ lastManifest }) => dryRunCreate(lastManifest, namespace)),
  );
  return scenarios.flatMap((scenario, index) => {
    const [before = {}, after = {}, fresh = {}] = [objectsBefore, currentObjects, freshObjects].map(
      (all) => all[index],
    );
    if (conflictedNames.has(scenario.name) || isExempt(before)) return [];
    const leftovers = findLeftovers(scenario, { before, after, fresh });
    return leftovers.length === 0
      ? []
      : [`${describeCase(scenario)}: dropped fields remain after one pass`, ...leftovers];
  });
}

async function readAll(targets: readonly ObjectAddress[]): Promise<readonly JsonObject[]> {
  return Promise.all(targets.map(async (target) => admin().get(target)));
}

/** A dry-run create of the last manifest, which shows the server's defaults. */
async function dryRunCreate(last: JsonObject, namespace: string): Promise<JsonObject> {
  const metadata = { ...objectAt(last, "metadata"), namespace };
  const name = `${textAt(last, "metadata", "name") ?? ""}-clean`;
  return admin().create({ ...last, metadata: { ...metadata, name } }, { isDryRun: true });
}

function describeFailures(
  stack: TestStack,
  scenario: FuzzCase,
  objects: CheckedObjects,
): readonly string[] {
  const failures = checkCase(scenario, objects);
  if (failures.length === 0) return [];
  const status = stack.object(idIn(stack.namespace, scenario.lastManifest));
  // `refusals` is the status field that lists failed requests.
  const refusalMessage =
    stack.reconciler.status.refusals.find(({ id }) => id === status?.id)?.message ?? "";
  return [
    `${describeCase(scenario)} ${status?.phase ?? ""} ${refusalMessage}`,
    ...failures.map((failure) => `  ${failure}`),
  ];
}

async function passUntilNoWrites(
  stack: TestStack,
  targets: readonly ObjectAddress[],
): Promise<void> {
  for (let passCount = 0; passCount < PASSES_MAX; passCount += 1) {
    const { writes } = stack.reconciler.status;
    const status = await stack.pass();
    await untilWatchDelivers(stack, ...targets);
    if (status.writes === writes) return;
  }
}

let kindsInstalled: Promise<unknown> | undefined;

async function installCrds(): Promise<void> {
  kindsInstalled ??= Promise.all(
    FUZZ_CRDS.map(async (definition) => {
      const live = await admin().apply(definition, { fieldManager: "definer", force: true });
      await eventually("the kinds are served", async () => {
        const liveDefinition = await admin().get(objectAddressOf(live));
        return JSON.stringify(liveDefinition["status"] ?? {}).includes('"Established"');
      });
    }),
  );
  await kindsInstalled;
}
