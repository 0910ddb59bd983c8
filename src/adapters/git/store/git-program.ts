import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { delimiter, isAbsolute, join } from "node:path";
import { findExecutable } from "../../files/executable.ts";

const STDERR_LENGTH_MAX = 4_096;

/** Git's defaults assume a workstation. These keep a process small, whatever the size of a pack. */
const SETTINGS = [
  "core.bigFileThreshold=4m",
  "core.deltaBaseCacheLimit=16m",
  "core.packedGitWindowSize=8m",
  "core.packedGitLimit=32m",
  "core.fsync=none",
  "pack.threads=1",
  "pack.writeReverseIndex=false",
];

/**
 * Git only works on files. It gets no credentials and no user's configuration, and may use no protocol,
 * so even a local partial clone cannot make it contact a server.
 */
const VARIABLES = {
  GIT_ALLOW_PROTOCOL: "none",
  GIT_NO_LAZY_FETCH: "1",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_NO_REPLACE_OBJECTS: "1",
  // Errors are recognized by their text.
  LC_ALL: "C",
};

/** The path of the git program, or `undefined` if it is not installed. */
export async function findGit(searchPath: string): Promise<string | undefined> {
  const folders = searchPath.split(delimiter).filter(isAbsolute);
  return findExecutable(folders.map((folder) => join(folder, "git")));
}

export interface GitProcess {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves when the process has ended: to the cause of its failure, or else to `undefined`. */
  readonly failure: Promise<string | undefined>;
}

export function startGit(
  program: string,
  gitdir: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): GitProcess {
  const settings = SETTINGS.flatMap((setting) => ["-c", setting]);
  const env = { ...VARIABLES, ...variables, GIT_DIR: gitdir };
  const child = spawn(program, [...settings, ...args], { env });
  let stderr = "";
  const failure = new Promise<string | undefined>((resolve) => {
    child.on("error", (error) => resolve(error.message));
    child.on("close", (code, signal) => {
      resolve(code === 0 ? undefined : (signal ?? stderr.trim()));
    });
  });
  // Without free file descriptors, Node creates no streams.
  if (child.stdin === undefined) {
    throw Object.assign(new Error("cannot start git"), { code: "EMFILE" });
  }
  // The exit code and stderr are more useful than EPIPE.
  child.stdin.on("error", () => undefined);
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(-STDERR_LENGTH_MAX);
  });
  return { child, failure };
}
