import type { Cryptography } from "../../../model/base/cryptography.ts";
import { findPemBlocks } from "../generated/embedded.ts";
import type { WriterOf } from "./copies.ts";
import type { GeneratedText } from "./rendered-strings.ts";

interface Context {
  readonly cryptography: Cryptography;
  readonly writerOf: WriterOf;
}

/**
 * Replaces a CA without a gap in trust. Pods serve their old certificate until they reload it, so a
 * `caBundle` keeps the old CA after the new one. The rest of the chain waits until each bundle is written.
 * @param chain The fields of a CA and of the certificates that it signs, with the texts to apply.
 */
export function withOverlap(
  chain: readonly GeneratedText[],
  isRenewal: boolean,
  context: Context,
): readonly GeneratedText[] {
  const inUse = chain.flatMap((each) => (isBundle(each) ? [] : findPemBlocks(each.live ?? "")));
  const texts = chain.map((each) =>
    isBundle(each) ? withPreviousCa(each, isRenewal ? inUse : [], context) : each,
  );
  const isBundleFirst = texts.some(
    (each, index) => each !== chain[index] && each.text !== each.live,
  );
  if (!isBundleFirst) return texts;
  return texts.map((each) => (isBundle(each) ? each : { ...each, text: each.live ?? each.text }));
}

/** The field of webhooks, APIServices and CRDs in which the API server accepts several CAs. */
function isBundle({ path, rendered }: GeneratedText): boolean {
  return path.at(-1) === "caBundle" && findPemBlocks(rendered).length === 1;
}

function withPreviousCa(
  bundle: GeneratedText,
  inUse: readonly string[],
  { cryptography, writerOf }: Context,
): GeneratedText {
  const { live = "", text } = bundle;
  const [[ca = ""], liveCas] = [findPemBlocks(text), findPemBlocks(live)];
  if (liveCas[0] === ca) {
    // To remove the old CA later would only cost a write. One that someone else added is drift.
    return liveCas.length === 2 && writerOf(bundle) === "lockstep"
      ? { ...bundle, text: live }
      : bundle;
  }
  const stranded = inUse.filter((pem) => !cryptography.isIssuedBy(pem, ca));
  const previous = liveCas.find((each) =>
    stranded.some((pem) => cryptography.isIssuedBy(pem, each)),
  );
  return previous === undefined ? bundle : { ...bundle, text: `${ca}\n${previous}\n` };
}
