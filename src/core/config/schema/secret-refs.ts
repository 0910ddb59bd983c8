import { type Checked, invalid } from "../../model/values/checked.ts";
import { dnsLabel, section, text } from "./fields.ts";

export const secretRefConfig = section({
  name: text(checkSecretName).describe("Name of the Secret."),
  namespace: dnsLabel.describe("Namespace of the Secret."),
});

/** The Secrets with a server's credentials and certificates. */
export const secretRefKeys = {
  secretRef: secretRefConfig
    .optional()
    .describe("Secret with the credentials for the repository or registry."),
  certSecretRef: secretRefConfig
    .optional()
    .describe("Secret with `ca.crt`, or `tls.crt` and `tls.key`."),
};

function checkSecretName(name: string): Checked<string> {
  if (/^[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?$/.test(name)) return { ok: true, value: name };
  return invalid("is not a valid name", "the name of a Secret");
}
