import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readCanonical } from "../../../src/adapters/render/kustomize/canonical.ts";
import { parseFile } from "../../../src/core/manifests/parsing/file.ts";
import { RenderError } from "../../../src/core/manifests/render/error.ts";
import { ORDINARY_LENGTH_MAX, parseFileAsync } from "../../../src/workers/parsing.ts";
import { INLINE_LENGTH_MAX, offload } from "../../../src/workers/pool.ts";

const SRC = join(import.meta.dirname, "../../../src");
const HEAD = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n";

function unlisted(): string {
  return "here";
}

test("short work runs on the calling thread, and longer work in a worker", async () => {
  await expect(offload(INLINE_LENGTH_MAX, unlisted)).resolves.toBe("here");
  await expect(offload(INLINE_LENGTH_MAX + 1, unlisted)).rejects.toThrow("is not listed");
});

test("a RenderError of a worker keeps its class and its place", async () => {
  const error = await offload(Infinity, readCanonical, "a.yaml", "a: [").catch((each) => each);
  expect(error).toBeInstanceOf(RenderError);
  expect(error.problem.where).toBe("a.yaml:1");
});

test.each([
  ["a large file", `${HEAD}data:\n  a: ${"b".repeat(ORDINARY_LENGTH_MAX)}\n`, undefined],
  [
    "a medium file with an anchor",
    `${HEAD}data:\n  a: &a ${"b".repeat(INLINE_LENGTH_MAX)}\n`,
    undefined,
  ],
  [
    "a file that variables make large",
    `${HEAD}data:\n  a: \${A}\${A}\n`,
    { values: { A: "b".repeat(INLINE_LENGTH_MAX / 2) }, secretNames: [] },
  ],
])("the event loop goes on while %s is parsed", async (_, text, variables) => {
  const file = { path: "a.yaml", text };
  const parsing = parseFileAsync(file, variables);
  // A tick comes after all promises that need no event.
  const tick = Promise.resolve().then(
    async () => new Promise((resolve) => process.nextTick(resolve)),
  );
  expect(await Promise.race([parsing, tick])).toBeUndefined();
  expect(await parsing).toEqual(parseFile(file, variables));
});

test("ordinary YAML of medium length starts no thread, and keeps its lines", async () => {
  const file = {
    path: "a.yaml",
    text: `${HEAD}data:\n  a: ${"b".repeat(INLINE_LENGTH_MAX)}\n---\n${HEAD}`,
  };
  expect(await Promise.race([parseFileAsync(file), Promise.resolve("not yet")])).toEqual(
    parseFile(file),
  );
});

test("the worker lists exactly the functions that are offloaded", () => {
  const offloaded = readdirSync(SRC, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts"))
    .flatMap((path) => [
      ...readFileSync(join(SRC, path), "utf8").matchAll(/\boffload\(.+?,\s+(\w+)[,<]/gs),
    ])
    .map(([, name]) => name);
  const listed = /TASKS.*?= \[(.*?)\]/s.exec(readFileSync(join(SRC, "worker.ts"), "utf8"));
  expect(new Set(listed?.[1]?.match(/\w+/g))).toEqual(new Set(offloaded));
});
