import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds every prune while a file of the commit does not parse. */
export function checkUnparsedFiles({ context }: PruneSubject): PruneCheck {
  const [file] = context.snapshot.unparsed;
  return file === undefined ? PASS : holdFor({ code: "UnparsedFile", name: file }, "event");
}
