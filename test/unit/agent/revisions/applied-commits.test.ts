import { expect, test } from "vitest";
import { AppliedCommits } from "../../../../src/agent/revisions/applied-commits.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

function applied(name: string, appliedRevision: string) {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name };
  return { ref: { id }, appliedRevision, isAppliedAsDeclared: true };
}

test("follows a large plan in which objects are rewritten, held, added and removed", () => {
  const commits = new AppliedCommits();
  const first = Array.from({ length: 600 }, (_, index) => applied(`a${index}`, "old"));
  commits.update({ objects: first, revision: "new" });
  const held = { ...first[299], isAppliedAsDeclared: undefined };
  const objects = first.with(299, held).with(300, applied("a300", "new")).slice(0, -1);
  commits.update({ objects: objects.toSpliced(1, 0, applied("b", "new")), revision: "new" });
  const names = ["b", "a255", "a299", "a300", "a599"];
  expect(names.map((name) => commits.get(keyFrom(`ConfigMap/shop/${name}`)))).toEqual([
    "new",
    "old",
    undefined,
    "new",
    undefined,
  ]);
});

test("counts no change for an object that is first applied at the plan's own commit", () => {
  const commits = new AppliedCommits();
  const counts = ["new", "new", "old"].map((commit) => {
    commits.update({ objects: [applied("a", commit)], revision: "new" });
    return commits.changeCount;
  });
  expect(counts).toEqual([0, 0, 1]);
});
