import { dirname, isAbsolute, join } from "node:path";
import { findWithheldFile, type WithheldFile } from "../../core/config/withheld/references.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import type { CommandContext } from "./command-context.ts";

/** The content of a configuration file, and of the `withheldValuesFile` that it names. */
export interface ConfigFiles {
  /** The value is `undefined` if the file does not exist. */
  readonly text: Parsed<string | undefined>;
  readonly withheld: WithheldFile | undefined;
}

/** @param previous The last result for this path, which saves parsing an unchanged text. */
export async function readConfigFiles(
  path: string,
  { readConfig }: Pick<CommandContext, "readConfig">,
  previous?: ConfigFiles,
): Promise<ConfigFiles> {
  const text = await readConfig(path);
  if (!text.ok || text.value === undefined) return { text, withheld: undefined };
  const isUnchanged = previous?.text.ok === true && previous.text.value === text.value;
  const file = isUnchanged ? previous.withheld?.path : locate(findWithheldFile(text.value), path);
  const withheld = file === undefined ? undefined : { path: file, text: await readConfig(file) };
  return { text, withheld };
}

function locate(file: string | undefined, config: string): string | undefined {
  return file === undefined || isAbsolute(file) ? file : join(dirname(config), file);
}
