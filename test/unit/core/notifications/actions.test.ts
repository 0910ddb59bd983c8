import { expect, test } from "vitest";
import { findActionChanges } from "../../../../src/core/notifications/interventions.ts";
import { stackStatus } from "../../../support/documents/status-builder.ts";

const actions = ["confirm", "suspend", "resume", "sync"].map((verb, index) => ({
  verb,
  user: "ada",
  reason: "why",
  at: `2030-01-0${4 - index}T00:00:00.000Z`,
}));

test.each([
  [undefined, ["sync", "resume", "confirm"]],
  [actions[3].at, ["resume", "confirm"]],
  [actions[0].at, []],
])("after the action at %s, the messages are %j", (seenAt, verbs) => {
  expect(findActionChanges(seenAt, stackStatus({ actions }))).toEqual(
    verbs.map((verb) => ({
      event: "action",
      summary: `a user asked to ${verb}`,
      details: ["by ada: why"],
    })),
  );
});
