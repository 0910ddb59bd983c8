import { existsSync } from "node:fs";
import { mkdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { configFileError } from "../../core/config/parsing/parser.ts";
import { decodeText } from "../../core/manifests/files/text-encoding.ts";
import type { Parsed, Problem } from "../../core/model/base/problem.ts";
import { explainFileError } from "../../core/report/messages/errors.ts";
import { errorCode } from "./errors.ts";

/** What commands do with a configuration file. */
export const CONFIG_FILES = {
  readConfig: readConfigFile,
  watchConfig: watchConfigFile,
  createFile: createConfigFile,
  createPrivateFile,
  hasFile: async (path: string): Promise<boolean> => existsSync(path),
};

/** Writes a configuration file. An existing file is reported, unless it may be replaced. */
async function createConfigFile(
  path: string,
  text: string,
  mayReplace = false,
): Promise<readonly Problem[]> {
  return reportWrite(path, async () => writeFile(path, text, { flag: mayReplace ? "w" : "wx" }));
}

/** The folder ignores itself, so the user's own `.gitignore` needs no change. */
async function createPrivateFile(
  path: string,
  text: string,
  mayReplace: boolean,
): Promise<readonly Problem[]> {
  return reportWrite(path, async () => {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeFile(join(dirname(path), ".gitignore"), "*\n");
    // A file that is overwritten would keep its mode.
    if (mayReplace) await rm(path, { force: true });
    await writeFile(path, text, { flag: "wx", mode: 0o600 });
  });
}

async function reportWrite(path: string, write: () => Promise<void>): Promise<readonly Problem[]> {
  try {
    await write();
    return [];
  } catch (error) {
    const code = errorCode(error);
    if (code === undefined) throw error;
    const what = code === "EEXIST" ? "the file already exists" : `cannot write the file (${code})`;
    const force = code === "EEXIST" ? "--force to replace it, " : "";
    return [
      {
        where: path,
        what,
        expected: `${force}another file with --config, or --dry-run to print it`,
      },
    ];
  }
}

/** The text of the configuration file, or `undefined` if it does not exist. */
async function readConfigFile(path: string): Promise<Parsed<string | undefined>> {
  try {
    return { ok: true, value: decodeText(await readFile(path)).text };
  } catch (error) {
    const code = errorCode(error);
    if (code === "ENOENT" || code === "ENOTDIR") return { ok: true, value: undefined };
    const what = explainFileError(code, "file");
    if (what === undefined) throw error;
    return { ok: false, problems: [configFileError(path, what)] };
  }
}

/**
 * How often the file is polled. Kubernetes updates a mounted file by swapping a symlink, which a
 * file watch misses.
 */
const POLL_MS = 2_000;

/**
 * Calls `reload` on the first poll and whenever the file may have changed. A failed reload is
 * repeated on each poll until it succeeds. Calls never overlap.
 *
 * @param reload Returns whether the file was loaded.
 * @returns a function that stops polling.
 */
export function watchConfigFile(
  path: string,
  reload: () => Promise<boolean>,
  pollMs = POLL_MS,
): () => void {
  const stopController = new AbortController();
  const { signal } = stopController;
  async function poll(): Promise<void> {
    let loadedFingerprint = "";
    while (!signal.aborted) {
      const current = await fileFingerprint(path);
      if (current !== loadedFingerprint && (await reload())) loadedFingerprint = current;
      await delay(pollMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }
  void poll();
  return () => stopController.abort();
}

/** A string that changes whenever the file's content may have changed. */
async function fileFingerprint(path: string): Promise<string> {
  try {
    const { mtimeMs, ino, size } = await stat(path);
    return [mtimeMs, ino, size].join(" ");
  } catch {
    // The reload reports the error.
    return "unreadable";
  }
}
