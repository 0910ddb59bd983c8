import { readTicks, readTrailers } from "../../../core/edits/proposals/boxes.ts";
import { applyMergedCommit, isPending } from "../../../core/edits/proposals/outcomes.ts";
import { explainEarlyMerge } from "../../../core/edits/proposals/pull-request.ts";
import { ForgeError, tolerate } from "../../../core/model/base/errors.ts";
import type { ForgePort, PullRequest } from "../../../ports/forge-port.ts";
import type { PullRequestContext } from "./edits.ts";

/** Identifies the comment, so that a retry does not post it again. */
const MARKER = "<!-- lockstep: merged before the rebuild -->";

/**
 * Records which edits a merge has kept, and comments if those differ from the boxes. It asks the
 * forge for the merged commit, because a crash or the merge may have cut the last update short.
 *
 * @throws {ForgeError}
 */
export async function recordMerge(
  { pullRequestState: state, setup }: PullRequestContext,
  forge: ForgePort,
  { number, body }: PullRequest,
): Promise<void> {
  if (number <= (state.notes.merged ?? 0)) return;
  // Without a record of it, the merge may be long past, and an edit with the same key a new one.
  const isOurs =
    state.notes.pushed !== "" ||
    state.proposals.some((each) => isPending(each) && each.pullRequest === number);
  const messages = isOurs ? await forge.listCommitMessages(number).catch(tolerateRefusal) : [];
  const kept = readTrailers(messages?.join("\n") ?? "");
  if (kept !== undefined) {
    const merge = { number, kept, ticks: readTicks(body) };
    state.proposals = applyMergedCommit(state.proposals, merge, setup.ports.digest);
    const comment = explainEarlyMerge(merge);
    if (comment !== undefined && !(await forge.hasComment(number, MARKER).catch(tolerateRefusal))) {
      await forge.comment(number, setup.mask.apply(`${MARKER}\n${comment}`)).catch(tolerateRefusal);
    }
  }
  state.notes = { ...state.notes, merged: number };
}

/** A locked conversation, or a token without access to it, must not block later pull requests. */
const tolerateRefusal = tolerate(ForgeError, "forbidden", "not-found", "refused");
