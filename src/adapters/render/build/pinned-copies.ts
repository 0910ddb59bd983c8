import { replaceChartFiles } from "./archive.ts";
import type { Files } from "./inputs.ts";
import { PIN_SETS } from "./pinned-functions.ts";
import { pinCalls, renderPinnedHelpers } from "./random-calls.ts";

/** Named templates are global, so this file also serves the chart's archived dependencies. */
const HELPERS_PATH = "templates/_lockstep-pinned.tpl";

/** Copies of a build's files that differ only in what the random functions of all charts do. */
interface PinnedCopies {
  /** These two return constants, so their outputs differ only in what is random. */
  readonly low: Files;
  readonly high: Files;
  /** This one fails at the first call. */
  readonly failing: Files;
}

/** Files that need no change keep their buffer. */
export async function makePinnedCopies(files: Files): Promise<PinnedCopies> {
  const pinnedFiles = await replaceChartFiles(files, isTemplate, async (bytes) => {
    // With latin1, bytes that are not UTF-8 survive.
    const text = bytes.toString("latin1");
    const pinnedText = pinCalls(text);
    return pinnedText === text ? bytes : Buffer.from(pinnedText, "latin1");
  });
  const helperPaths = [...files.keys()]
    .filter((path) => path.endsWith("/Chart.yaml"))
    .map((path) => path.replace(/Chart\.yaml$/, HELPERS_PATH));
  function copyWith(helpers: string): Files {
    const bytes = Buffer.from(helpers);
    return new Map([...pinnedFiles, ...helperPaths.map((path) => [path, bytes] as const)]);
  }
  const [low, high] = PIN_SETS;
  return {
    low: copyWith(renderPinnedHelpers(low)),
    high: copyWith(renderPinnedHelpers(high)),
    failing: copyWith(renderPinnedHelpers(low, '{{ fail "random" }}')),
  };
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
