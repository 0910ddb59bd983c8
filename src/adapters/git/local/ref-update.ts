import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { SourceError } from "../../../core/model/base/errors.ts";
import { requireProgram } from "../keys/programs.ts";
import { startGit } from "../store/git-program.ts";
import { formatServerMessage } from "../transport/server-message.ts";
import { readRef, readTextOrEmpty } from "./ref-files.ts";

const SETTINGS = ["-c", "core.hooksPath=/dev/null", "-c", "core.fsync=reference"];
/** For the reflog. Without an address, Git would look up the machine's name in DNS. */
const IDENTITY = { GIT_COMMITTER_NAME: "Lockstep", GIT_COMMITTER_EMAIL: "lockstep@localhost" };

/** A compare-and-swap of one ref. */
interface RefUpdate {
  readonly gitdir: string;
  readonly ref: string;
  /** The value that the ref must have, or `undefined` if it must not exist. */
  readonly expected: string | undefined;
  readonly value: string;
  /** The value of PATH. */
  readonly searchPath: string;
}

/**
 * Moves a ref with the git program, because isomorphic-git takes no lock. Runs no hook.
 *
 * @returns false if the ref is locked or has an unexpected value.
 * @throws {SourceError} `push-refused` for any other cause, such as a branch `a` beside `a/b`.
 */
export async function updateRef(update: RefUpdate): Promise<boolean> {
  const { gitdir, ref, expected, value } = update;
  const program = await requireProgram("git", update.searchPath);
  const args = [...SETTINGS, "update-ref", "--no-deref", ref, value, expected ?? ""];
  const cause = await startGit(program, gitdir, args, IDENTITY).failure;
  if (cause === undefined) return true;
  const isLocked = existsSync(join(gitdir, `${ref}.lock`));
  if (isLocked || (await readRef(gitdir, ref)) !== expected) return false;
  throw new SourceError("push-refused", `${gitdir}: ${formatServerMessage(cause)}`);
}

/** Whether the main work tree or a linked one has the branch checked out. */
export async function isCheckedOut(gitdir: string, ref: string): Promise<boolean> {
  const isBare = /^\s*bare\s*=\s*true\s*$/im.test(await readTextOrEmpty(join(gitdir, "config")));
  const linkedWorkTrees = await readdir(join(gitdir, "worktrees")).catch(() => []);
  const heads = [
    ...(isBare ? [] : ["HEAD"]),
    ...linkedWorkTrees.map((name) => `worktrees/${name}/HEAD`),
  ];
  const texts = await Promise.all(
    heads.map(async (head) => await readTextOrEmpty(join(gitdir, head))),
  );
  return texts.some((text) => text.trim() === `ref: ${ref}`);
}
