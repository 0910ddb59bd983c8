/**
 * In what a team is shown, this stands for every stack that it may not see, and for their objects:
 * in `dependsOn`, as the target of an edge, a blocker or a health check, and in fields such as
 * `inheritedFrom`. No name or id can be equal to it.
 */
export const OTHER_TEAM = "another team's stack";

/** `stack web`, for a sentence that a team may read. */
export function stackText(name: string): string {
  return name === OTHER_TEAM ? name : `stack ${name}`;
}
