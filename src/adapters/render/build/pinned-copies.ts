import { replaceChartFiles } from "./archive.ts";
import type { Files } from "./inputs.ts";
import { PIN_SETS } from "./pinned-functions.ts";
import { pinCalls, renderPinnedHelpers } from "./random-calls.ts";

/** Named templates are global, so this file also serves the chart's archived dependencies. */
const HELPERS_PATH = "templates/_lockstep-pinned.tpl";

/**
 * Two copies of a build's files, in which the random functions of all charts return constants. The
 * copies differ only in those constants, so their outputs differ only in what is random. Files that
 * need no change keep their buffer.
 */
export async function makePinnedCopies(files: Files): Promise<readonly Files[]> {
  const pinnedFiles = await replaceChartFiles(files, isTemplate, async (bytes) => {
    // With latin1, bytes that are not UTF-8 survive.
    const text = bytes.toString("latin1");
    const pinnedText = pinCalls(text);
    return pinnedText === text ? bytes : Buffer.from(pinnedText, "latin1");
  });
  const helperPaths = [...files.keys()]
    .filter((path) => path.endsWith("/Chart.yaml"))
    .map((path) => path.replace(/Chart\.yaml$/, HELPERS_PATH));
  return PIN_SETS.map((set) => {
    const helpers = Buffer.from(renderPinnedHelpers(set));
    return new Map([...pinnedFiles, ...helperPaths.map((path) => [path, helpers] as const)]);
  });
}

/** A `templates` folder that is not beside a Chart.yaml holds data, which a chart may print. */
export function isTemplate(path: string, files: Files): boolean {
  return isInChartFolder(path, "templates", files);
}

/** Whether a path is below a folder of this name that is beside a Chart.yaml. */
export function isInChartFolder(path: string, folder: string, files: Files): boolean {
  const segments = path.split("/");
  return segments
    .slice(0, -1)
    .some(
      (name, index) =>
        name === folder && files.has([...segments.slice(0, index), "Chart.yaml"].join("/")),
    );
}
