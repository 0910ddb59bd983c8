import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { parseArguments } from "../../../src/cli/arguments/parser.ts";
import { captures, codeBlocks, PAGES, prose, ROOT, read } from "./manual.ts";

interface Link {
  readonly path: string;
  readonly anchor: string | undefined;
}

const { scripts } = z
  .object({ scripts: z.record(z.string(), z.string()) })
  .parse(JSON.parse(read("package.json")));

describe.each(PAGES)("%s", (page) => {
  test("links lead to files and headings in the repository", () => {
    expect(localLinks(page).filter(isBroken)).toEqual([]);
  });

  test("the source paths and npm scripts that it names exist", () => {
    const paths = captures(prose(page), /`((?:src|simulator|test|docs)\/[\w./-]+)`/g);
    const scriptNames = captures(read(page), /npm run (\w[\w:-]*\w)/g);
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
    expect(scriptNames.filter((name) => !(name in scripts))).toEqual([]);
  });

  test("the command line accepts its lockstep commands", () => {
    const shell = codeBlocks(page, "console", "sh", "bash")
      .join("")
      .replaceAll("$GITHUB_SHA", "0123abc");
    const [server] = captures(shell, /^(?:\$ )?export LOCKSTEP_SERVER=(\S+)/gm);
    const rejected = captures(shell, /^(?:\$ )?lockstep ([^#|>\n]+)/gm).filter((line) => {
      const words = captures(line, /("[^"]*"|\S+)/g).map((word) => word.replaceAll('"', ""));
      return !parseArguments(words, "0.0.0", server).ok;
    });
    expect(rejected).toEqual([]);
  });
});

function localLinks(page: string): Link[] {
  return captures(prose(page), /\]\((?!https?:)([^)]+)\)/g).map((target) => {
    const [file = "", anchor] = target.split("#");
    return { path: file === "" ? page : join(dirname(page), file), anchor };
  });
}

function isBroken({ path, anchor }: Link): boolean {
  if (path.startsWith("..") || !existsSync(join(ROOT, path))) return true;
  return anchor !== undefined && !anchors(path).includes(anchor);
}

/** Heading anchors as GitHub derives them. */
function anchors(page: string): string[] {
  return captures(prose(page), /^#+ (.+)$/gm).map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}
