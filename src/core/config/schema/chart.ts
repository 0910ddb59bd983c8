import { parseVersionRange } from "../../manifests/render/published-chart.ts";
import { type Checked, invalid } from "../values/checked.ts";
import { checkExternalHost } from "../values/network.ts";
import { section, text } from "./fields.ts";

/** `stacks[].helm.chart`. */
export const chartConfig = section({
  repository: text(checkRepository),
  name: text(checkName),
  version: text(checkVersion),
});

function checkRepository(url: string): Checked<string> {
  const [, host = ""] = /^(?:https?|oci):\/\/([^/]+)(?:\/[\w./~%+@:-]{0,1000})?$/.exec(url) ?? [];
  if (checkExternalHost(host).ok) return { ok: true, value: url };
  return invalid(
    "is not a valid chart repository",
    "an https:// or oci:// URL without the chart's name, with credentials in source.credentials",
  );
}

function checkName(name: string): Checked<string> {
  if (/^\w[\w.+-]{0,200}$/.test(name)) return { ok: true, value: name };
  return invalid("is not a valid chart name", "the name without a repository, such as podinfo");
}

function checkVersion(version: string): Checked<string> {
  const trimmed = version.trim();
  if (/[\dx*]/i.test(trimmed) && parseVersionRange(trimmed) !== undefined) {
    return { ok: true, value: trimmed };
  }
  return invalid(
    "is not a valid version or range",
    'a version such as "1.2.3", or a range such as "1.x" or ">=1.2.0 <2.0.0"',
  );
}
