import { readFile, writeFile } from "node:fs/promises";
import type { Parsed, Problem } from "../../core/base/problem.ts";
import { refuseConfigFile } from "../../core/config/parsing/parser.ts";
import { decodeText } from "../../core/manifest/files/text-encoding.ts";
import { explainUnreadable } from "../../core/messages/errors.ts";
import { errorCode } from "./errors.ts";

/** Writes a new configuration file. An existing file is a problem. */
export async function createConfigFile(path: string, text: string): Promise<readonly Problem[]> {
  try {
    await writeFile(path, text, { flag: "wx" });
    return [];
  } catch (error) {
    const code = errorCode(error);
    if (code === undefined) throw error;
    const what = code === "EEXIST" ? "the file already exists" : `cannot write the file (${code})`;
    return [
      { where: path, what, expected: "another file with --config, or --dry-run to print it" },
    ];
  }
}

/** The text of the configuration file, `undefined` when there is no such file; a problem when it cannot be read. */
export async function readConfigFile(path: string): Promise<Parsed<string | undefined>> {
  try {
    return { ok: true, value: decodeText(await readFile(path)).text };
  } catch (error) {
    const code = errorCode(error);
    if (code === "ENOENT" || code === "ENOTDIR") return { ok: true, value: undefined };
    const what = explainUnreadable(code, "file");
    if (what === undefined) throw error;
    return { ok: false, problems: [refuseConfigFile(path, what)] };
  }
}
