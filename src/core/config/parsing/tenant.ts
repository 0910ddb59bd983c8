import { z } from "zod";
import { type Checked, invalid } from "../values/checked.ts";
import { CHECK_TEXT } from "../values/text.ts";
import { section, text } from "./fields.ts";

/** `stacks[].serviceAccount` */
export const serviceAccountConfig = text(checkServiceAccount);

/** `stacks[].allow` */
export const allowConfig = section({
  namespaces: z.array(text(CHECK_TEXT.label)).default([]),
  kinds: z.array(text(CHECK_TEXT.kind)).default([]),
});

function checkServiceAccount(written: string): Checked<{ namespace?: string; name: string }> {
  const [, namespace, name] =
    /^(?:([^/]+)\/)?([a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?)$/.exec(written) ?? [];
  if (name === undefined || !CHECK_TEXT.label(namespace ?? "default").ok) {
    return invalid(
      "is not a valid service account",
      "name or namespace/name, such as shop/deployer",
    );
  }
  return { ok: true, value: namespace === undefined ? { name } : { namespace, name } };
}
