import { spawnSync } from "node:child_process";
import { utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { errorOf, filesOf, newFolder } from "../../../../test/support/embedded/embedded-store.ts";
import { lockFolder, processStartTime } from "../../../src/store/folder-lock.ts";

// The start time of this process. A lock file stores it as `birth`, to tell its holder from a later
// process with the same pid.
const PROCESS_START_TIME = processStartTime(process.pid) ?? "";

function folderWithLock(text: string, { ageSeconds = 0 }: { ageSeconds?: number } = {}): string {
  const folder = newFolder();
  const path = join(folder, "lock");
  writeFileSync(path, text);
  const modifiedAtSeconds = Date.now() / 1000 - ageSeconds;
  utimesSync(path, modifiedAtSeconds, modifiedAtSeconds);
  return folder;
}

function deadPid(): number {
  return spawnSync(process.execPath, ["-e", ""]).pid;
}

test("a folder stays locked until it is unlocked", () => {
  const folder = newFolder();
  const unlock = lockFolder(folder);
  expect(errorOf(() => lockFolder(folder))).toBe(
    `in-use: The embedded cluster's folder is in use by process ${String(process.pid)} (${folder}/lock): stop it, or change agent.workDir.`,
  );
  unlock();
  expect(filesOf(folder)).toBe("");
  // `lockFolder` returns the function that unlocks, so this locks and unlocks again.
  lockFolder(folder)();
});

test("the lock of a process that died is taken over", () => {
  const folder = folderWithLock(
    JSON.stringify({ pid: deadPid(), birth: PROCESS_START_TIME, token: "x" }),
  );
  const unlock = lockFolder(folder);
  expect(() => lockFolder(folder)).toThrow("in use");
  unlock();
  expect(filesOf(folder)).toBe("");
});

test("the lock of a dead process is taken over even if its pid was reused", () => {
  const folder = folderWithLock(
    JSON.stringify({ pid: process.pid, birth: "long ago", token: "x" }),
  );
  lockFolder(folder)();
  expect(filesOf(folder)).toBe("");
});

test("an incomplete lock is respected while it is new, and taken over once it is old", () => {
  expect(() => lockFolder(folderWithLock(""))).toThrow("in use by another process");
  lockFolder(folderWithLock("", { ageSeconds: 10 }))();
  lockFolder(folderWithLock('{"pid":', { ageSeconds: 10 }))();
  // A lock with a time far in the future is also taken over, because the clock must have been set back.
  lockFolder(folderWithLock("", { ageSeconds: -3600 }))();
});

test("a process that lost the lock does not remove that of the new holder", () => {
  const folder = newFolder();
  const unlock = lockFolder(folder);
  writeFileSync(join(folder, "lock"), "of another");
  unlock();
  expect(filesOf(folder)).toBe("lock");
});
