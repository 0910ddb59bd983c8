import { assert, expect, onTestFinished, test, vi } from "vitest";
import { selectSource } from "../../../../../src/agent/source/render/files.ts";
import { openSourceCache } from "../../../../../src/agent/source/render/source-cache.ts";
import { parseConfig } from "../../../../../src/core/config/parsing/parser.ts";
import { FakeSource } from "../../../../support/agent/fake-source.ts";

async function select(source: FakeSource, files: Record<string, string>) {
  const cache = openSourceCache();
  const config = { name: "shop", source: { url: "repository" } };
  const cluster = { name: "test", connect: "kubeconfig" };
  const parsed = parseConfig(JSON.stringify({ cluster, stacks: [config] }), "test.yaml");
  assert(parsed.ok);
  const [{ helm }] = parsed.value.config.stacks;
  const settings = { path: ".", reportsPath: "reports", defaultNamespace: "shop", helm };
  const options = { ...settings, source, cache, renderers: [] };
  return { cache, selection: await selectSource(source.commit(files), options) };
}

function textFiles(count: number, textOf: (index: number) => string): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`notes/${index}.txt`, textOf(index)]),
  );
}

test("other work gets a turn after every 500 files that are no manifests", async () => {
  const source = new FakeSource();
  const readsByTurn = [0];
  let turn = setImmediate(function countTurn() {
    readsByTurn.push(0);
    turn = setImmediate(countTurn);
  });
  onTestFinished(() => clearImmediate(turn));
  vi.spyOn(source, "readBytes").mockImplementation(async () => {
    readsByTurn[readsByTurn.length - 1] += 1;
    return Buffer.from("text");
  });
  await select(source, textFiles(2_000, String));
  expect(readsByTurn.filter((count) => count > 0)).toEqual([500, 500, 500, 500]);
});

test("copies of a file share one cache entry, and each is reported by its own path", async () => {
  const files = {
    ...textFiles(100, () => "apiVersion: v1\nkind: Pod"),
    "a.cue": "text",
    "z.txt": "text",
  };
  const { cache, selection } = await select(new FakeSource(), files);
  expect(cache.inspectedFiles.size).toBe(3);
  expect(selection.unread.map(({ where }) => where).toSorted()).toEqual(
    Object.keys(files).slice(0, -1).toSorted(),
  );
});
