import { createHmac } from "node:crypto";
import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";

/**
 * Computes, without the product's code, the digest of a Secret or ConfigMap that Lockstep puts into
 * a pod template annotation to restart the workload. It is an HMAC-SHA-256 with the key `k1` of
 * `keySecret`, over the kind, the type, and the entries of `data` and `binaryData` (their count,
 * then each key and value). Each part has a four-byte length prefix.
 */
export async function contentDigest(keySecret: ObjectAddress, source: JsonObject): Promise<string> {
  const key = Buffer.from(textAt(await admin().get(keySecret), "data", "k1") ?? "", "base64");
  const isSecret = textAt(source, "kind") === "Secret";
  const keyId = createHmac("sha256", key).update("id").digest("hex").slice(0, 8);
  const parts = [
    textAt(source, "kind") ?? "",
    textAt(source, "type") ?? "",
    ...encodeEntries(objectAt(source, "data"), isSecret ? "base64" : "utf8"),
    "binaryData",
    ...encodeEntries(objectAt(source, "binaryData"), "base64"),
  ].map((part) => Buffer.from(part));
  const bytes = Buffer.concat(parts.flatMap((part) => [lengthPrefix(part), part]));
  return `k1-${keyId}.${createHmac("sha256", key).update(bytes).digest("hex").slice(0, 32)}`;
}

function encodeEntries(
  data: JsonObject | undefined,
  encoding: "base64" | "utf8",
): readonly (string | Buffer)[] {
  const keys = Object.keys(data ?? {}).toSorted();
  return [
    String(keys.length),
    ...keys.flatMap((key) => [key, Buffer.from(textAt(data, key) ?? "", encoding)]),
  ];
}

function lengthPrefix(part: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(part.length);
  return length;
}
