import { SourceError } from "../../../core/model/base/errors.ts";
import { parsePktLines, textOfPkt } from "./pkt-line.ts";

const QUOTE_LENGTH_MAX = 500;
/** Larger responses hold a pack or a list of refs, and are not searched for an error. */
const SCANNED_BYTES_MAX = 1024 * 1024;

export interface Server {
  readonly url: string;
  /** Removes the credentials in use from a text. */
  mask(text: string): string;
}

/**
 * A server's text as one short, printable line. The caller must mask it first, because masking would
 * miss a credential that the truncation has cut in half.
 */
export function formatServerMessage(maskedMessage: string): string {
  return maskedMessage
    .replace(/[\s\p{C}]+/gu, " ")
    .trim()
    .slice(0, QUOTE_LENGTH_MAX)
    .replace(/[. ]+$/, "");
}

/**
 * The text of the `ERR` packet in a response, if it has one.
 *
 * @see https://git-scm.com/docs/pack-protocol#_pkt_line_format
 */
export function findErrorPacket(chunks: readonly Uint8Array[]): string | undefined {
  if (chunks.reduce((size, chunk) => size + chunk.length, 0) > SCANNED_BYTES_MAX) return undefined;
  return parsePktLines(Buffer.concat(chunks))
    ?.map(textOfPkt)
    .find((text) => text.startsWith("ERR "))
    ?.slice("ERR ".length);
}

/** The server has refused a part of a fetch: an object that was wanted by its id, or the filter. */
export class RefusalError extends SourceError {
  readonly subject: "object" | "filter";

  constructor(subject: RefusalError["subject"], message: string) {
    super("unreachable", message);
    this.subject = subject;
  }
}

/**
 * An error that the server reported only as text.
 *
 * @param wasListingRefs Whether the request was for the list of refs. In later requests, "not
 * found" refers to an object and not to the repository.
 */
export function serverError(
  url: string,
  maskedMessage: string,
  wasListingRefs: boolean,
): SourceError {
  const message = `${url}: the server reported an error: ${formatServerMessage(maskedMessage)}`;
  if (
    wasListingRefs &&
    /not (?:be )?found|cannot find|does not (?:appear|exist)/i.test(maskedMessage)
  ) {
    return new SourceError("not-found", `${message}; check source.url`);
  }
  // The texts of Git's upload-pack.c, and of JGit's WantNotValidException and UploadPack.
  if (!wasListingRefs && /not our ref|want \S+ not valid/.test(maskedMessage)) {
    return new RefusalError("object", message);
  }
  if (!wasListingRefs && /\bfilter/i.test(maskedMessage)) {
    return new RefusalError("filter", message);
  }
  const isDenied =
    wasListingRefs && /denied|read.only|not (?:allowed|authorized)|permission/i.test(maskedMessage);
  return new SourceError(isDenied ? "forbidden" : "unreachable", message);
}
