import { packObjects } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { withoutTrailing } from "../../../core/model/base/text.ts";
import { atomicFs } from "../store/atomic-fs.ts";
import type { WrittenCommit } from "../store/commit-writer.ts";
import { PKT_FLUSH, parsePktLines, renderPktLine, textOfPkt } from "../transport/pkt-line.ts";
import { bodyFrom, bytesOf } from "../transport/transport.ts";
import { findRemoteTip, type Remote } from "./advertised-refs.ts";

const MESSAGE_LENGTH_MAX = 500;

interface PushRequest extends Remote {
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
export async function pushCommit(request: PushRequest): Promise<boolean> {
  const { gitdir, branch, expected } = request;
  const { commit, newObjectIds } = request.commit;
  const ref = `refs/heads/${branch}`;
  const tipBeforePush = await readRefForPush(request, ref);
  if (tipBeforePush !== expected) return tipBeforePush === commit;
  // All of these objects are loose, so no pack is loaded.
  const { packfile } = await packObjects({ fs: atomicFs, gitdir, oids: [...newObjectIds] });
  if (packfile === undefined) throw new Error("the library made no pack");
  requireLease(request.mayWrite);
  const rejection = await updateRemoteRef(request, ref, packfile);
  if (rejection === undefined) return true;
  const tip = await findRemoteTip(request, branch);
  if (tip === commit || tip !== expected) return tip === commit;
  const reason = request.mask(rejection.replace(/\s+/g, " ").trim()).slice(0, MESSAGE_LENGTH_MAX);
  throw new SourceError(
    "push-refused",
    `${request.url}: the server rejected the push to ${branch}: ${withoutTrailing(reason, ". \t\r\n")}; ${advisePush(reason)}`,
  );
}

const SERVICE = "git-receive-pack";
const NO_COMMIT = "0".repeat(40);
const CAPABILITIES = "report-status side-band-64k agent=lockstep";

/**
 * The branch's tip as `git-receive-pack` advertises it, or `undefined` if it does not exist.
 *
 * @throws {SourceError} `unreachable` if the response is not from Git.
 * @see https://git-scm.com/docs/http-protocol#_smart_server_response
 */
async function readRefForPush({ url, http }: Remote, ref: string): Promise<string | undefined> {
  const response = await http.request({
    url: `${url}/info/refs?service=${SERVICE}`,
    method: "GET",
    headers: {},
  });
  const lines = parsePktLines(await bytesOf(response.body)) ?? [];
  const [first] = lines;
  if (first === undefined || textOfPkt(first) !== `# service=${SERVICE}`) {
    throw invalidResponseError(url);
  }
  const refs = lines.slice(1).map((line) => textOfPkt(line).split("\0")[0] ?? "");
  return refs.find((line) => line.slice(NO_COMMIT.length + 1) === ref)?.slice(0, NO_COMMIT.length);
}

/**
 * Sends one pack and moves one branch. The server compares the tip with `expected` atomically, so
 * even a non-fast-forward push cannot overwrite a concurrent one.
 *
 * @param pack The objects of the commit that the server lacks.
 * @returns the message of the server and its hooks if the push was rejected.
 * @throws {SourceError} `unreachable` if the response is not from Git.
 * @see https://git-scm.com/docs/pack-protocol#_pushing_data_to_a_server
 */
async function updateRemoteRef(
  { url, http, expected, commit }: PushRequest,
  ref: string,
  pack: Uint8Array,
): Promise<string | undefined> {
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
