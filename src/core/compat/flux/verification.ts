// Source: `verifySignature` in internal/controller/ocirepository_controller.go of
// github.com/fluxcd/source-controller.

import type { StackConfig } from "../../config/agent-config.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import type { Warning } from "../../manifests/manifest.ts";
import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";
import type { FieldRule } from "../fields.ts";
import { describeToolObject, type ToolObject } from "../tool.ts";
import { inlineRepositoryOf } from "./inline-repository.ts";
import type { VerifySpec } from "./specs.ts";

/** The field that asks for a signature check, by kind, as `children.accept` names it. */
export const VERIFY_FIELDS: Readonly<Record<string, string>> = {
  GitRepository: "GitRepository.spec.verify",
  HelmRelease: "HelmRelease.spec.chart.spec.verify",
  OCIRepository: "OCIRepository.spec.verify",
};

/** @param path Leads from `spec` to `verify`. */
export function cosignRule(note: string, ...path: readonly string[]): FieldRule {
  return {
    status: "honoured",
    note: `${note}, with the provider \`cosign\` only`,
    isSupportedIn: (spec) => (textAt(spec, ...path, "provider") || "cosign") === "cosign",
  };
}

function verifyOf({ id, body }: ToolObject): JsonObject | undefined {
  const path = VERIFY_FIELDS[id.kind]?.split(".").slice(1);
  return path && objectAt(body, ...path);
}

/** Whether the object verifies by identity, and names no trusted root of its own. */
export function needsTrustedRoot(object: ToolObject): boolean {
  const verify = verifyOf(object);
  return (
    verify !== undefined && (verify["secretRef"] ?? verify["trustedRootSecretRef"]) === undefined
  );
}

/** Warns if the object asks for a signature check that `children.accept` skips. */
export function warnOfSkippedCheck(
  object: ToolObject,
  { children }: StackConfig,
): readonly Warning[] {
  const { id, where } = object;
  const kinds = inlineRepositoryOf(object.body) ? [id.kind, "OCIRepository"] : [id.kind];
  const field = children?.accept?.find((each) =>
    kinds.some((kind) => VERIFY_FIELDS[kind] === each),
  );
  if (field === undefined || verifyOf(object) === undefined) return [];
  const what = `the signature for ${describeToolObject(id)} is not verified, because children.accept lists ${field}`;
  return [{ where, what, topic: field }];
}

/**
 * The keys of a stack's `verify`. There are none if `children.accept` skips the check, or if `cosignRule`
 * holds the child.
 */
export function verifyKeysOf(
  verify: VerifySpec | undefined,
  object: ToolObject,
  parent: StackConfig,
): JsonObject | undefined {
  if (verify?.provider !== "cosign" || warnOfSkippedCheck(object, parent).length > 0) {
    return undefined;
  }
  const { namespace } = object.id;
  const { secretRef, trustedRootSecretRef, matchOIDCIdentity } = verify;
  if (secretRef !== undefined) return { secretRef: { ...secretRef, namespace } };
  return withoutUnset({
    // Without a list, Flux trusts every identity.
    identities:
      matchOIDCIdentity.length > 0 ? matchOIDCIdentity : [{ issuer: ".*", subject: ".*" }],
    secretRef: trustedRootSecretRef && { ...trustedRootSecretRef, namespace },
  });
}
