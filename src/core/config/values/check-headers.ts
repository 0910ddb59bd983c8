import { type Checked, invalid } from "../../model/values/checked.ts";

/** These choose the server behind a proxy, which `external.allow` must decide, or frame the request. */
const RESERVED_NAME =
  /^(?:host|forwarded|x-forwarded-(?:host|port|proto)|connection|keep-alive|upgrade|expect|te|trailer|transfer-encoding|content-length|accept-encoding|proxy-.*)$/i;

export function checkHeaderName(name: string): Checked<string> {
  if (!/^[A-Za-z][\w-]{0,99}$/.test(name)) {
    return invalid("is not a valid header name", "a name such as X-Scope-OrgID");
  }
  return RESERVED_NAME.test(name)
    ? invalid("is a header that a check cannot set", "a name such as X-Scope-OrgID")
    : { ok: true, value: name };
}

export function isHeaderValue(value: string): boolean {
  return /^[\x20-\x7e]{1,4096}$/.test(value);
}

export function checkHeaderValue(value: string): Checked<string> {
  if (isHeaderValue(value)) return { ok: true, value };
  return invalid("is not a valid header value", "one line of up to 4,096 ASCII characters");
}

export function checkSecretKey(key: string): Checked<string> {
  if (/^[\w.-]{1,253}$/.test(key)) return { ok: true, value: key };
  return invalid("is not a valid key of a Secret", "a key such as api-key");
}
