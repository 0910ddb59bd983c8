// The log of edits as the state ConfigMap has it: JSON while it is small, and gzip in base64 beyond that.

import { gunzipSync, gzipSync } from "node:zlib";
import {
  type EditLog,
  EMPTY_EDIT_LOG,
  type LoggedProposal,
} from "../../core/edits/log/edit-log.ts";
import { countFields, limitLog } from "../../core/edits/log/limits.ts";
import { parseEditLog, toStoredLog } from "../../core/edits/log/storage.ts";
import { utf8Size } from "../../core/model/base/encoding.ts";
import { memoizeLast } from "../../core/model/base/memoize.ts";
import type { StackSetup } from "../runtime/setup.ts";

const PLAIN_LENGTH_MAX = 50_000;

/** The log's part of the state ConfigMap. */
const STORED_LENGTH_MAX = 400_000;

/** The limit before compression. */
const JSON_BYTES_MAX = 16 * 1024 * 1024;

/** Masks and serializes a log. If it is too large, the text has what a lower limit of fields keeps. */
export class EditLogWriter {
  readonly #setup: Pick<StackSetup, "mask" | "proposalRules">;
  readonly #storedProposals = new WeakMap<LoggedProposal, object>();
  readonly #toStored = memoizeLast((log: EditLog) => toStoredLog(log, this.#storedProposals));
  #last: { readonly masked: object; readonly text: string } | undefined;

  constructor(setup: Pick<StackSetup, "mask" | "proposalRules">) {
    this.#setup = setup;
  }

  write(log: EditLog): string {
    const stored = this.#toStored(log);
    if (stored === undefined) return "";
    // The mask returns the same object until it learns of another credential.
    const masked = this.#setup.mask.apply(stored);
    if (this.#last?.masked !== masked) this.#last = { masked, text: this.#fit(log, masked) };
    return this.#last.text;
  }

  #fit(log: EditLog, masked: object): string {
    const json = JSON.stringify(masked);
    if (json.length <= PLAIN_LENGTH_MAX) return json;
    const text = gzipSync(json).toString("base64");
    const share = Math.min(STORED_LENGTH_MAX / text.length, JSON_BYTES_MAX / utf8Size(json));
    if (share >= 1) return text;
    const { mask, proposalRules } = this.#setup;
    const fieldsMax = Math.floor(countFields(log) * Math.min(share, 0.9));
    const smaller = limitLog(log, proposalRules.people, fieldsMax);
    return this.#fit(smaller, mask.apply(toStoredLog(smaller, this.#storedProposals) ?? {}));
  }
}

/** Users can edit the ConfigMap, so damaged text counts as an empty log. */
export function readEditLog(text: string): EditLog {
  if (text === "") return EMPTY_EDIT_LOG;
  if (text.startsWith("{")) return parseEditLog(text);
  try {
    const json = gunzipSync(Buffer.from(text, "base64"), { maxOutputLength: JSON_BYTES_MAX });
    return parseEditLog(json.toString());
  } catch {
    return EMPTY_EDIT_LOG;
  }
}
