import { expect, test } from "vitest";
import {
  escapeForgeCommands,
  markdownCode,
} from "../../../../../src/core/report/messages/markdown.ts";

// A forge command is text that a Git host acts on, such as `[skip ci]` or `Closes #12`.
test.each([
  ["x [skip ci]", "x \\u005bskip ci]"],
  ["[CI-SKIP][no ci][skip actions]", "\\u005bCI-SKIP]\\u005bno ci]\\u005bskip actions]"],
  ["[name=web] [0] [skip]", "[name=web] [0] [skip]"],
  ["Closes #12", "Closes\\u0020#12"],
  [
    "fixed: team/shop#3 and resolves issue #4",
    "fixed:\\u0020team/shop#3 and resolves\\u0020issue #4",
  ],
  ["Implements ABC-7", "Implements\\u0020ABC-7"],
  ["close https://forge.example/i/1", "close\\u0020https://forge.example/i/1"],
  ["close the door, #12, fix it", "close the door, #12, fix it"],
])("%j is escaped as %j", (text, expected) => {
  expect(escapeForgeCommands(text)).toBe(expected);
});

test("commands are escaped in code spans too", () => {
  expect(markdownCode("Fixes #1 [skip ci]")).toBe("`Fixes\\u0020#1 \\u005bskip ci]`");
});

test("a long text of incomplete commands is unchanged", () => {
  const text = "closes ".repeat(200_000) + "[no ".repeat(200_000);
  expect(escapeForgeCommands(text)).toBe(text);
});
