import type { RemoteHost } from "../../manifests/render/settings.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkHostAndPort } from "./network.ts";

/** Printable ASCII without `#`, `\` and braces follows the host. */
const CHECK_URL = /^(https?):\/\/([^/?]+)(?:[/?][!"$-[\]-z|~]{0,2048})?$/;

/** The server of a check's URL, with its scheme's port by default. `undefined` if the URL is invalid. */
export function serverOfCheckUrl(url: string): RemoteHost | undefined {
  const [, scheme, authority = ""] = CHECK_URL.exec(url) ?? [];
  const checked = checkHostAndPort(authority);
  if (!checked.ok) return undefined;
  const { host, port = scheme === "https" ? 443 : 80 } = checked.value;
  return { host, port };
}

export function checkHttpUrl(url: string): Checked<string> {
  if (serverOfCheckUrl(url) !== undefined) return { ok: true, value: url };
  return invalid(
    "is not a valid URL",
    "an http:// or https:// URL without a user name or fragment",
  );
}

export function checkPrometheusUrl(url: string): Checked<string> {
  if (serverOfCheckUrl(url) !== undefined && !/\?|\/api\/v1(?:\/query)?\/?$/.test(url)) {
    return { ok: true, value: url };
  }
  return invalid(
    "is not a valid URL",
    "the server's URL without a user name, parameters or /api/v1, such as http://prometheus.monitoring:9090",
  );
}
