import { createHash } from "node:crypto";

/** One encoding of a secret to search for. `what` names the secret and the encoding. */
export interface Needle {
  readonly what: string;
  readonly text: string;
}

/** A prefix of a secret counts as a leak from this length on, which is too long to occur by chance. */
const PREFIX_LENGTH = 10;
const DIGEST_PREFIX_LENGTH = 12;

/**
 * All encodings that would reveal the text, and the unkeyed digests that would allow guessing it.
 */
export function needlesOf(name: string, text: string): readonly Needle[] {
  const base64 = Buffer.from(text).toString("base64");
  const encodings: readonly (readonly [string, string])[] = [
    ["text", text.slice(0, PREFIX_LENGTH)],
    ["base64", base64.slice(0, PREFIX_LENGTH)],
    ["base64 of base64", Buffer.from(base64).toString("base64").slice(0, PREFIX_LENGTH)],
    [
      "hex",
      Buffer.from(text)
        .toString("hex")
        .slice(0, 2 * PREFIX_LENGTH),
    ],
    [
      "percent",
      [...Buffer.from(text)]
        .map((byte) => `%${byte.toString(16)}`)
        .join("")
        .slice(0, 3 * PREFIX_LENGTH),
    ],
    ...digestsOf(text).map(([what, digest]) => [`${what} of text`, digest] as const),
    ...digestsOf(base64).map(([what, digest]) => [`${what} of base64`, digest] as const),
  ];
  return encodings.map(([what, encoded]) => ({ what: `${name}: ${what}`, text: encoded }));
}

/** The unkeyed digests of a whole text, such as the JSON of a Secret's `data`. */
export function digestNeedles(name: string, text: string): readonly Needle[] {
  return digestsOf(text).map(([what, digest]) => ({ what: `${name}: ${what}`, text: digest }));
}

function digestsOf(text: string): readonly (readonly [string, string])[] {
  return ["sha256", "sha1", "md5", "sha512"].flatMap((algorithm) =>
    (["hex", "base64", "base64url"] as const).map((encoding) => {
      const digest = createHash(algorithm).update(text).digest(encoding);
      return [`${algorithm} in ${encoding}`, digest.slice(0, DIGEST_PREFIX_LENGTH)] as const;
    }),
  );
}

/**
 * The needles that occur in the outputs, with their location. Case is ignored, because hex may use
 * either.
 */
export function findLeaks(
  needles: readonly Needle[],
  outputs: Readonly<Record<string, string>>,
): readonly string[] {
  return Object.entries(outputs).flatMap(([where, text]) => {
    const lowerCaseText = text.toLowerCase();
    return needles
      .filter((needle) => lowerCaseText.includes(needle.text.toLowerCase()))
      .map(({ what }) => `${where} contains ${what}`);
  });
}
