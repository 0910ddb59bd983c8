import { chmodSync, mkdirSync, readdirSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { prepareCompileCache } from "../../../../src/adapters/runtime/compile-cache.ts";
import { folderWith } from "../../../support/stack/render-stack.ts";

const USER = process.geteuid?.() ?? 0;

test.each([
  ["HOME", ".cache/lockstep"],
  ["XDG_CACHE_HOME", "lockstep"],
])("with %s, the cache is in a private folder %s", async (name, path) => {
  const base = realpathSync(await folderWith({}));
  expect(prepareCompileCache({ HOME: "/nonexistent", [name]: base }, USER)).toBe(join(base, path));
  expect(statSync(join(base, path)).mode & 0o777).toBe(0o700);
});

test.each([
  [".cache/lockstep", "1777"],
  [".cache/lockstep", "770"],
  [".cache", "777"],
  [".", "775"],
])("there is no cache if %s has the mode %s", async (path, mode) => {
  const home = await folderWith({});
  mkdirSync(join(home, ".cache/lockstep"), { recursive: true, mode: 0o700 });
  chmodSync(join(home, path), mode);
  expect(prepareCompileCache({ HOME: home }, USER)).toBeUndefined();
});

test("nothing is created in the home folder of another user", async () => {
  const home = await folderWith({});
  expect(prepareCompileCache({ HOME: home }, USER + 1)).toBeUndefined();
  expect(readdirSync(home)).toEqual([]);
});

test("there is no cache without a home folder, or if its folder cannot be made", async () => {
  expect(prepareCompileCache({}, USER)).toBeUndefined();
  expect(prepareCompileCache({ HOME: await folderWith({ ".cache": "" }) }, USER)).toBeUndefined();
});
