import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds every prune while a file of the commit does not parse. */
export function checkUnparsedFiles({ context }: PruneSubject): PruneCheck {
  const [file] = context.snapshot.unparsed;
  if (file === undefined) return PASS;
  return holdFor(
    `${file} was not read and may still define this object; fix it, or list it in .lockstepignore`,
    "event",
  );
}
