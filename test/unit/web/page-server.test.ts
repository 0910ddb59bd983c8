import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { expect, test } from "vitest";
import { PAGE_SCRIPTS } from "../../../src/web/assets.ts";
import { isAllowedHost } from "../../../src/web/page-server.ts";

const SRC = join(import.meta.dirname, "../../../src");
const IMPORT_PATTERN = /^import (?!type )[^;]*?"([^"]+)";/gm;

/** The module and its transitive run-time imports, relative to `src`. */
function modulesFrom(path: string, visited: string[] = []): string[] {
  if (visited.includes(path)) return visited;
  const imports = [...readFileSync(join(SRC, path), "utf8").matchAll(IMPORT_PATTERN)].map(
    ([, importPath = ""]) => importPath,
  );
  let modulePaths = [...visited, path];
  for (const importPath of imports) {
    modulePaths = modulesFrom(relative(SRC, join(SRC, dirname(path), importPath)), modulePaths);
  }
  return modulePaths;
}

const modules = modulesFrom("web/page/page.ts");

test("exactly the modules that the page's script imports are served", () => {
  expect([...PAGE_SCRIPTS].toSorted()).toEqual(
    modules.map((path) => path.replace(/\.ts$/, ".js")).toSorted(),
  );
});

test("the page's script imports from core and web alone", () => {
  expect(modules.filter((path) => !/^(?:core|web)\//.test(path))).toEqual([]);
});

test.each([
  ["10.0.0.7:8080", "0.0.0.0", true],
  ["[fd00::1]:8080", "::", true],
  ["evil.example", "0.0.0.0", false],
  ["10.0.0.7", "10.0.0.8", false],
  ["10.0.0.8", "10.0.0.8", true],
  ["lockstep.example", "Lockstep.example", true],
  ["[fd00::1]", "fd00::1", true],
])("a server accepts the Host header %s when it listens on %s: %s", (header, host, isAllowed) => {
  expect(isAllowedHost(header, { host, port: 8080 })).toBe(isAllowed);
});
