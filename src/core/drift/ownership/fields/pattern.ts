/**
 * Whether a path from `formatPath` matches a pattern, or is below a match. `*` matches any text
 * within one segment. So `/spec/containers/*` matches every container, and
 * `/metadata/annotations/x.io~1*` every annotation with that prefix.
 */
export function matchesPattern(pattern: string, pointer: string): boolean {
  // Two fast paths: most patterns have no wildcard, or already differ before it.
  const starIndex = pattern.indexOf("*");
  if (starIndex < 0) return isPathPrefixOf(pattern, pointer);
  if (!pointer.startsWith(pattern.slice(0, starIndex))) return false;
  const patternSegments = pattern.split("/");
  const pathSegments = pointer.split("/");
  return (
    patternSegments.length <= pathSegments.length &&
    patternSegments.every((segment, index) => matchesSegment(segment, pathSegments[index] ?? ""))
  );
}

export function isPathPrefixOf(ancestor: string, pointer: string): boolean {
  if (!pointer.startsWith(ancestor)) return false;
  return pointer.length === ancestor.length || pointer[ancestor.length] === "/";
}

/** Matches one segment against a glob that supports only `*`, without backtracking. */
export function matchesSegment(pattern: string, segmentValue: string): boolean {
  const [head = "", ...parts] = pattern.split("*");
  if (parts.length === 0) return segmentValue === head;
  const tail = parts.pop() ?? "";
  if (!segmentValue.startsWith(head) || !segmentValue.endsWith(tail)) return false;
  let offset = head.length;
  for (const part of parts) {
    const partIndex = segmentValue.indexOf(part, offset);
    if (partIndex < 0) return false;
    offset = partIndex + part.length;
  }
  return offset + tail.length <= segmentValue.length;
}
