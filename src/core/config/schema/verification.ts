import { z } from "zod";
import { optionalString, plainString, section } from "./fields.ts";
import { secretRefConfig } from "./secret-refs.ts";

const identity = section({
  issuer: plainString.describe("Anchored Go regular expression for the certificate's OIDC issuer."),
  subject: plainString.describe("Anchored Go regular expression for the certificate's identity."),
});

/** `verify` of a chart or an artifact in a registry. */
export const verificationConfig = section({
  keysFile: optionalString.describe(
    "Public keys of cosign, one of which must have signed. A child cannot set it.",
  ),
  secretRef: secretRefConfig
    .optional()
    .describe(
      "Secret with public keys of cosign in `*.pub`, or for `identities` with `trusted_root.json`.",
    ),
  identities: z.array(identity).min(1).max(20).optional(),
}).refine(
  ({ keysFile, secretRef, identities }) =>
    identities === undefined ? (keysFile ?? secretRef) !== undefined : keysFile === undefined,
  {
    message: "must name either keys or identities",
    params: { expected: "keysFile, secretRef or identities" },
  },
);
