/**
 * Lines that a forge appends to a merge message: trailers, GitLab's references, and the dashed line above the
 * co-authors of a squash.
 */
const FOOTER_LINE = /^(?:[\w-]+[ \t]*:|[ \t]+\S|See merge request \S|Closes \S*#\d|-{3,}$)/;

/**
 * Whether a commit message has the trailer `key: value` in its last paragraph. Footers that a forge
 * appended may follow that paragraph, and are searched too. In a squash commit, each original
 * message starts with `* `, and the last paragraph of each counts.
 *
 * @see https://git-scm.com/docs/git-interpret-trailers
 * @see https://docs.gitlab.com/user/project/merge_requests/commit_templates/
 * @see https://github.com/go-gitea/gitea/blob/main/services/pull/pull.go (GetSquashMergeCommitMessages)
 */
export function hasTrailer(message: string, key: string, value: string): boolean {
  const [, ...body] = message
    .replaceAll("\r\n", "\n")
    .trimEnd()
    .split(/\n\s*\n/);
  let mayHoldTrailers = true;
  for (const paragraph of body.toReversed()) {
    const lines = paragraph.split("\n");
    if (mayHoldTrailers && lines.some((line) => isTrailer(line, key, value))) return true;
    mayHoldTrailers =
      paragraph.startsWith("* ") ||
      (mayHoldTrailers && lines.every((line) => FOOTER_LINE.test(line)));
  }
  return false;
}

function isTrailer(line: string, key: string, value: string): boolean {
  const colon = line.indexOf(":");
  return (
    colon > 0 &&
    line.slice(0, colon).trim().toLowerCase() === key.toLowerCase() &&
    line.slice(colon + 1).trim() === value
  );
}
