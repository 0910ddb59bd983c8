import { isPair, isScalar, visit } from "yaml";
import { BCRYPT_HASH, findEmbedded } from "../../../core/manifests/inputs/generated/embedded.ts";
import type { HashInput } from "../../../core/manifests/inputs/generated/generated-fields.ts";
import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { unpackDependencyArchives } from "./archive.ts";
import type { Files } from "./inputs.ts";

const TEMPLATE_PATH = /\/templates\//;
const VALUES_PATH = /(?<!\/Chart)\.(?:ya?ml|json)$/;
const CALLS_HASH = /\b(?:htpasswd|bcrypt)\b/;
const CALLS_SHA = /\bsha(?:1|256|512)sum\b/;

/** The strings for a SHA are stored with each generated field, so only the first short ones are kept. */
const SHA_INPUTS_MAX = { count: 300, length: 100 };

/**
 * Collects the strings that may be the password behind a salted hash (bcrypt) in a chart's output.
 * They are the chart's values, the literals of templates that call a hash function, and `secrets`.
 * Files with shallower paths come first, because their values override those of deeper files.
 *
 * Without such a hash, it collects the possible parts of a generated SHA, or returns `undefined`.
 *
 * @param secrets The values that were decrypted or looked up.
 */
export function findHashInputs(
  files: Files,
  secrets: readonly string[],
  output: string,
  pinnedOutput = output,
): readonly HashInput[] | undefined {
  if (findEmbedded(output, BCRYPT_HASH).length > 0) return listInputs(files, secrets, CALLS_HASH);
  if (!hasGeneratedSha(output, pinnedOutput)) return undefined;
  return [...new Set(listInputs(files, secrets, CALLS_SHA).map(([, text]) => text))]
    .filter(({ length }) => length <= SHA_INPUTS_MAX.length)
    .slice(0, SHA_INPUTS_MAX.count)
    .map((text) => ["", text]);
}

/** The checksum annotations that most charts have do not count. */
function hasGeneratedSha(output: string, pinnedOutput: string): boolean {
  const fixedLines = new Set(pinnedOutput.split("\n"));
  return output
    .split("\n")
    .filter((line) => !fixedLines.has(line) && !line.includes("checksum/"))
    .flatMap((line) => line.match(/[A-Za-z0-9+/]{32,}={0,2}/g) ?? [])
    .some((word) => /[0-9a-f]{32}/.test(word + Buffer.from(word, "base64").toString("latin1")));
}

function listInputs(files: Files, secrets: readonly string[], call: RegExp): readonly HashInput[] {
  const inputs = [...unpackDependencyArchives(files)]
    .toSorted(([a], [b]) => a.split("/").length - b.split("/").length || (a < b ? -1 : 1))
    .flatMap(([path, bytes]) => {
      if (TEMPLATE_PATH.test(path)) return findLiterals(bytes.toString(), call);
      return VALUES_PATH.test(path) && !path.includes("/crds/")
        ? findScalars(bytes.toString())
        : [];
    });
  return [...inputs, ...secrets.toSorted().map((secret) => ["secret", secret] as const)];
}

/** The string literals in a template's `{{ }}` actions, each as `[action, literal]`. */
function findLiterals(template: string, call: RegExp): readonly HashInput[] {
  if (!call.test(template)) return [];
  return (template.match(/\{\{[^{}]{0,2000}\}\}/g) ?? []).flatMap((action) =>
    [...action.matchAll(/"([^"]*)"|`([^`]*)`/g)].map(
      ([, quoted, raw = ""]) => [action, quoted ?? raw] as const,
    ),
  );
}

/** The scalar values in a YAML file, each as `[nearest key, value]`. */
function findScalars(text: string): readonly HashInput[] {
  const inputs: HashInput[] = [];
  visit(parseSyntaxTrees(text)[0] ?? null, {
    Scalar(role, { value }, ancestors) {
      const key = ancestors.findLast(isPair)?.key;
      if (role !== "key") inputs.push([isScalar(key) ? String(key.value) : "", String(value)]);
    },
  });
  return inputs;
}
