/**
 * Whether a path from `formatPath` matches a pattern, or is below a match. `*` matches any text
 * within one segment. So `/spec/containers/*` matches every container, and
 * `/metadata/annotations/x.io~1*` every annotation with that prefix.
 */
export function matchesPattern(pattern: string, pathText: string): boolean {
  // Most patterns have no wildcard, or fail on their prefix.
  const star = pattern.indexOf("*");
  if (star < 0) return isAtOrBelow(pattern, pathText);
  if (!pathText.startsWith(pattern.slice(0, star))) return false;
  const wanted = pattern.split("/");
  const given = pathText.split("/");
  return (
    wanted.length <= given.length &&
    wanted.every((segment, index) => matchesSegment(segment, given[index] ?? ""))
  );
}

export function isAtOrBelow(ancestor: string, pathText: string): boolean {
  if (!pathText.startsWith(ancestor)) return false;
  return pathText.length === ancestor.length || pathText[ancestor.length] === "/";
}

/** Matches one segment against a glob that supports only `*`, without backtracking. */
export function matchesSegment(pattern: string, text: string): boolean {
  const [head = "", ...parts] = pattern.split("*");
  if (parts.length === 0) return text === head;
  const tail = parts.pop() ?? "";
  if (!text.startsWith(head) || !text.endsWith(tail)) return false;
  let at = head.length;
  for (const part of parts) {
    const found = text.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return at + tail.length <= text.length;
}
