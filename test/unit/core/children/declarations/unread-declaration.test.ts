import { expect, test } from "vitest";
import {
  mayBeDeclaredIn,
  scanUnreadDeclaration,
} from "../../../../../src/core/children/declarations/declarations.ts";

const CHILD = { name: "web", file: "web.yaml" };

function scan(length: number) {
  return scanUnreadDeclaration("a.yaml", "path: ./apps/db/".padEnd(length), ["apps/d", "apps/db"]);
}

test("an unreadable file of 1 MiB may declare only the children that it mentions", () => {
  expect(mayBeDeclaredIn([scan(2 ** 20)], CHILD)).toBe(false);
});

test("a longer one may declare any child, and only the folders in it are collected", () => {
  const unread = scan(2 ** 20 + 1);
  expect(mayBeDeclaredIn([unread], CHILD)).toBe(true);
  expect(unread.words.size).toBe(0);
  expect([...unread.paths]).toEqual(["apps/db"]);
});
