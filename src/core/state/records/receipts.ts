import { setOrDelete } from "../../model/base/collections.ts";
import type { Digest } from "../../model/base/digest.ts";
import { encodeBase64Bytes } from "../../model/base/encoding.ts";
import { compareText } from "../../model/base/text.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";

/** The length of a receipt in base64 characters, which gives 60 bits. */
const RECEIPT_LENGTH = 10;
/**
 * The maximum number of stored receipts, 500 kB in total. Objects beyond the limit get a dry run after a
 * restart.
 */
const RECEIPTS_MAX = 50_000;

/**
 * Records that a live object matched its desired state, as shown by a drift check or a write.
 * `ownedDigest` identifies the live values that Lockstep owned at that time.
 */
export interface Verification {
  readonly uid: string;
  /**
   * `keyed`: the object may hold secret values, so its receipt is salted with a secret. `none`: it
   * gets no receipt, for example because other managers own some of its desired fields.
   */
  readonly receipt?: "keyed" | "none" | undefined;
  readonly verified: { readonly desiredHash: string; readonly ownedDigest: string } | undefined;
}

export type ReceiptCheck = (verification: Verification) => boolean;

/**
 * A receipt is a short digest of a `Verification`. Receipts are stored, so that a restarted agent
 * needs no dry run of an unchanged object. A receipt is derived from the live values, so it stops
 * matching when they change and never has to be revoked.
 */
export class Receipts {
  readonly #digest: Digest;
  readonly #contextDigest: string;
  /** The verifications whose receipts must be recomputed when the secret changes. */
  readonly #keyedVerifications = new Map<ObjectKey, Verification>();
  #receipts = new Map<ObjectKey, string>();
  #isSorted = true;
  #restoredReceipts: ReadonlySet<string> = new Set();
  #secret: string | undefined;
  #check: ReceiptCheck | undefined;
  #text: string | undefined = "";

  /**
   * @param context Everything besides the object that decides what counts as drift: the rules and the program
   * version.
   */
  constructor(digest: Digest, context: unknown) {
    this.#digest = digest;
    this.#contextDigest = digest(JSON.stringify(context, jsonReplacer));
  }

  /** The concatenated receipts, as stored in the state ConfigMap. */
  get text(): string {
    // Sort by object, so that every process stores the same text and a changed receipt keeps its
    // position.
    if (!this.#isSorted) {
      this.#receipts = new Map([...this.#receipts].toSorted(([a], [b]) => compareText(a, b)));
    }
    this.#isSorted = true;
    this.#text ??= [...this.#receipts.values()].slice(0, RECEIPTS_MAX).join("");
    return this.#text;
  }

  /** Loads stored receipts. Corrupt text is harmless, because it matches nothing. */
  restore(text: string): void {
    this.#restoredReceipts = new Set(text.match(new RegExp(`.{${RECEIPT_LENGTH}}`, "g")));
    this.#text = text;
    this.#check = undefined;
  }

  /**
   * Returns a pure check against the restored receipts. The same function is returned until its
   * results can change.
   * @param secret Salts the receipts of objects with secret values, so that a receipt cannot be
   * used to guess those values. Without it, such objects get no receipt.
   */
  createCheck(secret: string | undefined): ReceiptCheck {
    if (secret !== this.#secret) {
      this.#secret = secret;
      this.#check = undefined;
      for (const [key, verification] of this.#keyedVerifications) this.update(key, verification);
    }
    const restoredReceipts = this.#restoredReceipts;
    this.#check ??= (verification) =>
      restoredReceipts.has(this.#receiptOf(verification, secret) ?? "");
    return this.#check;
  }

  /**
   * Updates an object's receipt, or removes it if `verification` is `undefined`. An unverified
   * object keeps its receipt, which matches again once any drift is reverted.
   */
  update(key: ObjectKey, verification: Verification | undefined): void {
    if (verification !== undefined && verification.verified === undefined) return;
    if (verification?.receipt === "keyed") this.#keyedVerifications.set(key, verification);
    else this.#keyedVerifications.delete(key);
    const receipt = verification && this.#receiptOf(verification, this.#secret);
    if (receipt === this.#receipts.get(key)) return;
    this.#isSorted &&= this.#receipts.has(key);
    setOrDelete(this.#receipts, key, receipt);
    this.#text = undefined;
  }

  #receiptOf(verification: Verification, secret: string | undefined): string | undefined {
    const { uid, verified } = verification;
    const salt = { plain: "", keyed: secret, none: undefined }[verification.receipt ?? "plain"];
    // An empty `ownedDigest` means that Lockstep owns no field, so a receipt would match any edit.
    if (salt === undefined || verified === undefined || verified.ownedDigest === "") {
      return undefined;
    }
    const hex = this.#digest(
      [salt, this.#contextDigest, uid, verified.desiredHash, verified.ownedDigest].join("\n"),
    );
    const bytes = hex
      .slice(0, 16)
      .replaceAll(/../g, (pair) => String.fromCodePoint(Number.parseInt(pair, 16)));
    return encodeBase64Bytes(bytes).slice(0, RECEIPT_LENGTH);
  }
}

export function countReceipts(text: string): number {
  return Math.floor(text.length / RECEIPT_LENGTH);
}

/** Truncates the text to as many whole receipts as fit in `bytesMax`. */
export function fitReceipts(text: string, bytesMax: number): string {
  return text.slice(0, Math.max(0, bytesMax - (bytesMax % RECEIPT_LENGTH)));
}

function jsonReplacer(_: string, value: unknown): unknown {
  return value instanceof Map || value instanceof Set ? [...value] : value;
}
