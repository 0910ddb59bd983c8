import * as fc from "fast-check";
import { expect, test } from "vitest";
import { previewStack } from "../../../src/agent/operations/preview.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../support/agent/fake-stack.ts";
import { editObject } from "../../support/agent/server-side-apply.ts";
import { withoutElasticGroups } from "../../support/plan/graph-builders.ts";
import { codesOf } from "../../support/plan/message-codes.ts";
import { keyFrom } from "../../support/plan/snapshot-builder.ts";
import { propertyRuns } from "../../support/runner/property-runs.ts";

const NAMES = ["a", "b", "c", "d", "e", "f"] as const;
/**
 * The most passes that `passUntilSettled` runs. No generated state needs this many, so reaching it
 * fails the test.
 */
const PASSES_MAX = 30;

interface ConfigMapSpec {
  readonly value: string;
  /** The index of an earlier name that it depends on. A larger index means no dependency. */
  readonly after: number;
  readonly isPruneDisabled: boolean;
}

/** The ConfigMap of each name at a commit, or `undefined` if it is not in Git. */
type Commit = readonly (ConfigMapSpec | undefined)[];

/** A user's change to a live object between the two commits. */
type Edit = "none" | "change" | "add" | "delete";

const entry = fc.record({
  value: fc.constantFrom("1", "2"),
  after: fc.nat({ max: NAMES.length }),
  isPruneDisabled: fc.boolean(),
});
const commit: fc.Arbitrary<Commit> = fc.tuple(
  ...NAMES.map(() => fc.option(entry, { nil: undefined, freq: 3 })),
);
const edits = fc.tuple(
  ...NAMES.map(() => fc.constantFrom<Edit>("none", "none", "change", "add", "delete")),
);

function filesOf(entries: Commit, includesOtherNamespace: boolean): Record<string, string> {
  const files = entries.flatMap((spec, index): [string, string][] => {
    if (spec === undefined) return [];
    const target = NAMES.slice(0, index)[spec.after];
    const after =
      target === undefined ? [] : [`lockstep.dev/after: ConfigMap/shop/${target}@exists`];
    const pruneAnnotation = spec.isPruneDisabled ? ["lockstep.dev/prune: disabled"] : [];
    const annotations = `{ ${[...after, ...pruneAnnotation].join(", ")} }`;
    return [[`${NAMES[index]}.yaml`, configMapText(NAMES[index] ?? "", spec.value, annotations)]];
  });
  const otherNamespaceYaml = `apiVersion: v1
kind: Namespace
metadata: { name: other }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: inside, namespace: other }
`;
  return {
    ...Object.fromEntries(files),
    ...(includesOtherNamespace ? { "other.yaml": otherNamespaceYaml } : {}),
  };
}

function applyUserEdits(fake: FakeStack, userEdits: readonly Edit[]): void {
  userEdits.forEach((edit, index) => {
    const id = `ConfigMap/shop/${NAMES[index]}`;
    const live = fake.cluster.objects.get(keyFrom(id));
    if (live === undefined || edit === "none") return;
    if (edit === "delete") fake.cluster.remove(id);
    else if (edit === "add") fake.cluster.put(editObject(live, "x", { data: { more: "9" } }));
    else fake.cluster.put(editObject(live, "x", { data: { x: "9" } }));
  });
}

/** Runs passes until one does not requeue. */
async function passUntilSettled(fake: FakeStack): Promise<void> {
  for (let pass = 0; pass < PASSES_MAX; pass += 1) {
    await fake.reconciler.source.fetch();
    const { needsRequeue } = await fake.reconciler.pass();
    if (!needsRequeue) return;
  }
  throw new Error("the stack never settles");
}

/** The ids of the objects that a preview would write, now or when their gates open. */
function plannedWriteIds(status: StackStatus): readonly string[] {
  const stuck = findStuck(status);
  const written = status.objects.filter(
    ({ id, action }) =>
      action === "apply" || action === "revert" || (action === "hold" && !stuck.has(id)),
  );
  const deleted = status.orphans.filter(({ id, action }) => action !== "keep" && !stuck.has(id));
  return [...written, ...deleted].map(({ id }) => withoutElasticGroups(id)).toSorted();
}

/**
 * Finds objects that wait, directly or indirectly, for something that does not exist. No pass will
 * write them.
 */
function findStuck({ objects, orphans }: StackStatus): ReadonlySet<string> {
  const neededOrphans = orphans.filter(({ why }) =>
    /DependentInGit|KeptDependent/.test(codesOf(why)),
  );
  const stuck = new Set(neededOrphans.map(({ id }) => id));
  for (let previousSize = -1; previousSize < stuck.size;) {
    previousSize = stuck.size;
    for (const { id, blockers } of objects) {
      const isStuck = blockers.some(
        ({ to, reason }) => reason === "TargetNotFound" || stuck.has(to),
      );
      if (isStuck) stuck.add(id);
    }
    for (const { id, why } of orphans) {
      const waits = why?.parts ?? [why];
      if (waits.some((each) => stuck.has(each?.object))) stuck.add(id);
    }
  }
  return stuck;
}

function idsWrittenSince({ cluster }: FakeStack, requestOffset: number): readonly string[] {
  const writes = cluster.requests
    .slice(requestOffset)
    .filter((line) => /^(?:apply|patch|delete) /.test(line));
  const ids = writes.map((line) => line.replace(/^\w+ /, ""));
  // The agent's own objects, such as its state ConfigMap, are in the namespace `agents`.
  return [...new Set(ids)].filter((id) => !id.includes("/agents/")).toSorted();
}

test("a preview lists exactly the objects that the following passes write, and writes none itself", async () => {
  await fc.assert(
    fc.property(
      fc.record({ before: commit, after: commit, userEdits: edits, hasNamespace: fc.boolean() }),
      async ({ before, after, userEdits, hasNamespace }) => {
        const fake = openFakeStack();
        fake.source.commit({ ...filesOf(before, false), "keep.yaml": configMapText("keep", "1") });
        await passUntilSettled(fake);
        applyUserEdits(fake, userEdits);
        fake.source.commit({
          ...filesOf(after, hasNamespace),
          "keep.yaml": configMapText("keep", "1"),
        });
        const requestOffset = fake.cluster.requests.length;
        // The preview uses a second reconciler on the same cluster and repository, as `lockstep plan` does.
        const planned = plannedWriteIds(
          await previewStack(openFakeStack({ reuseFrom: fake }).reconciler),
        );
        expect(idsWrittenSince(fake, requestOffset)).toEqual([]);
        await passUntilSettled(fake);
        expect(idsWrittenSince(fake, requestOffset)).toEqual(planned);
      },
    ),
    propertyRuns(200, { sample: 40 }),
  );
});
