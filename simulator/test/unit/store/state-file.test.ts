import { execFileSync } from "node:child_process";
import {
  chmodSync,
  mkdirSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  CONFIG_MAPS,
  errorOf,
  filesOf,
  folderWith,
  locationOf,
  newFolder,
  openTestStore,
  put,
  readState,
  stateFile,
  summarizeList,
} from "../../../../test/support/embedded/embedded-store.ts";
import {
  encodeStateLine,
  type ParsedState,
  parseState as readStateOf,
} from "../../../src/store/state-format.ts";

/**
 * The state file after three changes, and the offset at which each line ends. The first line is the
 * header, and each change adds one line.
 */
function stateFileAfterThreeChanges(): { bytes: Buffer; lineEnds: readonly number[] } {
  const folder = newFolder();
  const store = openTestStore({ folder });
  const lineEnds = [readState(folder).length];
  put(store, "a/x", "1");
  lineEnds.push(readState(folder).length);
  put(store, "a/y", "ü");
  lineEnds.push(readState(folder).length);
  store.remove(locationOf("a/x"));
  lineEnds.push(readState(folder).length);
  store.close();
  return { bytes: readState(folder), lineEnds };
}

function readStateBytes(bytes: Buffer): ParsedState {
  return readStateOf(bytes, "/state.jsonl");
}

/**
 * Opens a store in the folder, and summarizes its revision, objects and repairs. It then writes an
 * object and opens the store once more, to check that the file is still usable.
 */
function reopen(folder: string): string {
  const messages: string[] = [];
  const store = openTestStore({ folder, report: (message) => messages.push(message) });
  const summary = `${String(store.revision)}: ${summarizeList(store.list(CONFIG_MAPS))}`;
  put(store, "a/z", "new");
  store.close();
  const reopened = openTestStore({ folder, report: (message) => messages.push(message) });
  expect(reopened.revision).toBe(store.revision);
  reopened.close();
  return messages.length === 0 ? summary : `${summary} (${messages.join(" ").replace(folder, "")})`;
}

/** The store after 0 to 3 changes, as `revision: namespace/name=data@resourceVersion …`. */
const STATES = ["1: ", "2: a/x=1@2", "3: a/x=1@2 a/y=ü@3", "4: a/y=ü@3"];

/**
 * Sample offsets at which to cut or corrupt a line: both ends, the checksum and the JSON. A line is
 * eight hex digits of checksum, a space, the JSON and a line break.
 */
function sampleOffsets(from: number, to: number): readonly number[] {
  const middle = Math.floor((from + to) / 2);
  return [from, from + 4, from + 8, from + 9, from + 10, middle, to - 2, to - 1];
}

function truncationMessage(sizeBytes: number): string {
  return ` (Truncated ${String(sizeBytes)} bytes from the end of /state.jsonl: the embedded cluster's last write was interrupted before it was acknowledged.)`;
}

function damagedAt(bytes: Buffer, offset: number): Buffer {
  const damaged = Buffer.from(bytes);
  damaged[offset] = (damaged[offset] ?? 0) ^ 1;
  return damaged;
}

test("a file truncated anywhere after its header is read up to the interrupted write", () => {
  const { bytes, lineEnds } = stateFileAfterThreeChanges();
  for (let length = lineEnds[0] ?? 0; length <= bytes.length; length += 1) {
    const completeChanges = lineEnds.findLastIndex((end) => end <= length);
    const { revision, changes, intactBytes } = readStateBytes(bytes.subarray(0, length));
    expect([revision, changes.length, intactBytes]).toEqual([
      completeChanges + 1,
      completeChanges,
      lineEnds[completeChanges],
    ]);
  }
});

test("a store opened on a truncated file has the state before the interrupted write", () => {
  const { bytes, lineEnds } = stateFileAfterThreeChanges();
  for (const [completeChanges, start] of lineEnds.entries()) {
    const end = lineEnds[completeChanges + 1];
    for (const length of end === undefined ? [start] : sampleOffsets(start, end)) {
      const truncatedBytes = length - start;
      expect(reopen(folderWith(bytes.subarray(0, length)))).toBe(
        `${STATES[completeChanges] ?? ""}${truncatedBytes === 0 ? "" : truncationMessage(truncatedBytes)}`,
      );
    }
  }
});

test("a last line with any corrupt byte is dropped and truncated on disk", () => {
  const { bytes, lineEnds } = stateFileAfterThreeChanges();
  const start = lineEnds[2] ?? 0;
  for (let offset = start; offset < bytes.length; offset += 1) {
    const { revision, intactBytes } = readStateBytes(damagedAt(bytes, offset));
    expect([revision, intactBytes]).toEqual([3, start]);
  }
  for (const offset of sampleOffsets(start, bytes.length)) {
    expect(reopen(folderWith(damagedAt(bytes, offset)))).toContain("3: a/x=1@2 a/y=ü@3 (Truncated");
  }
});

test("all corrupt lines at the end are dropped", () => {
  const { bytes, lineEnds } = stateFileAfterThreeChanges();
  const [, first = 0, second = 0] = lineEnds;
  const { revision, intactBytes } = readStateBytes(damagedAt(damagedAt(bytes, first), second));
  expect([revision, intactBytes]).toEqual([2, first]);
});

test("trailing zero bytes, as after a power cut, are truncated once", () => {
  const { bytes } = stateFileAfterThreeChanges();
  expect(reopen(folderWith(Buffer.concat([bytes, Buffer.alloc(500)])))).toBe(
    `4: a/y=ü@3${truncationMessage(500)}`,
  );
});

const DAMAGED_STATE_ERROR =
  /^state-damaged: .* state file .*state\.jsonl is corrupt at byte \d+: remove it to start/;

test("corruption in the middle is an error that names the file and the next step", () => {
  const { bytes, lineEnds } = stateFileAfterThreeChanges();
  // Stop before the line break that precedes the last line. Corrupting it would merge two lines into one
  // corrupt last line, which is dropped instead of being an error.
  const end = (lineEnds[2] ?? 0) - 1;
  for (let offset = 0; offset < end; offset += 1) {
    expect(errorOf(() => readStateBytes(damagedAt(bytes, offset)))).toMatch(DAMAGED_STATE_ERROR);
  }
  for (const offset of sampleOffsets(0, end)) {
    const folder = folderWith(damagedAt(bytes, offset));
    expect(errorOf(() => openTestStore({ folder }))).toMatch(DAMAGED_STATE_ERROR);
    expect(filesOf(folder)).toBe("state.jsonl");
  }
});

test("a missing line in the middle is corruption", () => {
  const { bytes, lineEnds } = stateFileAfterThreeChanges();
  const withoutMiddleLine = Buffer.concat([
    bytes.subarray(0, lineEnds[1]),
    bytes.subarray(lineEnds[2]),
  ]);
  expect(() => reopen(folderWith(withoutMiddleLine))).toThrow("is corrupt at byte");
});

test.each([
  ["empty", "", "state-damaged"],
  ["plain text", "hello\n", "state-damaged"],
  [
    "of a later version",
    encodeStateLine({ format: "lockstep-embedded-state", version: 2, more: true }),
    "state-newer",
  ],
  [
    "of an earlier version",
    encodeStateLine({ format: "lockstep-embedded-state", version: 0 }),
    "state-older",
  ],
  ["of another program", encodeStateLine({ format: "x", version: 1 }), "state-damaged"],
  [
    "truncated in its snapshot",
    encodeStateLine({ format: "lockstep-embedded-state", version: 1, revision: 5, objects: 1 }),
    "state-damaged",
  ],
])("a state file that is %s is rejected: %s", (...[, bytes, code]) => {
  const error = errorOf(() => reopen(folderWith(bytes)));
  expect(error.split(":")[0]).toBe(code);
  expect(error).toContain("remove it to start with an empty cluster");
});

test("the file is compacted when the log outgrows the snapshot", () => {
  const folder = newFolder();
  const store = openTestStore({ folder, logBytesMin: 2000 });
  put(store, "a/y", "kept");
  for (let count = 0; count < 200; count += 1) put(store, "a/x", String(count));
  expect(readState(folder).length).toBeLessThan(3000);
  expect(summarizeList(store.list(CONFIG_MAPS))).toBe("a/x=199@202 a/y=kept@2");
  store.close();
  expect(filesOf(folder)).toBe("state.jsonl");
  expect(reopen(folder)).toBe("202: a/x=199@202 a/y=kept@2");
});

test("a partial snapshot left by a crash is harmless", () => {
  const { bytes } = stateFileAfterThreeChanges();
  const folder = folderWith(bytes);
  writeFileSync(`${stateFile(folder)}.new`, "half a snap");
  const store = openTestStore({ folder, logBytesMin: 10 });
  put(store, "a/z");
  put(store, "a/z");
  store.close();
  expect(filesOf(folder)).toBe("state.jsonl");
});

test("only the owner can read the state, which holds Secrets", () => {
  const folder = join(newFolder(), "deep", "er");
  openTestStore({ folder }).close();
  expect((statSync(folder).mode & 0o777).toString(8)).toBe("700");
  expect((statSync(stateFile(folder)).mode & 0o777).toString(8)).toBe("600");
});

test.each([
  ["a file", "state"],
  ["below a file", "state/embedded"],
  ["a link to itself", "loop"],
  ["named with too many characters", "x".repeat(300)],
])("a folder that is %s is rejected", (_, path) => {
  const parent = newFolder();
  writeFileSync(join(parent, "state"), "");
  symlinkSync(join(parent, "loop"), join(parent, "loop"));
  const folder = join(parent, path);
  expect(errorOf(() => openTestStore({ folder }))).toContain(
    `folder-not-writable: The embedded cluster cannot write into its folder ${folder} (`,
  );
});

// Skipped for root, which can write into any folder.
test.skipIf(process.getuid?.() === 0)("a folder without write permission is rejected", () => {
  const folder = newFolder();
  chmodSync(folder, 0o500);
  expect(errorOf(() => openTestStore({ folder }))).toContain("folder-not-writable: ");
});

test("a limited number of writes succeed while compaction fails", () => {
  const folder = newFolder();
  const store = openTestStore({ folder, logBytesMin: 1000 });
  put(store, "a/x", "1");
  // A non-empty folder at the temporary path makes compaction fail.
  mkdirSync(join(`${stateFile(folder)}.new`, "in the way"), { recursive: true });
  // Writes are rejected once the log reaches a small multiple of `logBytesMin`.
  let writes = 0;
  const error = errorOf(() => {
    for (; writes < 1000; writes += 1) put(store, "a/x", String(writes));
  });
  expect(error).toMatch(/^500: the change was not made, because the state file .* \(E[A-Z_]+\)$/);
  expect(writes).toBeGreaterThan(15);
  expect(writes).toBeLessThan(50);
  rmSync(`${stateFile(folder)}.new`, { recursive: true });
  put(store, "a/x", "again");
  store.close();
  expect(readState(folder).length).toBeLessThan(1000);
});

/**
 * Creates a named pipe with `mkfifo`, because Node cannot. The empty environment has no PATH, so
 * `mkfifo` is looked up in the system's default folders.
 */
function makePipe(path: string): void {
  execFileSync("mkfifo", [path], { env: {} });
}

test.each([
  ["a pipe", makePipe],
  ["a folder", (path: string) => mkdirSync(path)],
  [
    "a 3 GiB file",
    (path: string) => {
      writeFileSync(path, "");
      truncateSync(path, 3 * 2 ** 30);
    },
  ],
])("%s in place of the state file is rejected without blocking", (_, createAt) => {
  const folder = newFolder();
  mkdirSync(folder, { recursive: true });
  createAt(stateFile(folder));
  expect(errorOf(() => openTestStore({ folder }))).toMatch(
    /^state-damaged: .*state\.jsonl is not a regular file of at most 1024 MiB: remove it/,
  );
  // Opening the store again succeeds only if the failed attempt released the lock.
  rmSync(stateFile(folder), { recursive: true });
  openTestStore({ folder }).close();
});

test("a pipe in place of the lock is rejected without blocking", () => {
  const folder = newFolder();
  mkdirSync(folder, { recursive: true });
  makePipe(join(folder, "lock"));
  expect(errorOf(() => openTestStore({ folder }))).toMatch(
    /^folder-not-writable: .*lock, which is not a regular file .*: remove it/,
  );
});
