import { expect, test } from "vitest";
import { listReverts } from "../../../../src/core/changes/reverts.ts";

/** Each commit has the objects `a` and `b`. The digit of an object is its version. */
function logOf(commits: readonly string[]) {
  const changes = commits.map((content, index) => {
    const objects = ["a", "b"].flatMap((id, place) => {
      const [before, after] = [commits[index - 1], content].map((it) => it?.split(" ")[place]);
      const version = before?.[0] !== after[0] && { before: before?.[0], after: after[0] };
      return before === after ? [] : { id, before, after, ...(version && { version }) };
    });
    return { commit: `c${index}`, content, ...(index > 0 && { objects }) };
  });
  return { changes: changes.toReversed() };
}

test.each([
  ["further changes", ["1x 1x", "2x 1x", "3x 1y"], []],
  ["a revert", ["1x 1x", "1y 1x", "1x 1x"], ["c2 undoes c1"]],
  ["a revert of two commits", ["1x 1x", "1y 1x", "1z 1x", "1x 1x"], ["c3 undoes c1,c2"]],
  ["a setting that returns after a release", ["1x 1x", "1y 1x", "1y 2x", "1x 2x"], []],
  ["a return to the version alone", ["1x 1x", "2y 1x", "1y 1x"], ["c2 undoes c1"]],
  ["a partial revert without a version", ["1x 1x", "1y 1y", "1x 1y"], []],
])("the reverts in a log with %s", (_, commits, expected) => {
  const found = listReverts(logOf(commits)).map(
    ({ revert, undone }) => `${revert.commit} undoes ${undone.map(({ commit }) => commit).join()}`,
  );
  expect(found).toEqual(expected);
});
