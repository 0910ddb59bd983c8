import { packObjects } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { atomicFs } from "../store/atomic-fs.ts";
import type { WrittenCommit } from "../store/commit-writer.ts";
import { HEADS } from "../store/refs.ts";
import { PKT_FLUSH, parsePktLines, renderPktLine, textOfPkt } from "../transport/pkt-line.ts";
import { formatServerMessage } from "../transport/server-message.ts";
import { bodyFrom, bytesOf } from "../transport/transport.ts";
import { isProtocolError } from "./errors.ts";
import type { Remote } from "./remote.ts";

interface PushRequest {
  readonly gitdir: string;
  readonly branch: string;
  readonly commit: WrittenCommit;
  /** The expected tip, or `undefined` if the branch must not exist. */
  readonly expected: string | undefined;
  readonly mayWrite?: (() => boolean) | undefined;
}

/** @throws {SourceError} if the process has lost the stack's Lease. */
export function requireLease(mayWrite: PushRequest["mayWrite"]): void {
  if (mayWrite?.() !== false) return;
  throw new SourceError("lost-race", "this process does not hold the stack's Lease");
}

/**
 * Pushes one commit if the branch is at the expected tip. The server must already have its parent.
 * After a rejection, the tip is read again to find the cause. If it has moved, another client
 * pushed first. If not, the server refused, for example because of branch protection.
 *
 * @returns false if the branch has moved, so that the caller must fetch and commit again.
 * @throws {SourceError} `push-refused`, with the server's message.
 */
export async function pushCommit(remote: Remote, request: PushRequest): Promise<boolean> {
  const { gitdir, branch, expected } = request;
  const { commit, newObjectIds } = request.commit;
  const refs = await remote.listAllRefs("push").catch((error: unknown) => {
    throw isProtocolError(error) ? invalidResponseError(remote.url) : error;
  });
  const tipBeforePush = refs.find(({ ref }) => ref === HEADS + branch)?.oid;
  if (tipBeforePush !== expected) return tipBeforePush === commit;
  // All of these objects are loose, so no pack is loaded.
  const { packfile } = await packObjects({ fs: atomicFs, gitdir, oids: [...newObjectIds] });
  if (packfile === undefined) throw new Error("the library made no pack");
  requireLease(request.mayWrite);
  const rejection = await updateRemoteRef(remote, request, packfile);
  if (rejection === undefined) return true;
  const tip = await remote.findTip(branch);
  if (tip === commit || tip !== expected) return tip === commit;
  const reason = formatServerMessage(remote.mask(rejection));
  throw new SourceError(
    "push-refused",
    `${remote.url}: the server rejected the push to ${branch}: ${reason}; ${advisePush(reason)}`,
  );
}

const SERVICE = "git-receive-pack";
const NO_COMMIT = "0".repeat(40);
const CAPABILITIES = "report-status side-band-64k agent=lockstep";

/**
 * Sends one pack and moves one branch. The server compares the tip with `expected` atomically, so
 * even a non-fast-forward push cannot overwrite a concurrent one. `git push` and isomorphic-git choose
 * the objects themselves, and may then need files that a partial clone lacks.
 *
 * @param pack The objects of the commit that the server lacks.
 * @returns the message of the server and its hooks if the push was rejected.
 * @throws {SourceError} `unreachable` if the response is not from Git.
 * @see https://git-scm.com/docs/pack-protocol#_pushing_data_to_a_server
 */
async function updateRemoteRef(
  { url, http }: Remote,
  { branch, expected, commit }: PushRequest,
  pack: Uint8Array,
): Promise<string | undefined> {
  const ref = HEADS + branch;
  const command = `${expected ?? NO_COMMIT} ${commit.commit} ${ref}\0${CAPABILITIES}`;
  const response = await http.request({
    url: `${url}/${SERVICE}`,
    method: "POST",
    headers: {
      "content-type": `application/x-${SERVICE}-request`,
      accept: `application/x-${SERVICE}-result`,
    },
    body: bodyFrom([renderPktLine(command), PKT_FLUSH, pack]),
  });
  const lines = parsePktLines(await bytesOf(response.body));
  if (lines === undefined) throw invalidResponseError(url);
  // Band 1 carries the push status. The others carry messages of the server and its hooks.
  const status = parsePktLines(joinBands(lines, (band) => band === 1))?.map(textOfPkt) ?? [];
  if (status.includes("unpack ok") && status.includes(`ok ${ref}`)) return undefined;
  // `ng` ("not good") is Git's status for a rejected ref.
  const rejections = status.filter((line) => line.startsWith("ng ") || /^unpack (?!ok)/.test(line));
  return [...rejections, joinBands(lines, (band) => band !== 1).toString("utf8")].join(" ");
}

/**
 * The data of some bands of a side-band response. A pkt-line may end in the middle of a character,
 * so the bytes are joined before they are decoded.
 * @see https://git-scm.com/docs/pack-protocol#_packfile_data
 */
function joinBands(lines: readonly Buffer[], isWanted: (band?: number) => boolean): Buffer {
  return Buffer.concat(lines.filter(([band]) => isWanted(band)).map((line) => line.subarray(1)));
}

function invalidResponseError(url: string): SourceError {
  return new SourceError(
    "unreachable",
    `${url}: invalid response to a push; check that source.url is a Git repository`,
  );
}

/** Advice for the user, chosen by the server's rejection message. The first match wins. */
const ADVICE_BY_REJECTION: readonly { readonly pattern: RegExp; readonly advice: string }[] = [
  // GitLab's push rules come first, because their messages quote a pattern that may contain any word.
  // https://docs.gitlab.com/user/project/repository/push_rules/
  {
    pattern: /branch name\b.*\bdoes not follow the pattern/i,
    advice:
      "allow Lockstep's branches, by default lockstep/…, in the server's pattern for branch names",
  },
  {
    pattern: /commit message does not follow the pattern/i,
    advice: "add a line that matches the pattern with reports.trailers",
  },
  {
    pattern: /commit message contains the forbidden pattern/i,
    advice: "change the server's pattern so that it allows Lockstep's commit messages",
  },
  {
    // GitHub's messages: https://github.com/peter-evans/create-pull-request/issues/1234 and
    // https://github.com/oxyplot/oxyplot/pull/1430
    pattern: /\bworkflows?\W+(?:permission|scope)|create or update \W?\.github\/workflows/i,
    advice:
      "grant write access to Workflows (the workflow scope of a classic token), which GitHub may require after a workflow has changed on the source branch",
  },
  {
    pattern: /verified signature|unsigned|not signed|must be (?:gpg |ssh )?signed/i,
    advice: "sign the commits with reports.signingKeyFile",
  },
  {
    pattern: /(?:committer|author)\b.{0,60}\be-?mail|e-?mail\b.{0,60}\b(?:committer|author)/i,
    advice: "set reports.author to a committer that the server accepts",
  },
  {
    pattern: /non-fast-forward|force[- ]push/i,
    advice:
      "allow the account to force-push to that branch, because the pull request branch is rewritten",
  },
];

const DEFAULT_ADVICE = "allow the account to push to that branch";

function advisePush(reason: string): string {
  return ADVICE_BY_REJECTION.find((each) => each.pattern.test(reason))?.advice ?? DEFAULT_ADVICE;
}
