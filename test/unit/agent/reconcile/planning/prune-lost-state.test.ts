import { describe, expect, test } from "vitest";
import { type FakeStack, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  A,
  A_AND_C,
  AFTER_A,
  AGGREGATED,
  BOAT,
  C_ONLY,
  deletes,
  holds,
  install,
  kinds,
  move,
  passes,
  SECRET,
  serveBoats,
  silenceBoats,
  WITH_BOAT,
  WITH_SECRET,
} from "../../../../support/manifests/dropped-kinds.ts";

const STATE = "ConfigMap/agents/lockstep-shop";

/** Restarts the agent without its state ConfigMap, and with Secrets that cannot be listed. */
function lose(before: FakeStack, code: "forbidden" | "unreachable"): FakeStack {
  before.cluster.remove(STATE);
  before.cluster.listForbidden.add("Secret");
  before.cluster.listRefusal = code;
  before.cluster.catchUp();
  return openFakeStack({ like: before });
}

/**
 * A stack that lost its state ConfigMap while an API group was down. The group is back, but listing
 * its kind is forbidden.
 */
async function returnGroup(): Promise<FakeStack> {
  const before = await install(WITH_BOAT);
  silenceBoats(before);
  before.cluster.remove(STATE);
  const fake = openFakeStack({ like: before });
  await move(fake, C_ONLY);
  serveBoats(fake);
  fake.cluster.listForbidden.add("Boat.sea.example");
  return fake;
}

describe("after the state ConfigMap is lost", () => {
  test("a forbidden kind is not pruned, causes one warning, and holds no other prune", async () => {
    const fake = lose(await install(WITH_SECRET), "forbidden");
    await move(fake, C_ONLY);
    expect(deletes(fake)).toEqual([`delete ${A}`]);
    expect(kinds(fake)).toEqual(["ConfigMap", "Secret"]);
    expect(fake.stack.status.inSync).toBe(true);
    expect(fake.stack.status.lints.map(({ what }) => what)).toEqual([
      expect.stringMatching(/^Secret cannot be listed \(permission denied\): /),
    ]);
    fake.cluster.listForbidden.clear();
    await passes(fake, 6);
    expect(deletes(fake)).toEqual([`delete ${A}`, `delete ${SECRET}`]);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
    expect(fake.stack.status.lints).toEqual([]);
  });

  test("a forbidden kind that is in Git holds every prune, because its objects may use the orphans", async () => {
    const fake = lose(await install(WITH_SECRET), "forbidden");
    await move(fake, { ...C_ONLY, "s.yaml": WITH_SECRET["s.yaml"].replace(AFTER_A, "{}") });
    expect(deletes(fake)).toEqual([]);
    expect(holds(fake)).toEqual([expect.stringContaining(`hold ${A}: Secret cannot be listed`)]);
  });

  test("an unreachable kind may have members, so it holds every prune until it can be listed", async () => {
    const fake = lose(await install(WITH_SECRET), "unreachable");
    await move(fake, C_ONLY);
    expect(deletes(fake)).toEqual([]);
    expect(holds(fake)).toEqual([expect.stringContaining(`hold ${A}: Secret cannot be listed`)]);
    expect(kinds(fake)).toEqual(["ConfigMap", "Secret"]);
    fake.cluster.listForbidden.clear();
    await passes(fake, 6);
    expect(deletes(fake)).toEqual([`delete ${SECRET}`, `delete ${A}`]);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
  });

  test("an unavailable API group holds every prune, and stays in the inventory as a wildcard", async () => {
    const before = await install(WITH_BOAT);
    silenceBoats(before);
    before.cluster.remove(STATE);
    const fake = openFakeStack({ like: before });
    await move(fake, C_ONLY);
    expect(deletes(fake)).toEqual([]);
    expect(holds(fake)).toEqual([expect.stringContaining(`hold ${A}: *.sea.example cannot be`)]);
    expect(kinds(fake)).toEqual(["*.sea.example", "ConfigMap"]);
    const later = openFakeStack({ like: fake });
    await passes(later, 2);
    expect(deletes(later)).toEqual([]);
    serveBoats(fake);
    await passes(later, 6);
    expect(deletes(later)).toEqual([`delete ${BOAT}`, `delete ${A}`]);
    expect(kinds(later)).toEqual(["ConfigMap"]);
  });

  test("a forbidden kind of a recovered API group holds no other prune", async () => {
    const fake = await returnGroup();
    await passes(fake, 4);
    expect(deletes(fake)).toEqual([`delete ${A}`]);
    expect(kinds(fake)).toEqual(["Boat.sea.example", "ConfigMap"]);
    fake.cluster.listForbidden.clear();
    await passes(fake, 4);
    expect(deletes(fake)).toEqual([`delete ${A}`, `delete ${BOAT}`]);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
  });

  test("a kind of a recovered API group stays in the inventory while its list fails", async () => {
    const fake = await returnGroup();
    fake.cluster.listRefusal = "unreachable";
    const answer = { kinds: ["Boat.sea.example"], unknown: [], unanswered: [] };
    fake.cluster.findKindsOf = async () => Promise.resolve(answer);
    await passes(fake, 4);
    expect(deletes(fake)).toEqual([]);
    expect(kinds(fake)).toEqual(["Boat.sea.example", "ConfigMap"]);
    fake.cluster.listForbidden.clear();
    await passes(fake, 6);
    expect(deletes(fake)).toEqual([`delete ${BOAT}`, `delete ${A}`]);
  });

  test("an API group that was removed has no members", async () => {
    const before = await install(A_AND_C);
    before.cluster.silent.add("sea.example");
    before.cluster.put(AGGREGATED);
    before.cluster.remove(STATE);
    const fake = openFakeStack({ like: before });
    await move(fake, C_ONLY);
    expect(kinds(fake)).toEqual(["*.sea.example", "ConfigMap"]);
    fake.cluster.remove("APIService.apiregistration.k8s.io/v1.sea.example");
    await passes(fake, 4);
    expect(deletes(fake)).toEqual([`delete ${A}`]);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
  });

  test("a stack without any members counts as new, so a forbidden kind holds no prune", async () => {
    const fake = openFakeStack();
    fake.cluster.listForbidden.add("Secret");
    await move(fake, A_AND_C);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
    await move(fake, C_ONLY);
    expect(deletes(fake)).toEqual([`delete ${A}`]);
  });
});
