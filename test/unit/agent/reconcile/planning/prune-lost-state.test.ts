import { describe, expect, test } from "vitest";
import { type FakeStack, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  A_AND_C,
  AFTER_A,
  BOAT,
  BOAT_API_SERVICE,
  C_ONLY,
  CONFIG_MAP_A,
  commitAndRunPasses,
  describeOrphans,
  installStack,
  listDeleteRequests,
  listInventoryKinds,
  makeBoatApiUnresponsive,
  restoreBoatApi,
  runPasses,
  SECRET,
  WITH_BOAT,
  WITH_SECRET,
} from "../../../../support/manifests/dropped-kinds.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

// The shared fixtures have the ConfigMaps `a` and `c`. `WITH_SECRET` adds a Secret, and `WITH_BOAT`
// a custom resource of the kind `Boat`. Both depend on `a`.

const STATE = "ConfigMap/agents/lockstep-shop";

/** Restarts the agent without its state ConfigMap, and with Secrets that cannot be listed. */
function restartWithoutState(before: FakeStack, code: "forbidden" | "unreachable"): FakeStack {
  before.cluster.remove(STATE);
  before.cluster.unlistableKinds.add("Secret");
  before.cluster.listErrorCode = code;
  before.cluster.catchUp();
  return openFakeStack({ reuseFrom: before });
}

/**
 * A stack that lost its state ConfigMap while an API group was down. The group is back, but listing
 * its kind is forbidden.
 */
async function openWithRecoveredGroup(): Promise<FakeStack> {
  const before = await installStack(WITH_BOAT);
  makeBoatApiUnresponsive(before);
  before.cluster.remove(STATE);
  const fake = openFakeStack({ reuseFrom: before });
  await commitAndRunPasses(fake, C_ONLY);
  restoreBoatApi(fake);
  fake.cluster.unlistableKinds.add("Boat.sea.example");
  return fake;
}

describe("after the state ConfigMap is lost", () => {
  test("a forbidden kind is not pruned, causes one warning, and does not hold other prunes", async () => {
    const fake = restartWithoutState(await installStack(WITH_SECRET), "forbidden");
    await commitAndRunPasses(fake, C_ONLY);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap", "Secret"]);
    expect(fake.reconciler.status.inSync).toBe(true);
    expect(fake.reconciler.status.lints.map(({ what }) => what)).toEqual([
      expect.stringMatching(/^Secret cannot be listed \(permission denied\): /),
    ]);
    fake.cluster.unlistableKinds.clear();
    await runPasses(fake, 6);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`, `delete ${SECRET}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
    expect(fake.reconciler.status.lints).toEqual([]);
  });

  test("a forbidden kind that is in Git holds every prune, because its objects may use the orphans", async () => {
    const fake = restartWithoutState(await installStack(WITH_SECRET), "forbidden");
    await commitAndRunPasses(fake, {
      ...C_ONLY,
      "s.yaml": WITH_SECRET["s.yaml"].replace(AFTER_A, "{}"),
    });
    expect(listDeleteRequests(fake)).toEqual([]);
    expect(describeOrphans(fake)).toEqual([
      expect.stringContaining(`hold ${CONFIG_MAP_A}: ListFailed(Secret,`),
    ]);
  });

  test("an unreachable kind may have managed objects, so it holds every prune until it can be listed", async () => {
    const fake = restartWithoutState(await installStack(WITH_SECRET), "unreachable");
    await commitAndRunPasses(fake, C_ONLY);
    expect(listDeleteRequests(fake)).toEqual([]);
    expect(describeOrphans(fake)).toEqual([
      expect.stringContaining(`hold ${CONFIG_MAP_A}: ListFailed(Secret,`),
    ]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap", "Secret"]);
    fake.cluster.unlistableKinds.clear();
    await runPasses(fake, 6);
    expect(listDeleteRequests(fake)).toEqual([`delete ${SECRET}`, `delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
  });

  test("an unavailable API group holds every prune, and stays in the inventory as a wildcard", async () => {
    const before = await installStack(WITH_BOAT);
    makeBoatApiUnresponsive(before);
    before.cluster.remove(STATE);
    const fake = openFakeStack({ reuseFrom: before });
    await commitAndRunPasses(fake, C_ONLY);
    expect(listDeleteRequests(fake)).toEqual([]);
    expect(describeOrphans(fake)).toEqual([
      expect.stringContaining(`hold ${CONFIG_MAP_A}: ListFailed(*.sea.example,`),
    ]);
    expect(listInventoryKinds(fake)).toEqual(["*.sea.example", "ConfigMap"]);
    const restarted = openFakeStack({ reuseFrom: fake });
    await runPasses(restarted, 2);
    expect(listDeleteRequests(restarted)).toEqual([]);
    restoreBoatApi(fake);
    await runPasses(restarted, 6);
    expect(listDeleteRequests(restarted)).toEqual([`delete ${BOAT}`, `delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(restarted)).toEqual(["ConfigMap"]);
  });

  test("a forbidden kind of a recovered API group does not hold other prunes", async () => {
    const fake = await openWithRecoveredGroup();
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(fake)).toEqual(["Boat.sea.example", "ConfigMap"]);
    fake.cluster.unlistableKinds.clear();
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`, `delete ${BOAT}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
  });

  test("a kind of a recovered API group stays in the inventory while its list fails", async () => {
    const fake = await openWithRecoveredGroup();
    fake.cluster.listErrorCode = "unreachable";
    const searchResult = { kinds: ["Boat.sea.example"], forbiddenKinds: [], unavailableKinds: [] };
    fake.cluster.findKindsOf = async () => Promise.resolve(searchResult);
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([]);
    expect(listInventoryKinds(fake)).toEqual(["Boat.sea.example", "ConfigMap"]);
    fake.cluster.unlistableKinds.clear();
    await runPasses(fake, 6);
    expect(listDeleteRequests(fake)).toEqual([`delete ${BOAT}`, `delete ${CONFIG_MAP_A}`]);
  });

  test.each([
    [
      "a CRD",
      "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: boats.sea.example}, spec: {group: sea.example, names: {kind: Boat}}}",
    ],
    [
      "the API server itself",
      "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.sea.example}, spec: {group: sea.example, version: v1}}",
    ],
  ])("an unavailable API group that %s defines stays in the inventory", async (_, definition) => {
    const before = await installStack(WITH_BOAT);
    before.cluster.put(yaml(definition));
    before.cluster.unservedKinds.add("Boat.sea.example");
    before.cluster.unavailableGroups.add("sea.example");
    before.cluster.remove(STATE);
    const fake = openFakeStack({ reuseFrom: before });
    await commitAndRunPasses(fake, C_ONLY);
    expect(listInventoryKinds(fake)).toEqual(["*.sea.example", "ConfigMap"]);
    restoreBoatApi(fake);
    await runPasses(fake, 6);
    expect(listDeleteRequests(fake)).toEqual([`delete ${BOAT}`, `delete ${CONFIG_MAP_A}`]);
  });

  test("an API group that was removed has no managed objects", async () => {
    const before = await installStack(A_AND_C);
    before.cluster.unavailableGroups.add("sea.example");
    before.cluster.put(BOAT_API_SERVICE);
    before.cluster.remove(STATE);
    const fake = openFakeStack({ reuseFrom: before });
    await commitAndRunPasses(fake, C_ONLY);
    expect(listInventoryKinds(fake)).toEqual(["*.sea.example", "ConfigMap"]);
    fake.cluster.remove("APIService.apiregistration.k8s.io/v1.sea.example");
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
  });

  test("a stack without managed objects counts as new, so a forbidden kind does not hold prunes", async () => {
    const fake = openFakeStack();
    fake.cluster.unlistableKinds.add("Secret");
    await commitAndRunPasses(fake, A_AND_C);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
    await commitAndRunPasses(fake, C_ONLY);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
  });
});
