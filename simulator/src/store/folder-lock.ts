import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isJsonObject, numberAt, parseJson, textAt } from "../../../src/core/model/object/json.ts";
import { EmbeddedError } from "../base/embedded-error.ts";
import { notRegularFileError, readRegularFile, systemCode } from "./file-access.ts";

/**
 * The number of attempts to take the lock. An attempt fails if it finds a stale lock, or if another
 * process takes the lock first.
 */
const TRIES_MAX = 5;

/**
 * A lock file that is empty or incomplete counts as held for this long after its modification time,
 * because its writer may still be writing. After that, the writer is assumed to have been killed. A
 * modification time further than this in the future also counts as expired, because the clock may have
 * been set back.
 */
const INCOMPLETE_LOCK_MS_MAX = 5000;

const LOCK_BYTES_MAX = 64 * 1024;

/**
 * The process that holds a lock, as the lock file records it. `birth` is the process's start time, which
 * tells it from a later process with the same pid.
 */
interface Holder {
  readonly pid: number;
  readonly birth: string;
}

/**
 * Locks a folder for this process, and returns the function that unlocks it. The lock of a dead
 * process is taken over. Processes on other machines or in other containers are not detected.
 * @throws {EmbeddedError} `in-use`. File system errors are thrown unchanged.
 */
export function lockFolder(folder: string): () => void {
  const path = join(folder, "lock");
  const token = randomUUID();
  const lockText = JSON.stringify({
    pid: process.pid,
    birth: processStartTime(process.pid) ?? "",
    token,
  });
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    if (createLock(path, lockText)) return () => removeLock(path, lockText);
    removeLockUnlessHeld(path, token);
  }
  throw inUseError(path, undefined);
}

/** @returns `false` if a lock already exists. */
function createLock(path: string, text: string): boolean {
  try {
    const descriptor = openSync(path, "wx", 0o600);
    writeFileSync(descriptor, text);
    closeSync(descriptor);
    return true;
  } catch (error) {
    if (systemCode(error) === "EEXIST") return false;
    throw error;
  }
}

/**
 * Removes the lock of a dead process.
 * @throws {EmbeddedError} If the holder is still running.
 */
function removeLockUnlessHeld(path: string, token: string): void {
  const lock = readLock(path);
  if (lock === undefined) return;
  const holder = parseHolder(lock.text);
  const isHeld =
    holder === undefined
      ? Math.abs(Date.now() - lock.modifiedMs) < INCOMPLETE_LOCK_MS_MAX
      : processStartTime(holder.pid) === holder.birth;
  if (isHeld) throw inUseError(path, holder);
  removeStaleLock(path, { movedPath: `${path}.${token}`, text: lock.text });
}

/**
 * Removes a stale lock by renaming it first, and then checking its content. If another process had just
 * replaced the stale lock with its own, that lock is renamed back.
 */
function removeStaleLock(path: string, staleLock: { movedPath: string; text: string }): void {
  try {
    renameSync(path, staleLock.movedPath);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return;
    throw error;
  }
  if (readLock(staleLock.movedPath)?.text === staleLock.text) {
    rmSync(staleLock.movedPath, { force: true });
  } else renameSync(staleLock.movedPath, path);
}

/**
 * Reads the lock file, or returns `undefined` if there is none.
 * @throws {EmbeddedError} If the path is not a small regular file.
 */
function readLock(path: string): { text: string; modifiedMs: number } | undefined {
  const lock = readRegularFile(path, LOCK_BYTES_MAX);
  if (lock.kind === "unusable") throw notRegularFileError(path);
  if (lock.kind === "absent") return undefined;
  return { text: lock.bytes.toString("utf8"), modifiedMs: lock.modifiedMs };
}

function parseHolder(text: string): Holder | undefined {
  const value = parseJson(text);
  if (!isJsonObject(value)) return undefined;
  const pid = numberAt(value, "pid");
  const birth = textAt(value, "birth");
  return pid === undefined || birth === undefined ? undefined : { pid, birth };
}

function removeLock(path: string, text: string): void {
  if (readLock(path)?.text === text) rmSync(path, { force: true });
}

function inUseError(path: string, holder: Holder | undefined): EmbeddedError {
  const holderName = holder === undefined ? "another process" : `process ${String(holder.pid)}`;
  return new EmbeddedError(
    "in-use",
    `The embedded cluster's folder is in use by ${holderName} (${path}): stop it, or change agent.workDir.`,
  );
}

/** How long `ps` may take, in milliseconds. */
const PS_TIMEOUT_MS = 2000;

/**
 * The start time of a process, in a system-specific format, which distinguishes it from an earlier
 * one with the same pid. It is empty if the system does not provide one.
 * @returns `undefined` if no process with this pid is running.
 */
export function processStartTime(pid: number): string | undefined {
  if (!isAlive(pid)) return undefined;
  if (process.platform === "linux") return linuxStartTime(pid);
  return process.platform === "win32" ? "" : unixStartTime(pid);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM means that the process exists and belongs to another user.
    return error instanceof Error && "code" in error && error.code === "EPERM";
  }
}

/**
 * The boot id, and the process's start time in clock ticks since boot.
 * @see https://man7.org/linux/man-pages/man5/proc_pid_stat.5.html
 */
function linuxStartTime(pid: number): string | undefined {
  const stat = tryReadFile(`/proc/${String(pid)}/stat`);
  if (stat === undefined) return undefined;
  // Parse from the last `)`. The program name before it is in parentheses, and may itself contain spaces
  // and parentheses.
  const [state, ...fields] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  // `Z` is a zombie and `X` a dead process.
  if (state === "Z" || state === "X") return undefined;
  const bootId = tryReadFile("/proc/sys/kernel/random/boot_id") ?? "";
  // `fields` begins at field 4 of the file, so index 18 is field 22, `starttime`.
  return `${bootId.trim()} ${fields[18] ?? ""}`;
}

function tryReadFile(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // The process has exited, or the system hides it.
    return undefined;
  }
}

function unixStartTime(pid: number): string | undefined {
  try {
    const output = execFileSync("ps", ["-o", "lstart=", "-p", String(pid)], {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
      timeout: PS_TIMEOUT_MS,
    });
    return output.trim();
  } catch {
    // The process has exited, or `ps` is missing or timed out.
    return isAlive(pid) ? "" : undefined;
  }
}
