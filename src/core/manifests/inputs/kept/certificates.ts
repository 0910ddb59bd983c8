import type { Certificate, Cryptography } from "../../../model/base/cryptography.ts";
import { decodeBase64Utf8 } from "../../../model/base/encoding.ts";
import { isJsonEqual, type Json, listAt, parseJson, textAt } from "../../../model/object/json.ts";
import { fillPemBlocks, findPemBlocks, PEM } from "../generated/embedded.ts";
import {
  chooseSurroundingText,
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
 * certificate is kept if it has the chart's names, has not expired, matches its key and verifies
 * against its CA. Otherwise a new one is used. The result depends only on the render and the cluster,
 * so a CA and its certificates converge even if only some were written.
 */
export function keepCertificates(
  texts: readonly GeneratedText[],
  context: Context,
): readonly GeneratedText[] {
  const pemFields = texts.flatMap((field) => toPemField(field, context.cryptography));
  const certificates = findGeneratedCertificates(pemFields, context);
  const roots = certificates.filter(
    ({ issuer }) => !certificates.some(({ pem }) => pem === issuer),
  );
  const choices = roots.flatMap((root) => {
    const issuer = root.issuer === undefined ? undefined : { pem: root.issuer, key: undefined };
    return choosePairs(root, issuer, certificates, context) ?? [];
  });
  const results = new Map(
    pemFields.map((each) => [each.field, fillChosenBlocks(each, certificates, new Map(choices))]),
  );
  for (const root of roots) {
    const chainFields = fieldsOfChain(root, certificates).map(({ field }) => field);
    const holdReason = findChainHoldReason(chainFields.flatMap((each) => results.get(each) ?? []));
    if (holdReason === undefined) continue;
    for (const field of chainFields) {
      const result = results.get(field) ?? field;
      const canBeHeld = ["writable", "install-only"].includes(field.object.access);
      if (!canBeHeld || result.text === field.live) continue;
      const isDependent = holdReason === "lost" && field.live !== undefined;
      results.set(field, { ...field, holdReason: isDependent ? "unknown-source" : holdReason });
    }
  }
  return texts.map((field) => results.get(field) ?? field);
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

function fieldsOfChain(
  parent: GeneratedCertificate,
  certificates: readonly GeneratedCertificate[],
): readonly PemField[] {
  const children = certificates.filter(({ issuer }) => issuer === parent.pem);
  return [...parent.pemFields, ...children.flatMap((child) => fieldsOfChain(child, certificates))];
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
      matchesFixedProperties(certificate, generated) &&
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
  const hasFixedKey = low.some(
    (each, index) => textAt(each)?.includes("PRIVATE KEY-----") === true && each === high[index],
  );
  const hasFixedIssuer =
    generated.issuer === undefined &&
    !generated.isSelfSigned &&
    low.every((each, index) => textAt(each, "Cert") === textAt(high, index, "Cert"));
  return (
    live.names.length === certificate.names.length &&
    certificate.names.every((name) => live.names.includes(name) || isRandomName(name)) &&
    (!hasFixedKey || live.publicKey === certificate.publicKey) &&
    (!hasFixedIssuer || live.issuer === certificate.issuer)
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

/**
 * Signs the certificate again, if the issuer's key is known. A cached render may be older than its
 * certificates' lifetime, so the dates must move forward. They move by whole lifetimes, so that
 * each pass gets the same result.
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
  const elapsedLifetimes = Math.max(0, Math.floor((nowMs - certificate.notBeforeMs) / lifetimeMs));
  const notBeforeMs = certificate.notBeforeMs + elapsedLifetimes * lifetimeMs;
  const dates = { notBeforeMs, notAfterMs: notBeforeMs + lifetimeMs };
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
