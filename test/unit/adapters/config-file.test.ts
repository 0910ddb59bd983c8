import { chmod, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { CONFIG_FILES, watchConfigFile } from "../../../src/adapters/files/config-file.ts";
import { git } from "../../support/git/git-repository.ts";
import { eventually } from "../../support/runner/eventually.ts";

const POLL_MS = 5;

let folder = "";
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "lockstep-watch-"));
});
afterAll(async () => rm(folder, { recursive: true }));

interface ReloadCounts {
  readonly calls: () => number;
  /** The highest number of concurrent calls. */
  readonly maxConcurrentCalls: () => number;
}

/** Watches a file. `reloadResults` are the results of the first reloads; later reloads succeed. */
function watch(name: string, reloadResults: readonly boolean[] = []): ReloadCounts {
  let [calls, runningCalls, maxConcurrentCalls] = [0, 0, 0];
  const stop = watchConfigFile(
    join(folder, name),
    async () => {
      runningCalls += 1;
      maxConcurrentCalls = Math.max(maxConcurrentCalls, runningCalls);
      await delay(2 * POLL_MS);
      runningCalls -= 1;
      calls += 1;
      return reloadResults[calls - 1] ?? true;
    },
    POLL_MS,
  );
  onTestFinished(stop);
  return { calls: () => calls, maxConcurrentCalls: () => maxConcurrentCalls };
}

test("loads a file on the first poll, and not again while it is unchanged", async () => {
  await writeFile(join(folder, "a"), "1");
  const reloads = watch("a");
  await eventually("the file is reloaded", () => reloads.calls() === 1);
  await delay(10 * POLL_MS);
  expect(reloads.calls()).toBe(1);
});

test("reloads after each change, one reload at a time", async () => {
  await writeFile(join(folder, "b"), "1");
  const reloads = watch("b");
  for (const text of ["12", "123", "1234"]) {
    const before = reloads.calls();
    await writeFile(join(folder, "b"), text);
    await eventually("the file is reloaded", () => reloads.calls() > before);
  }
  expect(reloads.maxConcurrentCalls()).toBe(1);
});

test("retries a failed reload on each poll", async () => {
  await writeFile(join(folder, "c"), "1");
  const reloads = watch("c", [false, false]);
  await eventually("the file is reloaded", () => reloads.calls() === 3);
  await delay(10 * POLL_MS);
  expect(reloads.calls()).toBe(3);
});

test("retries a missing file, and loads it once it exists", async () => {
  const path = join(folder, "d");
  const texts: (string | undefined)[] = [];
  async function reload(): Promise<boolean> {
    texts.push(await readFile(path, "utf8").catch(() => undefined));
    return texts.at(-1) !== undefined;
  }
  onTestFinished(watchConfigFile(path, reload, POLL_MS));
  await eventually("the missing file is retried", () => texts.length >= 2);
  await writeFile(path, "1");
  await eventually("the file is loaded", () => texts.includes("1"));
  expect(texts.slice(0, 2)).toEqual([undefined, undefined]);
});

test("a private file is readable only by its user, is ignored by Git, and is replaced only on request", async () => {
  const checkout = await mkdtemp(join(folder, "checkout-"));
  await git(checkout, ["init", "--quiet"]);
  const path = join(checkout, "private/values.json");
  expect(await CONFIG_FILES.createPrivateFile(path, "1", false)).toEqual([]);
  expect(await git(checkout, ["status", "--porcelain"])).toBe("");
  expect(await CONFIG_FILES.createPrivateFile(path, "2", false)).toHaveLength(1);
  await chmod(path, 0o644);
  await CONFIG_FILES.createPrivateFile(path, "3", true);
  expect(await readFile(path, "utf8")).toBe("3");
  expect((await stat(path)).mode & 0o777).toBe(0o600);
});
