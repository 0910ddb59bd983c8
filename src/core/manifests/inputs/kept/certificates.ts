import type { Certificate, Cryptography } from "../../../model/base/cryptography.ts";
import { fillPemBlocks, findPemBlocks, PEM } from "./embedded.ts";
import {
  chooseFrame,
  type FixedTextsOf,
  type GeneratedText,
  type HoldReason,
} from "./rendered-strings.ts";

interface Context {
  readonly cryptography: Cryptography;
  readonly nowMs: number;
  readonly fixedTexts: FixedTextsOf;
}

/** A generated field that contains PEM blocks. */
interface PemField {
  readonly kept: GeneratedText;
  /** The blocks in the first render. `other` has those in the second. */
  readonly rendered: readonly string[];
  readonly other: readonly string[];
  /** For each rendered block, the corresponding block of the live field. */
  readonly live: readonly (string | undefined)[];
}

interface KeyPair {
  readonly pem: string;
  readonly key: string | undefined;
}

/** A certificate that the chart generated, and its private key if the chart stores that. */
interface GeneratedCertificate extends KeyPair {
  readonly certificate: Certificate;
  /** The same certificate in the second render. What both have in common is fixed by the chart. */
  readonly other: Certificate;
  readonly holders: readonly PemField[];
  readonly liveCertificates: readonly string[];
  readonly liveKeys: readonly string[];
  /** Whether an object that exists, or will be created, contains the private key. */
  readonly needsKey: boolean;
  /** Whether another generated certificate has the same key. */
  readonly sharesKey: boolean;
  readonly isSelfSigned: boolean;
  /** The PEM of its CA; `undefined` if it is self-signed, or the render lacks the CA. */
  readonly issuer: string | undefined;
}

/** The certificate and key to apply in place of each generated certificate. */
type Choices = readonly (readonly [GeneratedCertificate, KeyPair])[];

/**
 * Chooses one value for each certificate that a chart generates, for all fields that contain it. A live
 * certificate is kept if it has the chart's names, has not expired, matches its key and verifies
 * against its CA. Otherwise a new one is used. The result depends only on the render and the cluster,
 * so a CA and its certificates converge even if only some were written.
 */
export function keepCertificates(
  texts: readonly GeneratedText[],
  context: Context,
): readonly GeneratedText[] {
  const holders = texts.flatMap((kept) => toPemField(kept, context.cryptography));
  const all = findGenerated(holders, context);
  const roots = all.filter(({ issuer }) => !all.some(({ pem }) => pem === issuer));
  const choices = roots.flatMap((root) => {
    const issuer = root.issuer === undefined ? undefined : { pem: root.issuer, key: undefined };
    return choosePairs(root, issuer, all, context) ?? [];
  });
  const results = new Map(holders.map((each) => [each.kept, fill(each, all, new Map(choices))]));
  for (const root of roots) {
    const chainFields = fieldsOfChain(root, all).flatMap(({ kept }) => results.get(kept) ?? []);
    const holdReason = findChainHoldReason(chainFields);
    if (holdReason === undefined) continue;
    for (const { kept } of fieldsOfChain(root, all)) {
      const result = results.get(kept) ?? kept;
      const mayChange = ["writable", "install-only"].includes(kept.object.access);
      if (mayChange && result.text !== kept.live) results.set(kept, { ...kept, holdReason });
    }
  }
  return texts.map((kept) => results.get(kept) ?? kept);
}

function toPemField(kept: GeneratedText, cryptography: Cryptography): readonly PemField[] {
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

function findGenerated(
  holders: readonly PemField[],
  context: Context,
): readonly GeneratedCertificate[] {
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
  function holdersOf(block: string | undefined): readonly PemField[] {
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

function isOptional({ kept }: PemField): boolean {
  return kept.object.access === "optional";
}

function fieldsOfChain(
  parent: GeneratedCertificate,
  all: readonly GeneratedCertificate[],
): readonly PemField[] {
  const children = all.filter(({ issuer }) => issuer === parent.pem);
  return [...parent.holders, ...children.flatMap((child) => fieldsOfChain(child, all))];
}

/** Chooses the first usable certificate and key for which every certificate that it signs has one too. */
function choosePairs(
  generated: GeneratedCertificate,
  issuer: KeyPair | undefined,
  all: readonly GeneratedCertificate[],
  context: Context,
): Choices | undefined {
  const children = all.filter((each) => each.issuer === generated.pem);
  for (const pair of listUsablePairs(generated, issuer, context)) {
    const results = children.map(
      (child) =>
        choosePairs(child, pair, all, context) ?? (child.holders.every(isOptional) ? [] : null),
    );
    if (results.every((each) => each !== null)) return [[generated, pair], ...results.flat()];
  }
  return undefined;
}

/**
 * The usable pairs of certificate and key, least disruptive first: the live pair, a certificate
 * reissued for the live key, and the newly rendered pair.
 */
function* listUsablePairs(
  generated: GeneratedCertificate,
  issuer: KeyPair | undefined,
  context: Context,
): Generator<KeyPair> {
  const { cryptography, nowMs } = context;
  const live = generated.liveCertificates.flatMap((pem) => {
    const certificate = cryptography.readCertificate(pem);
    if (certificate === undefined) return [];
    const matchesChart =
      hasChartNames(certificate, generated) &&
      (issuer === undefined || cryptography.isIssuedBy(pem, issuer.pem));
    const key = generated.liveKeys.find(
      (each) => cryptography.publicKeyOf(each) === certificate.publicKey,
    );
    return { pem, key, matchesChart, isValid: nowMs <= certificate.notAfterMs };
  });
  yield* live.filter(
    ({ key, matchesChart, isValid }) =>
      matchesChart && isValid && (key !== undefined || !generated.needsKey),
  );
  // An expired or missing certificate is reissued for the live key, so the key does not change.
  for (const key of generated.liveKeys.filter((each) => each !== generated.key)) {
    const current = live.find((each) => each.key === key);
    if (current?.matchesChart === false && !generated.sharesKey) continue;
    const { pem } = current?.matchesChart === true ? current : generated;
    yield* issue(generated, { pem, key }, issuer, context);
  }
  const isRenderedUsable =
    nowMs <= generated.certificate.notAfterMs &&
    (issuer === undefined || cryptography.isIssuedBy(generated.pem, issuer.pem));
  yield* isRenderedUsable ? [generated] : issue(generated, generated, issuer, context);
}

/**
 * Whether a live certificate has the names, key and issuer on which both renders agree. A name may be
 * random.
 */
function hasChartNames(live: Certificate, generated: GeneratedCertificate): boolean {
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
 * Signs the certificate again, if the issuer's key is known. A cached render may be older than its
 * certificates' lifetime, so the dates advance by whole lifetimes, which gives each pass the same
 * result.
 */
function issue(
  { certificate, isSelfSigned }: GeneratedCertificate,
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
  pemField: PemField,
  all: readonly GeneratedCertificate[],
  choices: ReadonlyMap<GeneratedCertificate, KeyPair>,
): GeneratedText {
  const { kept, rendered, other, live } = pemField;
  if (!all.some(({ holders }) => holders.includes(pemField))) return kept;
  const blocks = rendered.map((block, index) => {
    const generated = all.find(({ pem, key }) => block === pem || block === key);
    if (generated === undefined) return other.includes(block) ? block : (live[index] ?? block);
    return choices.get(generated)?.[isKey(block) ? "key" : "pem"];
  });
  if (!blocks.every((block) => block !== undefined)) {
    return { ...kept, holdReason: "certificate-issuer" };
  }
  const { text, holdReason } = chooseFrame(kept, PEM);
  return {
    ...kept,
    text: holdReason === undefined ? fillPemBlocks(text, blocks) : text,
    holdReason,
  };
}

/**
 * Why none of the fields of a CA and the certificates that it signs may change; `undefined` if they
 * may. They work only together, so either all are updated or none is.
 */
function findChainHoldReason(chainFields: readonly GeneratedText[]): HoldReason | undefined {
  if (chainFields.some(({ object }) => object.access === "unknown")) return "unknown-source";
  const isStuck = chainFields.some(
    ({ object: { access }, text, live, holdReason }) =>
      access !== "optional" &&
      (holdReason === "mixed-text" || (access !== "writable" && text !== live)),
  );
  return isStuck ? "certificate-holder" : undefined;
}
