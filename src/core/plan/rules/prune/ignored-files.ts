import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import { shortCommit } from "../../../model/base/text.ts";
import { annotationOf } from "../../../model/object/live-object.ts";
import { findEarlierManifest } from "../../context/plan-context.ts";
import { isConfirmed } from "../../policy/confirmation.ts";
import { requestFor } from "../../prune/limit.ts";
import { holdWith, PASS } from "../rule.ts";
import { holdUntilConfirmed } from "./confirmation.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Holds a prune until it is confirmed, if the orphan's file is still in Git. A rule may match more than was meant. */
export function checkIgnoredFile(subject: PruneSubject): PruneCheck {
  const { orphan, context } = subject;
  const { snapshot } = context;
  const { ignoredFiles } = snapshot.desired;
  const commit = annotationOf(orphan.object, CONTROL_KEYS.revision);
  if (ignoredFiles === undefined || commit === undefined) return PASS;
  if (snapshot.isRollback === true || isConfirmed(orphan.object, snapshot)) return PASS;
  const { value: manifest, queries } = findEarlierManifest(orphan.ref, commit, context);
  if (manifest === undefined || manifest === "unreachable") {
    const detail = `its commit ${shortCommit(commit)} cannot be read, and its file may only be ignored`;
    return holdWith({ why: { code: "Held", detail } }, "event", queries);
  }
  if (manifest === "lost") return PASS;
  if (!snapshot.memos.call(toSet, ignoredFiles).has(manifest.location.file)) return PASS;
  const detail = `its file ${manifest.location.file} is still in Git, but is now ignored`;
  const { parts } = requestFor([{ code: "Held", detail }], snapshot.rules.name, snapshot);
  return holdUntilConfirmed(subject, parts, "event");
}

function toSet(files: readonly string[]): ReadonlySet<string> {
  return new Set(files);
}
