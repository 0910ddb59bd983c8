import { execFileSync } from "node:child_process";
import { readdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { onPath, programPath } from "../real/programs.ts";

/** An installed kubectl. */
export interface KubectlProgram {
  /** Such as `1.27`. */
  readonly version: string;
  readonly path: string;
}

const VERSIONED_NAME = /^kubectl\.1\.(?<minor>\d+)$/;

/**
 * The oldest and newest `kubectl.1.NN` in the folder of the `kubectl` on the PATH. Without any, it
 * returns the pinned kubectl.
 */
export function findKubectls(): readonly KubectlProgram[] {
  const pinnedPath = programPath("kubectl");
  const [installedPath = pinnedPath] = onPath("kubectl");
  const folder = dirname(realpathSync(installedPath));
  const minors = readdirSync(folder)
    .flatMap((name) => VERSIONED_NAME.exec(name)?.groups?.["minor"] ?? [])
    .map(Number)
    .toSorted((a, b) => a - b);
  const [oldest, newest] = [minors[0], minors.at(-1)];
  if (oldest === undefined || newest === undefined) return [programAt(pinnedPath)];
  return [...new Set([oldest, newest])].map((minor) => ({
    version: `1.${minor}`,
    path: join(folder, `kubectl.1.${minor}`),
  }));
}

function programAt(path: string): KubectlProgram {
  const output = execFileSync(path, ["version", "--client"], { encoding: "utf8" });
  return { version: /v(?<version>1\.\d+)\./.exec(output)?.groups?.["version"] ?? "unknown", path };
}
