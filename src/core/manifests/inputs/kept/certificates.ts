import type { Certificate, Cryptography } from "../../../model/base/cryptography.ts";
import { decodeBase64Utf8 } from "../../../model/base/encoding.ts";
import { isJsonEqual, type Json, listAt, parseJson, textAt } from "../../../model/object/json.ts";
import { fillPemBlocks, findPemBlocks, PEM } from "../generated/embedded.ts";
import { withOverlap } from "./ca-bundles.ts";
import type { WriterOf } from "./copies.ts";
import {
  chooseSurroundingText,
  type FixedTextsOf,
  type GeneratedText,
  type HoldReason,
} from "./rendered-strings.ts";
import { findNewValidity, findRenewalTime } from "./renewal.ts";

interface Context {
  readonly cryptography: Cryptography;
  readonly nowMs: number;
  /** See `findRenewalTime`. */
  readonly renewsSinceMs: number;
  /** Set if a chain cannot be renewed early, so that its certificates stay until they expire. */
  readonly waitsForExpiry?: boolean;
  readonly fixedTexts: FixedTextsOf;
  readonly writerOf: WriterOf;
}

/** A generated field that contains PEM blocks. */
interface PemField {
  readonly field: GeneratedText;
  /** The blocks in the plain render. `low` and `high` have those in the pinned renders. */
  readonly rendered: readonly string[];
  readonly low: readonly string[];
  readonly high: readonly string[];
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
  /** What stands for it in each pinned render. */
  readonly markers: readonly (string | undefined)[];
  /** The fields that contain the certificate or its key. */
  readonly pemFields: readonly PemField[];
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
 * certificate is kept if it has the chart's names, is not due for renewal, matches its key and verifies
 * against its CA. Otherwise a new one is used. The result depends only on the render and the cluster,
 * so a CA and its certificates converge even if only some were written.
 * @returns `renewAtMs` is when the choice changes by itself.
 */
export function keepCertificates(
  texts: readonly GeneratedText[],
  context: Context,
): { readonly texts: readonly GeneratedText[]; readonly renewAtMs: number } {
  const pemFields = texts.flatMap((field) => toPemField(field, context.cryptography));
  const certificates = findGeneratedCertificates(pemFields, context);
  const chains = certificates
    .filter(({ issuer }) => !certificates.some(({ pem }) => pem === issuer))
    .map((root) => chooseChain(root, certificates, context));
  const choices = new Map(chains.flatMap((each) => each.choices));
  const results = new Map(
    pemFields.map((each) => [each.field, fillChosenBlocks(each, certificates, choices)]),
  );
  for (const chain of chains) {
    const fields = [...new Set(chain.pemFields.map(({ field }) => field))];
    const filled = fields.map((each) => results.get(each) ?? each);
    const finished = finishChain(filled, chain, context);
    for (const [index, field] of fields.entries()) results.set(field, finished[index] ?? field);
  }
  const times = chains.flatMap(({ live }) =>
    live.flatMap((each) => [findRenewalTime(each, context.renewsSinceMs), each.notAfterMs + 1]),
  );
  return {
    texts: texts.map((field) => results.get(field) ?? field),
    renewAtMs: Math.min(...times.filter((atMs) => atMs > context.nowMs)),
  };
}

/** A certificate and all that it signs. */
interface Chain {
  readonly pemFields: readonly PemField[];
  readonly live: readonly Certificate[];
  readonly choices: Choices;
  /** `blocked` if a live certificate is due, but not all of the chain can change. */
  readonly renewal: "none" | "due" | "blocked";
}

/** A renewal that is not possible holds nothing while the live certificates are valid. */
function chooseChain(
  root: GeneratedCertificate,
  certificates: readonly GeneratedCertificate[],
  context: Context,
): Chain {
  const members = listChain(root, certificates);
  const pemFields = members.flatMap((each) => each.pemFields);
  const live = members
    .flatMap(({ liveCertificates }) => liveCertificates)
    .flatMap((pem) => context.cryptography.readCertificate(pem) ?? []);
  const issuer = findGivenIssuer(root, context.cryptography);
  const choices = choosePairs(root, issuer, certificates, context) ?? [];
  if (live.every((each) => isCurrent(each, context)) && choices.length > 0) {
    return { pemFields, live, choices, renewal: "none" };
  }
  const chosen = new Map(choices);
  const filled = pemFields.map((each) => fillChosenBlocks(each, members, chosen));
  if (choices.length > 0 && findChainHoldReason(filled) === undefined) {
    return { pemFields, live, choices, renewal: "due" };
  }
  const kept = choosePairs(root, issuer, certificates, { ...context, waitsForExpiry: true }) ?? [];
  return { pemFields, live, choices: kept, renewal: "blocked" };
}

function isCurrent(certificate: Certificate, context: Context): boolean {
  const { nowMs, renewsSinceMs, waitsForExpiry } = context;
  return waitsForExpiry === true
    ? nowMs <= certificate.notAfterMs
    : nowMs < findRenewalTime(certificate, renewsSinceMs);
}

/** A CA that the chart does not generate. Its key is among the arguments of the call that it signs. */
function findGivenIssuer(
  { issuer, markers: [marker], pem: signed }: GeneratedCertificate,
  cryptography: Cryptography,
): KeyPair | undefined {
  const given = argumentsOf(marker).find((each) =>
    cryptography.isIssuedBy(signed, textAt(each, "Cert") ?? ""),
  );
  const pem = issuer ?? textAt(given, "Cert");
  return pem === undefined ? undefined : { pem, key: textAt(given, "Key") };
}

/** Holds the fields of a chain that cannot change together, and marks those of a renewal. */
function finishChain(
  fields: readonly GeneratedText[],
  { live, renewal }: Chain,
  context: Context,
): readonly GeneratedText[] {
  const texts = withOverlap(fields, renewal === "due", context);
  const holdReason = findChainHoldReason(texts);
  const due = renewal === "blocked" ? live.filter((each) => !isCurrent(each, context)) : [];
  return texts.map((text, index): GeneratedText => {
    if (holdReason === undefined) {
      if (renewal === "due") return { ...text, isRenewal: true };
      if (index > 0 || due.length === 0) return text;
      return { ...text, expiresAtMs: Math.min(...due.map(({ notAfterMs }) => notAfterMs)) };
    }
    const canBeHeld = ["writable", "install-only"].includes(text.object.access);
    if (!canBeHeld || text.text === text.live) return text;
    const isDependent = holdReason === "lost" && text.live !== undefined;
    return { ...text, holdReason: isDependent ? "unknown-source" : holdReason };
  });
}

function toPemField(field: GeneratedText, cryptography: Cryptography): readonly PemField[] {
  const rendered = findPemBlocks(field.rendered);
  if (rendered.length === 0) return [];
  const [low = [], high = []] = field.pinned.map(findPemBlocks);
  const generated = rendered.filter((block) => !low.includes(block));
  const fixed = rendered.filter((block) => low.includes(block));
  const liveBlocks = findPemBlocks(field.live ?? "").filter((block) => !fixed.includes(block));
  function namesOf(block: string): string | undefined {
    return cryptography.readCertificate(block)?.names.toSorted().join("\n");
  }
  // Match each block to a live one of the same type (key or certificate): by names, or else by position.
  const live = rendered.map((block) => {
    const [renderedOfType = [], liveOfType = []] = [generated, liveBlocks].map((blocks) =>
      blocks.filter((each) => isKey(each) === isKey(block)),
    );
    const [renderedWithSameNames = [], liveWithSameNames = []] = [renderedOfType, liveOfType].map(
      (blocks) => blocks.filter((each) => namesOf(each) === namesOf(block)),
    );
    const atPosition =
      renderedOfType.length === liveOfType.length
        ? liveOfType[renderedOfType.indexOf(block)]
        : undefined;
    return liveWithSameNames[renderedWithSameNames.indexOf(block)] ?? atPosition;
  });
  return [{ field, rendered, low, high, live }];
}

function isKey(block: string): boolean {
  return !block.startsWith("-----BEGIN CERTIFICATE");
}

function findGeneratedCertificates(
  pemFields: readonly PemField[],
  context: Context,
): readonly GeneratedCertificate[] {
  const { cryptography } = context;
  const markersByBlock = new Map(
    pemFields.flatMap(({ rendered, low, high }) =>
      rendered.flatMap((block, index) =>
        low.includes(block) ? [] : [[block, [low[index], high[index]]] as const],
      ),
    ),
  );
  const keys = [...markersByBlock.keys()].filter(isKey);
  if (keys.length === markersByBlock.size) return [];
  const issuers = [
    ...pemFields.flatMap(({ rendered }) => rendered),
    ...context.fixedTexts().flatMap(({ pemBlocks }) => pemBlocks),
  ].filter((block) => !isKey(block));
  function fieldsContaining(block: string | undefined): readonly PemField[] {
    return pemFields.filter(({ rendered }) => rendered.some((each) => each === block));
  }
  function liveBlocksFor(block: string | undefined): readonly string[] {
    const blocks = fieldsContaining(block).flatMap(
      ({ rendered, live }) => live[rendered.indexOf(block ?? "")] ?? [],
    );
    return [...new Set(blocks)];
  }
  return [...markersByBlock].flatMap(([pem, markers]) => {
    const certificate = cryptography.readCertificate(pem);
    if (certificate === undefined) return [];
    const key = keys.find((each) => cryptography.publicKeyOf(each) === certificate.publicKey);
    const isSelfSigned = cryptography.isIssuedBy(pem, pem);
    return {
      pem,
      key,
      certificate,
      markers,
      pemFields: [...fieldsContaining(pem), ...fieldsContaining(key)],
      liveCertificates: liveBlocksFor(pem),
      liveKeys: liveBlocksFor(key),
      needsKey: !fieldsContaining(key).every(isOptional),
      sharesKey: [...markersByBlock.keys()].some(
        (each) =>
          each !== pem && cryptography.readCertificate(each)?.publicKey === certificate.publicKey,
      ),
      isSelfSigned,
      issuer: isSelfSigned ? undefined : issuers.find((each) => cryptography.isIssuedBy(pem, each)),
    };
  });
}

/** Whether the field's object is absent and may stay so, like a finished hook. */
function isOptional({ field }: PemField): boolean {
  return field.object.access === "optional";
}

function listChain(
  parent: GeneratedCertificate,
  certificates: readonly GeneratedCertificate[],
): readonly GeneratedCertificate[] {
  const children = certificates.filter(({ issuer }) => issuer === parent.pem);
  return [parent, ...children.flatMap((child) => listChain(child, certificates))];
}

/**
 * Chooses a key pair for a certificate and for every certificate that it signs. It takes the first
 * usable pair that also leaves a usable pair for each signed certificate. Certificates that are
 * only in `optional` objects need none.
 */
function choosePairs(
  generated: GeneratedCertificate,
  issuer: KeyPair | undefined,
  certificates: readonly GeneratedCertificate[],
  context: Context,
): Choices | undefined {
  const children = certificates.filter((each) => each.issuer === generated.pem);
  for (const pair of listUsablePairs(generated, issuer, context)) {
    const results = children.map(
      (child) =>
        choosePairs(child, pair, certificates, context) ??
        (child.pemFields.every(isOptional) ? [] : null),
    );
    if (results.every((each) => each !== null)) return [[generated, pair], ...results.flat()];
  }
  return undefined;
}

/**
 * The usable pairs of certificate and key, least disruptive first: the live pair, a certificate
 * reissued for the live key, the newly rendered pair, and a CA with a new key.
 */
function* listUsablePairs(
  generated: GeneratedCertificate,
  issuer: KeyPair | undefined,
  context: Context,
): Generator<KeyPair> {
  const { cryptography } = context;
  const live = generated.liveCertificates.flatMap((pem) => {
    const certificate = cryptography.readCertificate(pem);
    if (certificate === undefined) return [];
    const matchesChart =
      matchesFixedProperties(certificate, generated) &&
      (issuer === undefined || cryptography.isIssuedBy(pem, issuer.pem));
    const key = generated.liveKeys.find(
      (each) => cryptography.publicKeyOf(each) === certificate.publicKey,
    );
    return { pem, key, matchesChart, isValid: isCurrent(certificate, context) };
  });
  yield* live.filter(
    ({ key, matchesChart, isValid }) =>
      matchesChart && isValid && (key !== undefined || !generated.needsKey),
  );
  // A certificate that is due or missing is reissued for the live key, so the key does not change.
  for (const key of generated.liveKeys.filter((each) => each !== generated.key)) {
    const current = live.find((each) => each.key === key);
    if (current?.matchesChart === false && !generated.sharesKey) continue;
    const { pem } = current?.matchesChart === true ? current : generated;
    yield* issue(generated, { pem, key }, issuer, context);
  }
  const isRenderedUsable =
    isCurrent(generated.certificate, context) &&
    (issuer === undefined || cryptography.isIssuedBy(generated.pem, issuer.pem));
  yield* isRenderedUsable ? [generated] : issue(generated, generated, issuer, context);
  if (generated.key !== undefined) return;
  // The chart drops this CA's key, so a cached render has nothing to sign with.
  const key = findGivenKey(generated) ?? cryptography.inventKey(generated.pem);
  if (key !== undefined) yield* issue(generated, { pem: generated.pem, key }, issuer, context);
}

/** The private key that the chart passes to a function such as `genCAWithKey`, unless it is random. */
function findGivenKey({ markers }: GeneratedCertificate): string | undefined {
  const [low = [], high = []] = markers.map(argumentsOf);
  return low
    .map((each, index) => (each === high[index] ? textAt(each) : undefined))
    .find((each) => each?.includes("PRIVATE KEY-----"));
}

/**
 * Whether a live certificate has the rendered names and key and, if the render lacks the CA, the
 * rendered issuer. Properties that come from a random argument are not compared.
 */
function matchesFixedProperties(live: Certificate, generated: GeneratedCertificate): boolean {
  const { certificate, markers } = generated;
  const [low = [], high = []] = markers.map(argumentsOf);
  const [names, otherNames] = [namesIn(low), namesIn(high)];
  const fixedNames = names.filter((each) => each !== "" && otherNames.includes(each));
  function isRandomName(name: string): boolean {
    return !isJsonEqual(names, otherNames) && !fixedNames.some((each) => name.endsWith(each));
  }
  return (
    live.names.length === certificate.names.length &&
    certificate.names.every((name) => live.names.includes(name) || isRandomName(name)) &&
    (findGivenKey(generated) === undefined || live.publicKey === certificate.publicKey) &&
    (!hasFixedIssuer(generated) || live.issuer === certificate.issuer)
  );
}

/** Whether its CA is not in the render, and is the same in each. */
function hasFixedIssuer({ isSelfSigned, issuer, markers }: GeneratedCertificate): boolean {
  const [low = [], high = []] = markers.map(argumentsOf);
  return (
    issuer === undefined &&
    !isSelfSigned &&
    low.every((each, index) => textAt(each, "Cert") === textAt(high, index, "Cert"))
  );
}

/** The arguments of the call that a marker stands for. Its body is the base64 of `[letter, function, ...arguments]`. */
function argumentsOf(marker = ""): readonly Json[] {
  const body = marker.replace(/-----[A-Z ]+-----|\s/g, "");
  return listAt(parseJson(decodeBase64Utf8(body) ?? "")).slice(2);
}

function namesIn(call: readonly Json[]): readonly string[] {
  const texts = call.flatMap(
    (each) => textAt(each) ?? listAt(each).flatMap((item) => textAt(item) ?? []),
  );
  return texts.filter((each) => !each.startsWith("-----"));
}

/** Signs the certificate again, if the issuer's key is known. */
function issue(
  generated: GeneratedCertificate,
  { pem: template, key }: KeyPair,
  issuer: KeyPair | undefined,
  { cryptography, nowMs }: Context,
): readonly KeyPair[] {
  const { certificate, isSelfSigned } = generated;
  // If the chart generates a CA and does not store it, no client has that CA, so the certificate can be self-signed.
  const signsItself = isSelfSigned || (issuer === undefined && !hasFixedIssuer(generated));
  const issuerKey = signsItself ? key : issuer?.key;
  if (issuerKey === undefined || certificate.notAfterMs <= certificate.notBeforeMs) return [];
  const dates = findNewValidity(certificate, nowMs);
  const pem = cryptography.issue({ template, key, issuer: issuer?.pem, issuerKey, ...dates });
  return pem === undefined ? [] : [{ pem, key }];
}

function fillChosenBlocks(
  pemField: PemField,
  certificates: readonly GeneratedCertificate[],
  choices: ReadonlyMap<GeneratedCertificate, KeyPair>,
): GeneratedText {
  const { field, rendered, low, live } = pemField;
  if (!certificates.some(({ pemFields }) => pemFields.includes(pemField))) return field;
  const blocks = rendered.map((block, index) => {
    const generated = certificates.find(({ pem, key }) => block === pem || block === key);
    if (generated === undefined) return low.includes(block) ? block : (live[index] ?? block);
    return choices.get(generated)?.[isKey(block) ? "key" : "pem"];
  });
  if (!blocks.every((block) => block !== undefined)) {
    return { ...field, holdReason: "certificate-issuer" };
  }
  const { text, holdReason } = chooseSurroundingText(field, PEM);
  return { ...field, text: holdReason ? text : fillPemBlocks(text, blocks), holdReason };
}

/**
 * Why the fields of a certificate chain must not change; `undefined` if they may. A CA and the
 * certificates that it signs work only together, so either all are updated or none is.
 */
function findChainHoldReason(chainFields: readonly GeneratedText[]): HoldReason | undefined {
  if (chainFields.some(({ object }) => object.access === "unknown")) return "unknown-source";
  if (chainFields.some(({ holdReason }) => holdReason === "lost")) return "lost";
  const hasFieldThatCannotChange = chainFields.some(
    ({ object: { access }, text, live, holdReason }) =>
      access !== "optional" &&
      (["mixed-text", "changed-input"].includes(holdReason ?? "") ||
        (access !== "writable" && text !== live)),
  );
  return hasFieldThatCannotChange ? "certificate-holder" : undefined;
}
