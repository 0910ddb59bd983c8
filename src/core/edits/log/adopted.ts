import { isAlreadyInGit } from "../../drift/adopt/eligibility.ts";
import { isCommitted, type WithheldEdit } from "../../drift/disclosure/withheld-edits.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { indexOfKey } from "../../manifests/parsing/reassembly.ts";
import { SECRET_MASK, WITHHELD } from "../../model/base/credential-names.ts";
import { isPartOfEdit } from "../proposals/candidates.ts";
import type { ProposedDrift } from "../proposals/proposal.ts";
import {
  type EditLog,
  entriesOf,
  type LoggedEdit,
  type LoggedField,
  mapEdits,
} from "./edit-log.ts";

interface Git {
  readonly manifests: readonly Manifest[];
  readonly withheldEdits: readonly WithheldEdit[];
}

/** Marks the ended fields whose values Git has now, however they got there. The mark stays. */
export function markAdopted(
  log: EditLog,
  git: Git,
  isCandidate: (edit: LoggedEdit) => boolean = () => true,
): EditLog {
  return mapEdits(log, (edit) => {
    if (edit.state === "open" || !isCandidate(edit)) return undefined;
    const drifts = "drifts" in edit ? edit.drifts : [];
    const entries = entriesOf(edit).map(
      (each): LoggedField =>
        !each.adopted && isInGit(each, drifts, git) ? { ...each, adopted: true } : each,
    );
    return entries.some((each, index) => each !== edit.entries?.[index]) ? { entries } : undefined;
  });
}

/** @param drifts They have the whole value of an entry that was cut. */
function isInGit(entry: LoggedField, drifts: readonly ProposedDrift[], git: Git): boolean {
  const { manifests, withheldEdits } = git;
  if (entry.edit !== undefined) return isCommitted(withheldEdits, entry.edit, manifests);
  const manifest = manifests[indexOfKey(manifests, entry.id)];
  if (entry.class === "created") return manifest !== undefined;
  // Git never has a masked path, which would make each removal there look adopted.
  const isMasked = [SECRET_MASK, WITHHELD].some((mask) => entry.path.includes(mask));
  if (manifest === undefined || !isPartOfEdit(entry) || isMasked) return false;
  const exact = drifts.find(({ path, withheld }) => path === entry.path && withheld === undefined);
  return isAlreadyInGit(exact ?? { path: entry.path, live: entry.live ?? undefined }, manifest);
}
