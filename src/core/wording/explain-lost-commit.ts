import { shortCommit } from "./short-commit.ts";

/** What follows from a commit that live objects name and the repository does not give out, and what to do. */
export function explainLostCommit(commit: string, answer: "unreachable" | "lost"): string {
  const what = `commit ${shortCommit(commit)}, which objects in the cluster were last applied from,`;
  switch (answer) {
    case "unreachable":
      return `${what} cannot be read: these objects are held until the repository is reachable`;
    case "lost":
      return `${what} is no longer in the repository: drift on these objects cannot be distinguished from changes in Git, so they are reapplied; push that commit again to have the drift reported`;
  }
}
