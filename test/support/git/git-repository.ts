import { spawn } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ENVIRONMENT } from "../real/environment.ts";

/** File contents by path. `{ symlink }` creates a symlink, `{ submodule }` pins a commit, and `null` removes the file. */
export type Files = Readonly<
  Record<
    string,
    string | Buffer | { readonly symlink: string } | { readonly submodule: string } | null
  >
>;

/** The Git config of test repositories, without fsync and garbage collection for speed. */
const BARE_CONFIG = `[core]
\trepositoryformatversion = 0
\tbare = true
\tfsync = none
[receive]
\tautogc = false
`;

/** Runs the git program and returns what it printed. Throws with its error text. */
export async function git(
  cwd: string,
  args: readonly string[],
  input = Buffer.alloc(0),
): Promise<string> {
  const child = spawn("git", args, {
    cwd,
    env: {
      PATH: ENVIRONMENT.path,
      HOME: "/nonexistent",
      GIT_CONFIG_NOSYSTEM: "1",
      GIT_AUTHOR_NAME: "Ada",
      GIT_AUTHOR_EMAIL: "ada@example.com",
      GIT_COMMITTER_NAME: "Ada",
      GIT_COMMITTER_EMAIL: "ada@example.com",
    },
  });
  const output: Buffer[] = [];
  const errors: Buffer[] = [];
  child.stdout.on("data", (chunk: Buffer) => output.push(chunk));
  child.stderr.on("data", (chunk: Buffer) => errors.push(chunk));
  // Ignores EPIPE: most commands exit without reading stdin.
  child.stdin.on("error", () => child.stdin.destroy());
  child.stdin.end(input);
  const code = await new Promise((resolve) => {
    child.on("close", resolve);
  });
  if (code !== 0) throw new Error(`git ${args.join(" ")}: ${Buffer.concat(errors).toString()}`);
  return Buffer.concat(output).toString();
}

/** Creates an empty bare repository with default branch main. Writing its files is much faster than `git init`. */
export async function makeRepository(folder: string): Promise<string> {
  for (const path of ["hooks", "objects/info", "objects/pack", "refs/heads", "refs/tags"]) {
    await mkdir(join(folder, path), { recursive: true });
  }
  await writeFile(join(folder, "HEAD"), "ref: refs/heads/main\n");
  await writeFile(join(folder, "config"), BARE_CONFIG);
  return folder;
}

interface CommitOptions {
  readonly branch?: string;
  readonly files: Files;
  readonly message?: string;
  /** The committer's time, in seconds since 1970. */
  readonly time?: number;
  /**
   * A parent other than the branch's tip, or `none` for a root commit. The branch is moved by
   * force.
   */
  readonly from?: string;
}

/** Commits files on top of the tip, keeping all other files, and returns the commit's id. */
export async function commitFiles(repository: string, commit: CommitOptions): Promise<string> {
  const { branch = "main", files, message = "change", time = 1_700_000_000, from } = commit;
  const ref = `refs/heads/${branch}`;
  const tip = (await git(repository, ["for-each-ref", "--format=%(objectname)", ref])).trim();
  const parent = from ?? tip;
  const resetCommand = parent === "none" && tip !== "" ? `reset ${ref}\n` : "";
  const parentCommand = parent === "" || parent === "none" ? "deleteall\n" : `from ${parent}\n`;
  const stream = Buffer.concat([
    Buffer.from(
      `${resetCommand}commit ${ref}\nmark :1\ncommitter Ada <ada@example.com> ${time} +0000\n`,
    ),
    dataCommand(message),
    Buffer.from(parentCommand),
    ...Object.entries(files).flatMap(([path, content]) => {
      if (content === null) return [Buffer.from(`D ${JSON.stringify(path)}\n`)];
      if (typeof content === "object" && "submodule" in content) {
        return [Buffer.from(`M 160000 ${content.submodule} ${JSON.stringify(path)}\n`)];
      }
      const isLink = typeof content === "object" && "symlink" in content;
      const mode = isLink ? "120000" : "100644";
      const line = Buffer.from(`M ${mode} inline ${JSON.stringify(path)}\n`);
      return [line, dataCommand(isLink ? content.symlink : content)];
    }),
    Buffer.from("\nget-mark :1\n"),
  ]);
  return (await git(repository, ["fast-import", "--quiet", "--force"], stream)).trim();
}

function dataCommand(content: string | Buffer): Buffer {
  const bytes = typeof content === "string" ? Buffer.from(content) : content;
  return Buffer.concat([Buffer.from(`data ${bytes.length}\n`), bytes, Buffer.from("\n")]);
}
