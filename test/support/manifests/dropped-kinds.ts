import { configMapText, type FakeStack, openFakeStack } from "../agent/fake-stack.ts";
import { yaml } from "../plan/graph-builders.ts";
import { codesOf } from "../plan/message-codes.ts";

// Fixtures for tests of pruning while a kind cannot be listed, or after Git has dropped it.

/** The object that `BOAT` (a custom resource) and `SECRET` depend on. */
export const CONFIG_MAP_A = "ConfigMap/shop/a";
export const BOAT = "Boat.sea.example/shop/b";
export const SECRET = "Secret/shop/s";
/** Repository contents, named after the ConfigMaps `a` and `c` that they contain. */
export const C_ONLY = { "c.yaml": configMapText("c", "1") };
export const A_ONLY = { "a.yaml": configMapText("a", "1") };
export const A_AND_C = { ...A_ONLY, ...C_ONLY };
export const AFTER_A = "{ lockstep.dev/after: ConfigMap/shop/a@exists }";
export const WITH_BOAT = {
  ...A_AND_C,
  "b.yaml": `apiVersion: sea.example/v1\nkind: Boat\nmetadata: { name: b, annotations: ${AFTER_A} }\n`,
};
export const WITH_SECRET = {
  ...A_AND_C,
  "s.yaml": `apiVersion: v1\nkind: Secret\nmetadata: { name: s, annotations: ${AFTER_A} }\n`,
};

/** An aggregated API server for the group of `Boat`. */
export const BOAT_API_SERVICE = yaml(`
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.sea.example}
spec: {group: sea.example, version: v1, service: {name: sea, namespace: sea}}
`);

/** Registers the aggregated API server of `Boat`, and makes it unresponsive. */
export function makeBoatApiUnresponsive({ cluster }: FakeStack): void {
  cluster.put(BOAT_API_SERVICE);
  cluster.unservedKinds.add("Boat.sea.example");
  cluster.unavailableGroups.add("sea.example");
}

/** Makes the aggregated API server of `Boat` respond again. */
export function restoreBoatApi({ cluster }: FakeStack): void {
  cluster.unservedKinds.clear();
  cluster.unavailableGroups.clear();
}

/** Runs `count` passes, ten seconds apart. */
export async function runPasses(fake: FakeStack, count: number): Promise<void> {
  for (let pass = 0; pass < count; pass += 1) {
    await fake.clock.advance(10_000);
    await fake.reconciler.source.fetch();
    await fake.reconciler.pass();
  }
}

/** Opens a stack and applies these files. */
export async function installStack(files: Readonly<Record<string, string>>): Promise<FakeStack> {
  const fake = openFakeStack();
  await commitAndRunPasses(fake, files);
  return fake;
}

/** Commits the files and runs four passes. */
export async function commitAndRunPasses(
  fake: FakeStack,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  fake.source.commit(files);
  await runPasses(fake, 4);
}

/** The delete requests that the cluster received. */
export function listDeleteRequests({ cluster }: FakeStack): readonly string[] {
  return cluster.writes().filter((line) => line.startsWith("delete "));
}

/** The kinds that the state ConfigMap lists. */
export function listInventoryKinds({ reconciler }: FakeStack): readonly string[] {
  return reconciler.state.current?.content.scope.kinds ?? [];
}

/** The action and reason for each orphan. */
export function describeOrphans({ reconciler }: FakeStack): readonly string[] {
  return reconciler.status.orphans.map(
    ({ id, action, reason, why }) => `${action} ${id}: ${codesOf(why) || reason}`,
  );
}
