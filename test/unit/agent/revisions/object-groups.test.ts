import { hash } from "node:crypto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { AppliedCommits } from "../../../../src/agent/revisions/applied-commits.ts";
import { ObjectGroups } from "../../../../src/agent/revisions/object-groups.ts";
import type { Manifest } from "../../../../src/core/manifests/manifest.ts";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { encodeObjects } from "../../../../src/core/revisions/codec.ts";

const keys = {
  digest: (part: JsonObject) => hash("sha1", textAt(part, "data", "text") ?? ""),
  isSame: () => true,
};

/** An object with its manifest and its plan. `commit` is `undefined` while it is not applied. */
function rowOf(index: number, commit: string | undefined, length = 0) {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name: `c${1000 + index}` };
  const location = { file: `${index}.yaml`, line: 1, column: 1 };
  const manifest: Manifest = { id, apiVersion: "v1", body: { data: "x".repeat(length) }, location };
  return { manifest, ref: { id }, appliedRevision: commit, isAppliedAsDeclared: Boolean(commit) };
}

function openGroups() {
  const [groups, commits] = [new ObjectGroups(), new AppliedCommits()];
  return (rows: readonly ReturnType<typeof rowOf>[], revision: string) => {
    commits.update({ objects: rows, revision });
    let askedCount = 0;
    function appliedAt(key: ObjectKey): string {
      askedCount += 1;
      return commits.get(key) ?? revision;
    }
    const use = { appliedAt, snapshotCommits: () => commits.snapshot(revision) };
    const manifests = rows.map(({ manifest }) => manifest);
    const { objects, texts } = groups.encode(manifests, use, keys);
    return { groups: objects.groups, texts, askedCount };
  };
}

test("a commit reads and encodes only the group that it changes, and its write none other", () => {
  const encode = openGroups();
  const rows = Array.from({ length: 3000 }, (_, index) => rowOf(index, "first"));
  const before = encode(rows, "second");
  const pending = rowOf(7, undefined, 1);
  const planned = encode(rows.with(7, pending), "third");
  const changed = planned.groups.filter((each) => !before.groups.includes(each));
  expect([before.groups.length, changed.length]).toEqual([4, 1]);
  const [group] = changed;
  expect(planned.askedCount).toBe(group.manifests.length);
  expect([...planned.texts]).toEqual([[group.id, encodeObjects(group)]]);

  const applied = rows.with(7, { ...pending, appliedRevision: "third", isAppliedAsDeclared: true });
  expect(encode(applied, "third")).toMatchObject({ askedCount: planned.askedCount });
  expect(encode(applied, "third")).toMatchObject({ askedCount: 0, texts: new Map() });
});

test("after any edits, writes and commits, the groups equal those of a first encoding", async () => {
  const commit = fc.constantFrom("a", "b", "c");
  const step = fc.record({
    kind: fc.constantFrom("edit", "write", "remove", "none"),
    index: fc.nat(280),
    appliedAt: fc.option(commit, { nil: undefined, freq: 3 }),
    // A large object splits its group.
    length: fc.constantFrom(0, 150_000),
    revision: commit,
  });
  const first = Array.from({ length: 300 }, (_, index) => rowOf(index, "first", 1_200));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 3, maxLength: 8 }), (steps) => {
      const encode = openGroups();
      let rows = first;
      for (const { kind, index, appliedAt, length, revision } of steps) {
        const { manifest } = rows[index];
        const edited = rowOf(Number(manifest.id.name.slice(1)) - 1000, appliedAt, length);
        if (kind === "remove") rows = rows.toSpliced(index, 1);
        if (kind === "edit") rows = rows.with(index, edited);
        if (kind === "write") rows = rows.with(index, { ...edited, manifest });
        const [ids, expected] = [encode, openGroups()].map((each) =>
          each(rows, revision).groups.map(({ id }) => id),
        );
        expect(ids).toEqual(expected);
      }
    }),
    { numRuns: 12 },
  );
});
