import { shortCommit } from "../../core/model/base/text.ts";
import {
  commitPageUrl,
  type LinkedStack,
  pullRequestUrl,
  webUrl,
} from "../../core/report/messages/forge-urls.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { PullRequest } from "../../ports/forge-port.ts";
import { type ElementContent, joinWith, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";

/** A link to a commit's page, with the full id as its tooltip. That page links to the forge. */
export function commitLink(commit: string, text = shortCommit(commit)): PageNode {
  const code = html.code({ title: commit === "" ? undefined : commit }, text);
  const href = commitPageUrl("", commit);
  return href === undefined ? code : html.a({ href }, code);
}

/** A sentence about a stack, in which the ids of its commits are links. */
export function linkCommits(
  sentence: string,
  { change, ownChange, revision, rollback, suspects = [], tip, tipChange }: StackStatus,
): ElementContent {
  const commits = [
    revision,
    tip,
    ...[change, ownChange, tipChange, ...suspects].map((each) => each?.commit),
    ...(rollback ? [rollback.from, rollback.to, rollback.fromChange, rollback.toChange] : []),
  ];
  return sentence.split(/(?<![\w:/-])([0-9a-f]{7})(?![\w-])/).map((part) => {
    const commit = commits.find((each) => each !== undefined && shortCommit(each) === part);
    return commit === undefined ? part : commitLink(commit);
  });
}

/** A sentence in which `pull request <number>` is a link, if the forge is known. */
export function linkPullRequest(
  sentence: string,
  stack: LinkedStack,
  number: number,
): ElementContent {
  const href = pullRequestUrl(stack, number);
  const words = `pull request ${number}`;
  if (href === undefined) return sentence;
  return joinWith(html.a({ href }, words), sentence.split(words));
}

/** A link to a pull request at the address that the forge reported. */
export function pullRequestLink({
  number,
  url,
}: Pick<PullRequest, "number" | "url">): ElementContent {
  const href = webUrl(url);
  const words = `pull request ${number}`;
  return href === undefined ? words : html.a({ href }, words);
}

/** A sentence in which `url`, which a forge reported, is a link. */
export function linkUrl(sentence: string, url: string | undefined): ElementContent {
  const href = webUrl(url ?? "");
  if (url === undefined || href === undefined) return sentence;
  return joinWith(html.a({ href }, href), sentence.split(url));
}
