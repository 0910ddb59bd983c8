import type { Digest } from "../../model/base/digest.ts";
import { editIdentity, isNewObject, type ProposedEdit } from "./proposal.ts";

// The description of a pull request has the reviewer's choice, in task-list boxes. Its commit says in
// trailers which edits it has. Both name an edit by the key of its box.

/** Whether each box is ticked, by key. */
export type Ticks = ReadonlyMap<string, boolean>;

const KEY_LENGTH = 16;

/** The key of an edit's box. Once assigned, it stays, even if a part of the edit is undone. */
export function boxKeyOf(proposal: ProposedEdit, digest: Digest): string {
  return proposal.box ?? digest(editIdentity(proposal)).slice(0, KEY_LENGTH);
}

/** The reviewer's last choice, or else the default: Git gets a new object only on request. */
export function isChosen(proposal: ProposedEdit): boolean {
  return proposal.isTicked ?? !isNewObject(proposal);
}

/** The HTML comment that identifies an edit in a description, whether or not it has a box. */
export function renderKey(key: string): string {
  return `<!-- edit:${key} -->`;
}

/** The keys of the edits that a description shows. */
export function readKeys(description: string): ReadonlySet<string> {
  return new Set(description.matchAll(/<!-- edit:([0-9a-f]+) -->/g).map(([, key = ""]) => key));
}

/** The start of a line with a box. What follows it must go through `escapeBoxKeys`. */
export function renderBox(key: string, isTicked: boolean): string {
  return `- [${isTicked ? "x" : " "}] ${renderKey(key)} `;
}

/** Makes sure that no box is read from this text, whatever the cluster has put into it. */
export function escapeBoxKeys(text: string): string {
  return text.replaceAll("<!-- edit:", "<!-- edit\\u003a");
}

/** GitLab marks a task that does not apply with `~`. */
const BOX = /^[ \t>]*(?:[-*+]|\d{1,9}[.)])[ \t]+\[([ xX~])\][^\n\r]*?<!-- edit:([0-9a-f]+) -->/gm;

/** Reads the boxes of a description. A box that someone has copied is ticked only if every copy is. */
export function readTicks(description: string): Ticks {
  const ticks = new Map<string, boolean>();
  for (const [, mark = "", key = ""] of description.matchAll(BOX)) {
    ticks.set(key, mark.toLowerCase() === "x" && ticks.get(key) !== false);
  }
  return ticks;
}

/** The trailers of a commit. `Lockstep-Offer` marks it as Lockstep's proposal for the stack. */
export function renderTrailers(offer: string, namesByKey: ReadonlyMap<string, string>): string {
  const edits = [...namesByKey].map(([key, name]) => `Lockstep-Edit: ${key} ${name}`);
  return [...edits, `Lockstep-Offer: ${offer}`].join("\n");
}

/** The name of each edit that a commit has, by key. `undefined` if Lockstep did not write the message. */
export function readTrailers(message: string): ReadonlyMap<string, string> | undefined {
  if (!/^Lockstep-Offer: /m.test(message)) return undefined;
  const trailers = message.matchAll(/^Lockstep-Edit: ([0-9a-f]+) (.*)$/gm);
  return new Map(Array.from(trailers, ([, key = "", name = ""]) => [key, name]));
}

/** Whether two commit messages name the same edits. */
export function haveSameEdits(first: string, second: string): boolean {
  const [a, b] = [first, second].map((message) => new Set(readTrailers(message)?.keys()));
  return a !== undefined && b !== undefined && a.symmetricDifference(b).size === 0;
}
