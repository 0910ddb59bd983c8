import { expect, test } from "vitest";
import { fastForward } from "../../../../../src/core/state/records/rollout-history.ts";
import { rolloutRecords } from "../../../../support/rollout/records.ts";

const [THIRD, SECOND, FIRST] = rolloutRecords(3);
const EMPTY = "empty";

function removal(record) {
  return { ...record, content: EMPTY, start: "2030-01-01T00:00:00.000Z" };
}

const PARENT = { ...SECOND, content: EMPTY, declarations: "children" };

test.each([
  ["continues it", [FIRST], [SECOND, FIRST], [SECOND, FIRST]],
  ["continues it, and was then removed", [FIRST], [removal(THIRD), SECOND, FIRST], [SECOND, FIRST]],
  ["continues it after its removal", [removal(SECOND), FIRST], [SECOND, FIRST], [SECOND, FIRST]],
  ["continues it with children alone", [FIRST], [PARENT, FIRST], [PARENT, FIRST]],
  ["was only removed", [FIRST], [removal(SECOND), FIRST], undefined],
  ["is behind", [SECOND, FIRST], [FIRST], undefined],
  ["has another history", [{ ...FIRST, start: THIRD.start }], [SECOND, FIRST], undefined],
])("a history takes its former name's, or not, if that %s", (_title, own, former, expected) => {
  expect(fastForward(own, former, EMPTY)).toEqual(expected);
});
