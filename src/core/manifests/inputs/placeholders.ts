import { type Digest } from "../../model/base/digest.ts";
import { type Parsed } from "../../model/base/problem.ts";
import { isJsonList, isJsonObject } from "../../model/object/json.ts";
import type { KustomizeSettings } from "../files/overlay.ts";
import type { HelmSettings } from "../render/settings.ts";
import type { CommonMetadata } from "./common-metadata.ts";
import { holdsSecret } from "./secret-fields.ts";
import { type Variables } from "./variables/substitution.ts";

/**
 * A placeholder for a secret, for rendering an unmerged pull request. It is valid as base64, as a name
 * and as a label value.
 */
export function placeholderOf(hexDigest: string): string {
  return `x${hexDigest.slice(0, 23)}`;
}

export function isPlaceholder(text: string): boolean {
  return /^x[0-9a-f]{23}$/.test(text);
}

/** Replaces the values that come from Secrets. A placeholder depends on the variable's name alone. */
function hideVariables(
  variables: Parsed<Variables | undefined>,
  digest: Digest,
): Parsed<Variables | undefined> {
  if (!variables.ok || variables.value === undefined) return variables;
  const { values, secretNames } = variables.value;
  const placeholders = Object.fromEntries(
    secretNames.map((name) => [name, placeholderOf(digest(name))]),
  );
  return { ok: true, value: { ...variables.value, values: { ...values, ...placeholders } } };
}

/** The placeholders for a secret in a setting. They are constant, because a digest would let a reader test guesses. */
const TEXT_PLACEHOLDER = placeholderOf("5ec2e75ec2e75ec2e75ec2e7");
const NUMBER_PLACEHOLDER = 29_876;

/**
 * The placeholder for a secret. An existing placeholder is kept, so that a diff still shows a
 * change of the ciphertext from which it was derived.
 */
export function placeholderForSecret(secret: string | number): string | number {
  if (typeof secret === "number") return NUMBER_PLACEHOLDER;
  if (/^\d+$/.test(secret)) return String(NUMBER_PLACEHOLDER);
  return isPlaceholder(secret) ? secret : TEXT_PLACEHOLDER;
}

/** A copy of plain data with placeholders for the secrets in its keys, strings and numbers. */
export function hideSecrets<Data>(data: Data, secrets: readonly string[]): Data {
  const longestFirst = secrets.toSorted((a, b) => b.length - a.length);
  function visit(value: unknown): unknown {
    if (typeof value === "number") {
      return secrets.includes(String(value)) ? placeholderForSecret(value) : value;
    }
    if (typeof value === "string") return longestFirst.reduce(hideInText, value);
    if (isJsonList(value)) return value.map(visit);
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, each]) => [hideKey(key), visit(each)]),
    );
  }
  /**
   * Purely alphabetic secrets are not replaced in keys, where they are usually field names such as
   * `password`.
   */
  function hideKey(key: string): string {
    return longestFirst.filter((each) => !/^[A-Za-z]*$/.test(each)).reduce(hideInText, key);
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- strings and numbers keep their types
  return secrets.length === 0 ? data : (visit(data) as Data);
}

function hideInText(text: string, secret: string): string {
  return holdsSecret(text, secret)
    ? text.replaceAll(secret, String(placeholderForSecret(secret)))
    : text;
}

interface RenderInputs {
  readonly helm: HelmSettings;
  readonly kustomize?: KustomizeSettings | undefined;
  readonly commonMetadata?: CommonMetadata | undefined;
  readonly variables?: Parsed<Variables | undefined>;
  readonly secrets?: readonly string[] | undefined;
}

/**
 * Replaces the secrets in render inputs with placeholders. An unmerged pull request could otherwise
 * print a secret in a form that masking does not recognize.
 */
export function withPlaceholders<Inputs extends RenderInputs>(
  inputs: Inputs,
  digest: Digest,
): Inputs {
  const { helm, kustomize, commonMetadata, secrets } = inputs;
  const variables = hideVariables(inputs.variables ?? { ok: true, value: undefined }, digest);
  if (secrets === undefined) return { ...inputs, variables };
  const { values, parameters, postRenderers } = helm;
  return {
    ...inputs,
    variables,
    helm: { ...helm, ...hideSecrets({ values, parameters, postRenderers }, secrets) },
    kustomize: kustomize && {
      ...hideSecrets(kustomize, secrets),
      namespace: kustomize.namespace,
      components: kustomize.components,
    },
    commonMetadata: hideSecrets(commonMetadata, secrets),
    secrets: [...new Set(secrets.map((each) => String(placeholderForSecret(each))))],
  };
}
