import semver from "semver";
import { type Json, type Step, textAt, valueAt } from "../../object/json.ts";
import { isSshUrl } from "../../source/address.ts";
import type { Checked } from "./checked.ts";
import { checkBranch } from "./git.ts";

interface SourceConflict {
  readonly path: readonly Step[];
  readonly what: string;
  readonly expected: string;
}

export function checkTag(text: string): Checked<string> {
  if (checkBranch(text).ok) return { ok: true, value: text };
  return {
    ok: false,
    what: "is not a valid tag name",
    expected: 'a name such as "v1.2.0", without refs/tags/',
  };
}

export function checkSemverRange(text: string): Checked<string> {
  if (text.trim() !== "" && semver.validRange(text) !== null) return { ok: true, value: text };
  return {
    ok: false,
    what: "is not a valid version range",
    expected: 'a range such as "1.x" or ">=1.2.0 <2.0.0"',
  };
}

export function checkCommit(text: string): Checked<string> {
  if (/^[0-9a-f]{40}$/i.test(text)) return { ok: true, value: text.toLowerCase() };
  return { ok: false, what: "is not a full commit SHA", expected: "40 hexadecimal digits" };
}

/** Finds keys of a stack's `source` that contradict each other or would be silently ignored. */
export function findSourceConflicts(stack: Json, index: number): readonly SourceConflict[] {
  function present(...keys: readonly string[]): readonly string[] {
    return keys.filter((key) => valueAt(stack, "source", key) !== undefined);
  }
  function conflict(key: string, what: string, expected: string): SourceConflict {
    const path = ["stacks", index, "source", key];
    return { path, what: `stacks[${index}].source.${key} ${what}`, expected };
  }
  const found = isSshUrl(textAt(stack, "source", "url") ?? "")
    ? present("username", "tokenFile", "tokenEnv", "caFile").map((key) =>
        conflict(key, "has no effect with an SSH URL", "sshKeyFile and knownHostsFile instead"),
      )
    : present("sshKeyFile", "knownHostsFile").map((key) =>
        conflict(key, "needs an SSH URL", "git@host:path or ssh://host/path in source.url"),
      );
  const [pin, ...others] = present("tag", "semver", "commit");
  if (pin === undefined) return found;
  // Beside `commit`, `branch` says where to search when the server does not serve commits by SHA.
  for (const key of pin === "commit" ? others : [...others, ...present("branch")]) {
    found.push(conflict(key, `cannot be combined with source.${pin}`, "only one of them"));
  }
  if (valueAt(stack, "reports", "pullRequest") !== undefined) {
    found.push(
      conflict(
        pin,
        "cannot be combined with reports.pullRequest: a merge would not change the synced commit",
        "source.branch instead, or no reports.pullRequest",
      ),
    );
  }
  return found;
}
