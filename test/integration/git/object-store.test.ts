import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ObjectStore } from "../../../src/adapters/git/store/object-store.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";

/** Opens a store of two packs with delta chains, whose objects are at the same offsets. */
async function openPacks() {
  const folder = await makeRepository(await mkdtemp(join(tmpdir(), "lockstep-packs-")));
  onTestFinished(async () => rm(folder, { recursive: true }));
  const texts = new Map<string, string>();
  for (const pack of ["a", "b"]) {
    const files = Array.from({ length: 120 }, (_, index) => [
      `${pack}-${index}`,
      `${"a line that all files share\n".repeat(40)}${pack}-${index}\n`,
    ]);
    await commitFiles(folder, { files: Object.fromEntries(files) });
    for (const [name, text] of files) texts.set(name, text);
  }
  const listing = await git(folder, ["ls-tree", "--format=%(objectname) %(path)", "main"]);
  const blobs = listing
    .trim()
    .split("\n")
    .map((line) => line.split(" "))
    .map(([oid, name]) => ({ oid, text: texts.get(name) }));
  return { store: new ObjectStore(folder), blobs };
}

test("files that are stored as deltas are read whole", async () => {
  const { store, blobs } = await openPacks();
  const actualTexts: string[] = [];
  for (const { oid } of blobs) {
    actualTexts.push(Buffer.from(await store.read(oid, "blob")).toString());
  }
  expect(actualTexts).toEqual(blobs.map(({ text }) => text));
});

test("an unpacked object is cached", async () => {
  const { store, blobs } = await openPacks();
  const [{ oid }] = blobs;
  // The first read opens the pack, and the second fills the cache.
  await store.read(oid, "blob");
  await store.read(oid, "blob");
  expect(await store.read(oid, "blob")).toBe(await store.read(oid, "blob"));
});
