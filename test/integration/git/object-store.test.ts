import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { DamagedStoreError } from "../../../src/adapters/git/store/errors.ts";
import { ObjectStore } from "../../../src/adapters/git/store/object-store.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import { ENVIRONMENT } from "../../support/real/environment.ts";

/** Opens a store of two packs with delta chains, whose objects are at the same offsets. */
async function openPacks(searchPath: string) {
  const folder = await makeRepository(await mkdtemp(join(tmpdir(), "lockstep-packs-")));
  const store = new ObjectStore(folder, { searchPath });
  onTestFinished(async () => {
    store.closePacks();
    await rm(folder, { recursive: true });
  });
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
  return { folder, store, blobs };
}

test.each([
  ["git", ENVIRONMENT.path],
  ["isomorphic-git, where git is not installed", ""],
])("files that are stored as deltas are read whole by %s", async (_, searchPath) => {
  const { store, blobs } = await openPacks(searchPath);
  const texts = blobs.map(async ({ oid }) => Buffer.from(await store.read(oid, "blob")).toString());
  expect(await Promise.all(texts)).toEqual(blobs.map(({ text }) => text));
  expect(await store.find("1".repeat(40))).toBeUndefined();
  expect(await store.find("main")).toBeUndefined();
});

test("a file over the limit fails alone, and the reads behind it succeed", async () => {
  const { folder, store, blobs } = await openPacks(ENVIRONMENT.path);
  await git(folder, ["config", "fastimport.unpackLimit", "0"]);
  await git(folder, ["config", "pack.compression", "1"]);
  await commitFiles(folder, { files: { huge: Buffer.alloc(128 * 2 ** 20 + 1) } });
  const huge = (await git(folder, ["rev-parse", "main:huge"])).trim();
  const results = await Promise.allSettled(
    [huge, blobs[0].oid].map(async (oid) => store.find(oid)),
  );
  expect(results).toMatchObject([{ reason: { code: "too-large" } }, { value: { type: "blob" } }]);
});

test.each([ENVIRONMENT.path, ""])(
  "a loose object that is cut off is damage (%#)",
  async (searchPath) => {
    const folder = await makeRepository(await mkdtemp(join(tmpdir(), "lockstep-loose-")));
    onTestFinished(async () => rm(folder, { recursive: true }));
    const store = new ObjectStore(folder, { searchPath });
    await commitFiles(folder, { files: { a: "one" } });
    const oid = (await git(folder, ["rev-parse", "main:a"])).trim();
    expect(Buffer.from(await store.read(oid, "blob")).toString()).toBe("one");
    const path = join(folder, "objects", oid.slice(0, 2), oid.slice(2));
    const bytes = await readFile(path);
    await rm(path);
    await writeFile(path, bytes.subarray(0, 8));
    await expect(store.read(oid, "blob")).rejects.toThrow(DamagedStoreError);
  },
);
