import {
  isJsonList,
  type Json,
  type JsonObject,
  type PathSegment,
  textAt,
  valueAt,
} from "../../model/object/json.ts";

/** A value that SOPS encrypted. It looks the same in YAML, JSON, dotenv, INI and binary files. */
export const CIPHERTEXT = /ENC\[AES256_GCM,data:[\w+/=]*,iv:[\w+/=]{16}/;

/** Matches the start of SOPS ciphertext in base64, at each of the three byte offsets. */
const ENCODED_CIPHERTEXT =
  /RU5DW0FFUzI1Nl9HQ00sZGF0|TkNbQUVTMjU2X0dDTSxkYXRh|Q1tBRVMyNTZfR0NNLGRhdGE6/;

/** Whether an operator in the cluster decrypts the object, so that it must be applied as it is. */
export function isDecryptedInCluster(object: Json): boolean {
  return ["SopsSecret", "GlobalSopsSecret"].includes(textAt(object, "kind") ?? "");
}

/** The path of the first field that holds SOPS ciphertext, as text or in base64. */
export function findCiphertext(object: JsonObject): readonly PathSegment[] | undefined {
  return isDecryptedInCluster(object) ? undefined : findCiphertextPath(object);
}

function findCiphertextPath(value: Json): readonly PathSegment[] | undefined {
  if (typeof value === "string") {
    // kustomize wraps base64 into lines.
    const isCiphertext =
      CIPHERTEXT.test(value) || ENCODED_CIPHERTEXT.test(value.replaceAll("\n", ""));
    return isCiphertext ? [] : undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  // This visits every value of a document. `Object.entries` is several times slower.
  for (const step of isJsonList(value) ? value.keys() : Object.keys(value)) {
    const path = findCiphertextPath(valueAt(value, step) ?? null);
    if (path !== undefined) return [step, ...path];
  }
  return undefined;
}

/**
 * Whether a file is encrypted and may be a manifest. SOPS leaves field names such as `kind`
 * readable, unless it encrypts the whole file into one `data` field. Files with neither field, such
 * as another tool's values, are not decrypted.
 */
export function mayBeEncryptedManifest(text: string): boolean {
  return text.includes("ENC[") && /^kind:|"kind":|^[ \t]*"data": ?"ENC\[/m.test(text);
}
