import { git } from "./git-repository.ts";

/**
 * Replaces the tip of main with a signed copy. `settings` are Git configuration, such as
 * `gpg.format=ssh`.
 */
export async function signTip(
  repository: string,
  key: string,
  settings = ["gpg.format=ssh"],
): Promise<string> {
  const parents = (await git(repository, ["rev-parse", "main^@"])).match(/\w+/g) ?? [];
  const signedCommit = await git(repository, [
    ...settings.flatMap((setting) => ["-c", setting]),
    "commit-tree",
    `--gpg-sign=${key}`,
    "-mSigned ✓",
    ...parents.flatMap((parent) => ["-p", parent]),
    "main^{tree}",
  ]);
  await git(repository, ["update-ref", "refs/heads/main", signedCommit.trim()]);
  return signedCommit.trim();
}
