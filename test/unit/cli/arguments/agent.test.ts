import { expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";

test.each([
  ["sync --agent a", "does not apply to sync"],
  ["status --agent a --config b", "cannot be combined with --config"],
  ["status --agent a/b/c", 'invalid value "a/b/c"'],
  ["status --agent=", 'invalid value ""'],
])("`%s` is rejected: %s", (commandLine, what) => {
  expect(parseArguments(commandLine.split(" "), "0")).toMatchObject({ problems: [{ what }] });
});
