import type { Certificate, Cryptography } from "../../../model/base/cryptography.ts";
import { fillPemBlocks, findPemBlocks, PEM } from "./embedded.ts";
import { chooseFrame, type Doubt, type FixedTextsOf, type KeptText } from "./kept-text.ts";

interface Context {
  readonly cryptography: Cryptography;
  readonly nowMs: number;
  readonly fixedTexts: FixedTextsOf;
}

/** A field with PEM blocks. */
interface Holder {
  readonly kept: KeptText;
  readonly rendered: readonly string[];
  readonly other: readonly string[];
  /** For each rendered block, the live one in its place. */
  readonly live: readonly (string | undefined)[];
}

interface KeyPair {
  readonly pem: string;
  readonly key: string | undefined;
}

/** A generated certificate, and its private key if the chart stores that. */
interface Generated extends KeyPair {
  readonly certificate: Certificate;
  /** Its counterpart in the second render, which shows what is fixed about it. */
  readonly other: Certificate;
  readonly holders: readonly Holder[];
  readonly liveCertificates: readonly string[];
  readonly liveKeys: readonly string[];
  /** An object that exists, or is going to, holds its key. */
  readonly needsKey: boolean;
  /** Another generated certificate is for the same key. */
  readonly sharesKey: boolean;
  readonly isSelfSigned: boolean;
  /** `undefined` if it is self-signed, or the render lacks its CA. */
  readonly issuer: string | undefined;
}

/** The pair to apply in place of each generated one. */
type Choices = readonly (readonly [Generated, KeyPair])[];

/**
 * Gives each generated certificate one value in all fields that hold it: a live one that has the
 * chart's names, is valid, matches its key and verifies against its CA, or else a new one. The
 * result depends only on the render and the cluster, so a set that was partly written converges.
 */
export function keepCertificates(
  texts: readonly KeptText[],
  context: Context,
): readonly KeptText[] {
  const holders = texts.flatMap((kept) => toHolder(kept, context.cryptography));
  const all = findGenerated(holders, context);
  const roots = all.filter(({ issuer }) => !all.some(({ pem }) => pem === issuer));
  const choices = roots.flatMap((root) => {
    const issuer = root.issuer === undefined ? undefined : { pem: root.issuer, key: undefined };
    return choose(root, issuer, all, context) ?? [];
  });
  const results = new Map(holders.map((each) => [each.kept, fill(each, all, new Map(choices))]));
  for (const root of roots) {
    const set = holdersBelow(root, all).flatMap(({ kept }) => results.get(kept) ?? []);
    const doubt = findSetDoubt(set);
    if (doubt === undefined) continue;
    for (const { kept } of holdersBelow(root, all)) {
      const result = results.get(kept) ?? kept;
      const mayChange = ["writable", "install-only"].includes(kept.object.access);
      if (mayChange && result.text !== kept.live) results.set(kept, { ...kept, doubt });
    }
  }
  return texts.map((kept) => results.get(kept) ?? kept);
}

function toHolder(kept: KeptText, cryptography: Cryptography): readonly Holder[] {
  const rendered = findPemBlocks(kept.rendered);
  if (rendered.length === 0) return [];
  const other = findPemBlocks(kept.other);
  const generated = rendered.filter((block) => !other.includes(block));
  const fixed = rendered.filter((block) => other.includes(block));
  const liveBlocks = findPemBlocks(kept.live ?? "").filter((block) => !fixed.includes(block));
  function namesOf(block: string): string | undefined {
    return cryptography.readCertificate(block)?.names.toSorted().join("\n");
  }
  const live = rendered.map((block) => {
    const [wanted = [], found = []] = [generated, liveBlocks].map((blocks) =>
      blocks.filter((each) => isKey(each) === isKey(block)),
    );
    const [wantedAlike = [], foundAlike = []] = [wanted, found].map((blocks) =>
      blocks.filter((each) => namesOf(each) === namesOf(block)),
    );
    const atPosition = wanted.length === found.length ? found[wanted.indexOf(block)] : undefined;
    return foundAlike[wantedAlike.indexOf(block)] ?? atPosition;
  });
  return [{ kept, rendered, other, live }];
}

function isKey(block: string): boolean {
  return !block.startsWith("-----BEGIN CERTIFICATE");
}

function findGenerated(holders: readonly Holder[], context: Context): readonly Generated[] {
  const { cryptography } = context;
  const counterparts = new Map(
    holders.flatMap(({ rendered, other }) =>
      rendered.flatMap((block, index) =>
        other.includes(block) ? [] : [[block, other[index] ?? block] as const],
      ),
    ),
  );
  const keys = [...counterparts.keys()].filter(isKey);
  if (keys.length === counterparts.size) return [];
  const issuers = [
    ...holders.flatMap(({ rendered }) => rendered),
    ...context.fixedTexts().flatMap(({ pemBlocks }) => pemBlocks),
  ].filter((block) => !isKey(block));
  function holdersOf(block: string | undefined): readonly Holder[] {
    return holders.filter(({ rendered }) => rendered.some((each) => each === block));
  }
  function liveOf(block: string | undefined): readonly string[] {
    const blocks = holdersOf(block).flatMap(
      ({ rendered, live }) => live[rendered.indexOf(block ?? "")] ?? [],
    );
    return [...new Set(blocks)];
  }
  return [...counterparts].flatMap(([pem, otherPem]) => {
    const [certificate, other] = [pem, otherPem].map((each) => cryptography.readCertificate(each));
    if (certificate === undefined || other === undefined) return [];
    const key = keys.find((each) => cryptography.publicKeyOf(each) === certificate.publicKey);
    const isSelfSigned = cryptography.isIssuedBy(pem, pem);
    return {
      pem,
      key,
      certificate,
      other,
      holders: [...holdersOf(pem), ...holdersOf(key)],
      liveCertificates: liveOf(pem),
      liveKeys: liveOf(key),
      needsKey: !holdersOf(key).every(isOptional),
      sharesKey: [...counterparts.keys()].some(
        (each) =>
          each !== pem && cryptography.readCertificate(each)?.publicKey === certificate.publicKey,
      ),
      isSelfSigned,
      issuer: isSelfSigned ? undefined : issuers.find((each) => cryptography.isIssuedBy(pem, each)),
    };
  });
}

function isOptional({ kept }: Holder): boolean {
  return kept.object.access === "optional";
}

function holdersBelow(parent: Generated, all: readonly Generated[]): readonly Holder[] {
  const children = all.filter(({ issuer }) => issuer === parent.pem);
  return [...parent.holders, ...children.flatMap((child) => holdersBelow(child, all))];
}

/** Takes the first right pair under which everything that the certificate signs can be right too. */
function choose(
  generated: Generated,
  issuer: KeyPair | undefined,
  all: readonly Generated[],
  context: Context,
): Choices | undefined {
  const children = all.filter((each) => each.issuer === generated.pem);
  for (const pair of listRightPairs(generated, issuer, context)) {
    const results = children.map(
      (child) => choose(child, pair, all, context) ?? (child.holders.every(isOptional) ? [] : null),
    );
    if (results.every((each) => each !== null)) return [[generated, pair], ...results.flat()];
  }
  return undefined;
}

/** The right pairs, from the least change to the most: live, renewed for the live key, and new. */
function* listRightPairs(
  generated: Generated,
  issuer: KeyPair | undefined,
  context: Context,
): Generator<KeyPair> {
  const { cryptography, nowMs } = context;
  const live = generated.liveCertificates.flatMap((pem) => {
    const certificate = cryptography.readCertificate(pem);
    if (certificate === undefined) return [];
    const isRight =
      hasChartNames(certificate, generated) &&
      (issuer === undefined || cryptography.isIssuedBy(pem, issuer.pem));
    const key = generated.liveKeys.find(
      (each) => cryptography.publicKeyOf(each) === certificate.publicKey,
    );
    return { pem, key, isRight, isValid: nowMs <= certificate.notAfterMs };
  });
  yield* live.filter(
    ({ key, isRight, isValid }) => isRight && isValid && (key !== undefined || !generated.needsKey),
  );
  // An expired or missing certificate is reissued for the live key, so the key does not change.
  for (const key of generated.liveKeys.filter((each) => each !== generated.key)) {
    const current = live.find((each) => each.key === key);
    if (current?.isRight === false && !generated.sharesKey) continue;
    const { pem } = current?.isRight === true ? current : generated;
    yield* issue(generated, { pem, key }, issuer, context);
  }
  const isRenderedRight =
    nowMs <= generated.certificate.notAfterMs &&
    (issuer === undefined || cryptography.isIssuedBy(generated.pem, issuer.pem));
  yield* isRenderedRight ? [generated] : issue(generated, generated, issuer, context);
}

/** Whether a certificate has everything that both renders agree on. A name may itself be random. */
function hasChartNames(live: Certificate, generated: Generated): boolean {
  const { certificate, other } = generated;
  const isIssuerUnseen = generated.issuer === undefined && !generated.isSelfSigned;
  function follows(part: "issuer" | "publicKey"): boolean {
    return certificate[part] !== other[part] || live[part] === certificate[part];
  }
  return (
    live.names.length === certificate.names.length &&
    certificate.names.every((name) => live.names.includes(name) || !other.names.includes(name)) &&
    follows("publicKey") &&
    (!isIssuerUnseen || follows("issuer"))
  );
}

/**
 * Signs a pair again, if the issuer's key is known. A render may be older than the lifetime of its
 * certificates, so their dates advance by whole lifetimes, which gives each pass the same result.
 */
function issue(
  { certificate, isSelfSigned }: Generated,
  { pem: template, key }: KeyPair,
  issuer: KeyPair | undefined,
  { cryptography, nowMs }: Context,
): readonly KeyPair[] {
  const issuerKey = isSelfSigned ? key : issuer?.key;
  const lifetimeMs = certificate.notAfterMs - certificate.notBeforeMs;
  if (issuerKey === undefined || lifetimeMs <= 0) return [];
  const lifetimes = Math.max(0, Math.floor((nowMs - certificate.notBeforeMs) / lifetimeMs));
  const notBeforeMs = certificate.notBeforeMs + lifetimes * lifetimeMs;
  const dates = { notBeforeMs, notAfterMs: notBeforeMs + lifetimeMs };
  const pem = cryptography.issue({ template, key, issuer: issuer?.pem, issuerKey, ...dates });
  return pem === undefined ? [] : [{ pem, key }];
}

function fill(
  holder: Holder,
  all: readonly Generated[],
  choices: ReadonlyMap<Generated, KeyPair>,
): KeptText {
  const { kept, rendered, other, live } = holder;
  if (!all.some(({ holders }) => holders.includes(holder))) return kept;
  const blocks = rendered.map((block, index) => {
    const generated = all.find(({ pem, key }) => block === pem || block === key);
    if (generated === undefined) return other.includes(block) ? block : (live[index] ?? block);
    return choices.get(generated)?.[isKey(block) ? "key" : "pem"];
  });
  if (!blocks.every((block) => block !== undefined)) {
    return { ...kept, doubt: "certificate-issuer" };
  }
  const { text, doubt } = chooseFrame(kept, PEM);
  return { ...kept, text: doubt === undefined ? fillPemBlocks(text, blocks) : text, doubt };
}

/** Why no part of a set may change: a CA and what it signs work only together. */
function findSetDoubt(set: readonly KeptText[]): Doubt | undefined {
  if (set.some(({ object }) => object.access === "unknown")) return "unknown-source";
  const isStuck = set.some(
    ({ object: { access }, text, live, doubt }) =>
      access !== "optional" && (doubt === "mixed-text" || (access !== "writable" && text !== live)),
  );
  return isStuck ? "certificate-holder" : undefined;
}
