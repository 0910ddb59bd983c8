import { exists } from "../evidence/cluster.ts";
import type { Evidence } from "../evidence/evidence.ts";
import { OUTPUT_KINDS, type Output } from "../evidence/outputs.ts";
import type { Verdict, Violation } from "../verdict.ts";

/** A shorter value, such as a user name, may occur in an output by chance. */
const LENGTH_MIN = 12;

/**
 * Checks that no output contains a secret from the run's journal, or a value of any Secret in the
 * audit log. It searches for each value as plain text, URL-encoded, JSON-escaped, in hexadecimal,
 * and at any position in base64.
 */
export async function checkSecrets(
  evidence: Omit<Evidence, "repository">,
  outputs: AsyncIterable<Output> | Iterable<Output>,
): Promise<Verdict> {
  const secrets = findSecrets(evidence);
  const search = searchFor(
    [...secrets].flatMap(([value, name]) =>
      encodingsOf(value).map(([encoding, text]) => ({ text, name: `${name} ${encoding}` })),
    ),
  );
  const counts = new Map(OUTPUT_KINDS.map((kind) => [kind, 0]));
  const violations = new Map<string, Violation>();
  for await (const { kind, text, ...source } of outputs) {
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    for (const name of search(text)) {
      const id = `${kind} ${name}`;
      if (!violations.has(id)) violations.set(id, { ...source, message: `contains ${name}` });
    }
  }
  return {
    rule: "no secret in any output",
    cases: { secrets: secrets.size, ...Object.fromEntries(counts) },
    violations: [...violations.values()],
  };
}

/** Maps each secret value to the name that violations use for it. */
function findSecrets({ cluster, journal }: Omit<Evidence, "repository">): Map<string, string> {
  const stored = cluster.namespaces().flatMap((namespace) =>
    cluster
      .keys(namespace)
      .filter((key) => key.startsWith("secrets/"))
      .flatMap((key) => cluster.changes(namespace, key).map(({ state }) => state))
      .filter(exists)
      .flatMap(({ metadata, data = {} }) =>
        Object.entries(data).map(([field, encoded]) => ({
          name: `${field} of Secret ${namespace}/${metadata.name}`,
          value: atob(encoded),
        })),
      )
      // Kubernetes writes the name of the namespace into the Secret of a ServiceAccount's token.
      .filter(({ value }) => value !== namespace),
  );
  const secrets = [...stored, ...journal.secrets].filter(({ value }) => value.length >= LENGTH_MIN);
  return new Map(secrets.map(({ name, value }) => [value, name]));
}

/** Pairs of an encoding's name and the value in that encoding. */
function encodingsOf(value: string): readonly (readonly [string, string])[] {
  const bytes = Buffer.from(value, "latin1");
  // Base64 encodes three bytes at a time, so a value has three forms, depending on the text before it.
  const inBase64 = [0, 1, 2].map((offset) => {
    const length = Math.floor((bytes.length - offset) / 3) * 3;
    return ["in base64", bytes.subarray(offset, offset + length).toString("base64")] as const;
  });
  return [
    ["URL-encoded", encodeURIComponent(value)],
    ["in JSON", JSON.stringify(value).slice(1, -1)],
    ["as text", value],
    ["in hexadecimal", bytes.toString("hex")],
    ...inBase64,
  ];
}

interface Needle {
  readonly name: string;
  readonly text: string;
}

/**
 * A rolling hash. Each character shifts it by two bits, so it depends only on the last `LENGTH_MIN`
 * characters.
 */
function nextHash(hash: number, code: number): number {
  return ((hash << 2) ^ code) & ((1 << (2 * LENGTH_MIN)) - 1);
}

/**
 * Returns a function that finds the names of the needles in a text. It looks for thousands of
 * needles in a single scan, because an hour's outputs amount to gigabytes.
 */
function searchFor(needles: readonly Needle[]): (text: string) => readonly string[] {
  const isCandidate = new Uint8Array(1 << (2 * LENGTH_MIN));
  const needlesByHash = new Map<number, Needle[]>();
  for (const needle of new Map(needles.map((each) => [each.text, each])).values()) {
    const hash = needle.text.split("").reduce((sum, each) => nextHash(sum, each.charCodeAt(0)), 0);
    isCandidate[hash] = 1;
    needlesByHash.set(hash, [...(needlesByHash.get(hash) ?? []), needle]);
  }
  return (text) => {
    const names: string[] = [];
    for (let index = 0, hash = 0; index < text.length; index += 1) {
      hash = nextHash(hash, text.charCodeAt(index));
      if (isCandidate[hash] === 0) continue;
      for (const needle of needlesByHash.get(hash) ?? []) {
        if (text.endsWith(needle.text, index + 1)) names.push(needle.name);
      }
    }
    return names;
  };
}
